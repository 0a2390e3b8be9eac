package azure_test

import (
	"fmt"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/azure"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/azureapi"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

func TestConformanceOfOldConnections(t *testing.T) {
	s := azureapi.Start(azureapi.Client{ID: "fencer", Secret: "secret"})
	t.Cleanup(s.Close)
	m := azureapi.Machine{Name: "vm1", UUID: "7c9e6679-7425-40de-944b-e07fc1f90ae7", Codes: codes[fencing.On]}
	s.Put(m)
	drivertest.OldConnection{
		API: s, New: azure.New, Network: func() drivertest.Network { return memnet.New() }, LoginPath: "/token",
		Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Options: fmt.Appendf(nil, `{"endpoint": %q, "authority": %[1]q, "tenant": %q}`, s.URL(), azureapi.Tenant)},
		Machine:  providers.Machine{Address: "azure://" + m.ID(), Credentials: providers.Credentials{Username: "fencer", Password: "secret"}},
	}.Run(t)
}

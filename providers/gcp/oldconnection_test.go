package gcp_test

import (
	"fmt"
	"testing"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/gcp"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/gceapi"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

func TestConformanceOfOldConnections(t *testing.T) {
	creds := providers.Credentials{Username: "fencer", Password: "secret"}
	s := &lab{spec: providertest.Spec{Operator: creds}, operator: newAccount(t, "fencer", false)}
	s.Server = gceapi.Start(s.operator)
	t.Cleanup(s.Close)
	s.Put(gceapi.Instance{Name: "node-1", ID: 7, Status: "RUNNING"})
	drivertest.OldConnection{
		API: s, New: gcp.New, Network: func() drivertest.Network { return memnet.New() }, LoginPath: "/token",
		Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Options: fmt.Appendf(nil, `{"endpoint": %q}`, s.URL())},
		Machine:  providers.Machine{Address: address("node-1"), Credentials: s.credentials(creds)},
	}.Run(t)
}

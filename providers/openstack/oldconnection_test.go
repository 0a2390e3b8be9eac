package openstack_test

import (
	"fmt"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/test/lab/memnet"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
)

func TestConformanceOfOldConnections(t *testing.T) {
	s := openstackapi.Start(openstackapi.Credential{ID: "fencer", Secret: "secret"})
	t.Cleanup(s.Close)
	server := states[fencing.On]
	server.ID = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
	s.Put(server)
	drivertest.OldConnection{
		API: s, New: openstack.New, Network: func() drivertest.Network { return memnet.New() }, LoginPath: "/tokens",
		Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Options: fmt.Appendf(nil, `{"authURL": %q}`, s.AuthURL())},
		Machine:  providers.Machine{Address: "openstack:///" + server.ID, Credentials: providers.Credentials{Username: "fencer", Password: "secret"}},
	}.Run(t)
}

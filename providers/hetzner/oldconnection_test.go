package hetzner_test

import (
	"fmt"
	"testing"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hetzner"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/hetznerapi"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

func TestConformanceOfOldConnections(t *testing.T) {
	s := hetznerapi.Start(hetznerapi.Token{Secret: "secret"})
	t.Cleanup(s.Close)
	s.Put(hetznerapi.Server{ID: 7, Status: "running"})
	drivertest.OldConnection{
		API: s, New: hetzner.New, Network: func() drivertest.Network { return memnet.New() },
		Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Options: fmt.Appendf(nil, `{"cloudURL": %q, "robotURL": %q}`, s.CloudURL(), s.RobotURL())},
		Machine:  providers.Machine{Address: "hcloud://7", Credentials: providers.Credentials{Username: "fencer", Password: "secret"}},
	}.Run(t)
}

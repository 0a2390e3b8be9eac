//go:build integration

package bmc_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/bmc-toolbox/bmclib/v2/providers/ipmitool"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/ipmisim"
	"github.com/nodefence/nodefence/test/peers"
)

// TestWhyIpmitoolIsRefusedOnASimulator shows that the ipmitool driver's errors do not distinguish a wrong password
// from an unreachable BMC. A caller could not stop before the account is locked.
func TestWhyIpmitoolIsRefusedOnASimulator(t *testing.T) {
	tool := peers.Require(t, "ipmitool")
	peers.Require(t, "ipmi_sim")
	m := lab.New(lab.Config{Name: "m", UUID: lab.NewUUID(), Running: true})
	t.Cleanup(m.Close)
	sim, err := ipmisim.Start(t.Context(), m, ipmisim.Config{Users: []ipmibmc.User{{Name: "fencer", Password: "right", Privilege: ipmibmc.Administrator}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sim.Close)
	_, port, _ := net.SplitHostPort(sim.Addr())
	read := func(password string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		c, err := ipmitool.New(sim.Host(), "fencer", password, ipmitool.WithIpmitoolPath(tool), ipmitool.WithPort(port), ipmitool.WithCipherSuite("3"))
		if err != nil {
			return "", err
		}
		return c.PowerStateGet(ctx)
	}
	if state, err := read("right"); state != "Chassis Power is on\n" || err != nil {
		t.Errorf("got %q, %v; want the power state on", state, err)
	}
	_, err = read("wrong")
	if err == nil || !strings.Contains(err.Error(), "Unable to establish IPMI v2 / RMCP+ session") || strings.Contains(err.Error(), "assword") {
		t.Errorf("with a wrong password: got %v, want a session error that does not mention the password", err)
	}
}

//go:build integration

package ipmi_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bmc-toolbox/bmclib/v2/providers/ipmitool"
	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/ipmisim"
	"github.com/nodefence/nodefence/test/peers"
)

// BenchmarkReadSimulator measures a reading of ipmi_sim, from login to logout. The simulator's script takes most
// of the time.
func BenchmarkReadSimulator(b *testing.B) {
	m := simMachine(b)
	d := newDriver(b, `{"cipherSuites":[3],"keepSession":"0s"}`)
	for b.Loop() {
		if got := d.Read(b.Context(), m); got.Power != fencing.On {
			b.Fatalf("got failure %+v, want On", got.Failure)
		}
	}
}

func simMachine(t testing.TB) providers.Machine {
	t.Helper()
	peers.Require(t, "ipmi_sim")
	sim, err := ipmisim.Start(t.Context(), labMachine(t, testSpec), ipmisim.Config{Users: users(testSpec)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sim.Close)
	return providers.Machine{Node: "node-1", Address: sim.Addr(), Credentials: testSpec.Reader}
}

// TestSpeedAgainstOtherClients times several IPMI clients alternately against one simulator, and logs the ratios. It fails
// only if a client cannot read the machine.
func TestSpeedAgainstOtherClients(t *testing.T) {
	tool := peers.Require(t, "ipmitool")
	m := simMachine(t)
	host, port, _ := splitHostPort(m.Address)
	d := newDriver(t, `{"cipherSuites":[3],"keepSession":"0s"}`)
	contenders := []struct {
		name string
		read func(context.Context) error
		took []time.Duration
	}{
		{name: "ours, with identity", read: func(ctx context.Context) error {
			wantPower(t, d.Read(ctx, m), fencing.On, fencing.NoFailure)
			return nil
		}},
		{name: "go-ipmi's client, with identity", read: func(ctx context.Context) error { return readByLibrary(ctx, host, port, m.Credentials) }},
		{name: "ipmitool power status", read: func(ctx context.Context) error {
			cmd := exec.CommandContext(ctx, tool, "-I", "lanplus", "-H", host, "-p", strconv.Itoa(port), "-U", m.Credentials.Username,
				"-E", "-C", "3", "-L", "USER", "power", "status")
			cmd.Env = append(os.Environ(), "IPMI_PASSWORD="+m.Credentials.Password)
			return cmd.Run()
		}},
		{name: "bmclib's ipmitool driver, Open and PowerStateGet", read: func(ctx context.Context) error {
			return readByBmclib(ctx, tool, host, port, m.Credentials)
		}},
	}
	for range 5 {
		for i := range contenders {
			c := &contenders[i]
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			began := time.Now()
			if err := c.read(ctx); err != nil {
				t.Fatalf("reading with %s: %v", c.name, err)
			}
			c.took = append(c.took, time.Since(began))
			cancel()
		}
	}
	ours := median(contenders[0].took)
	for _, c := range contenders {
		got := median(c.took)
		t.Logf("median of %d: %-50s %6.1f ms, ratio %.2f", len(c.took), c.name, got.Seconds()*1000, got.Seconds()/ours.Seconds())
	}
}

// readByLibrary reads the identity and power state with go-ipmi's client.
func readByLibrary(ctx context.Context, host string, port int, creds providers.Credentials) error {
	c, err := client.NewClient(host, port, creds.Username, creds.Password)
	if err != nil {
		return err
	}
	c = c.WithCipherSuiteID(types.CipherSuiteID3).WithMaxPrivilegeLevel(types.PrivilegeLevelUser)
	if err := c.Connect(ctx); err != nil {
		return err
	}
	_, err = c.GetSystemGUID(ctx)
	if err == nil {
		_, err = c.GetChassisStatus(ctx)
	}
	return errors.Join(err, c.Close(ctx))
}

// readByBmclib reads the power state with bmclib's ipmitool driver.
func readByBmclib(ctx context.Context, tool, host string, port int, creds providers.Credentials) error {
	c, err := ipmitool.New(host, creds.Username, creds.Password, ipmitool.WithIpmitoolPath(tool), ipmitool.WithPort(strconv.Itoa(port)), ipmitool.WithCipherSuite("3"))
	if err != nil {
		return err
	}
	if err := c.Open(ctx); err != nil {
		return err
	}
	_, err = c.PowerStateGet(ctx)
	return errors.Join(err, c.Close(ctx))
}

func median(d []time.Duration) time.Duration {
	slices.Sort(d)
	return d[len(d)/2]
}

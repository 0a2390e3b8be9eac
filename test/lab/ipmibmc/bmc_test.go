package ipmibmc_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/types"
	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func start(t *testing.T, cfg ipmibmc.Config) (*lab.Machine, *ipmibmc.BMC) {
	t.Helper()
	m := lab.New(lab.Config{
		Name: "m1", UUID: lab.MustUUID("00112233-4455-6677-8899-aabbccddeeff"),
		Running: true, Restore: lab.LastState,
	})
	t.Cleanup(m.Close)
	b, err := ipmibmc.Start(m, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	return m, b
}

// connect opens a session with go-ipmi's client.
func connect(t *testing.T, b *ipmibmc.BMC, user, pass string, priv types.PrivilegeLevel, suite types.CipherSuiteID) (*client.Client, error) {
	t.Helper()
	return connectWithin(t, time.Minute, b, user, pass, priv, suite)
}

func connectWithin(t *testing.T, timeout time.Duration, b *ipmibmc.BMC, user, pass string, priv types.PrivilegeLevel, suite types.CipherSuiteID) (*client.Client, error) {
	t.Helper()
	c, err := client.NewClient(b.Host(), b.Port(), user, pass)
	if err != nil {
		t.Fatal(err)
	}
	c = c.WithCipherSuiteID(suite).WithMaxPrivilegeLevel(priv).WithTimeout(timeout).WithRetry(1)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	if err := c.Connect(ctx); err != nil {
		_ = c.Close(ctx)
		return nil, err
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()
		_ = c.Close(ctx)
	})
	return c, nil
}

func read(t *testing.T, b *ipmibmc.BMC) (*chassis.GetChassisStatusResponse, error) {
	t.Helper()
	return readWithin(t, time.Minute, b)
}

func readWithin(t *testing.T, timeout time.Duration, b *ipmibmc.BMC) (*chassis.GetChassisStatusResponse, error) {
	t.Helper()
	c, err := connectWithin(t, timeout, b, "admin", "adminpass", types.PrivilegeLevelAdministrator, types.CipherSuiteID3)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return c.GetChassisStatus(ctx)
}

func TestChassisStatusFollowsMachine(t *testing.T) {
	m, b := start(t, ipmibmc.Config{})
	got, err := read(t, b)
	if err != nil {
		t.Fatal(err)
	}
	if !got.PowerIsOn || got.PowerRestorePolicy != chassis.PowerRestorePolicyPrevious {
		t.Errorf("got status %+v, want power on and the restore policy Previous", got)
	}
	_ = m.PowerLoss("test")
	if got, err = read(t, b); err != nil || got.PowerIsOn || !got.ACFailed {
		t.Errorf("after a power loss: got %+v, %v; want power off and ACFailed", got, err)
	}
}

func TestSuitesUsersAndGUID(t *testing.T) {
	m, b := start(t, ipmibmc.Config{})
	for _, suite := range []types.CipherSuiteID{types.CipherSuiteID3, types.CipherSuiteID17} {
		c, err := connect(t, b, "reader", "readerpass", types.PrivilegeLevelUser, suite)
		if err != nil {
			t.Fatalf("connect with cipher suite %d: %v", suite, err)
		}
		guid, err := c.GetSystemGUID(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		u, err := types.ParseGUID(guid.GUID[:], types.GUIDModeSMBIOS)
		if err != nil || u.String() != m.UUID().String() {
			t.Errorf("suite %d: got GUID %v, %v; want %s", suite, u, err, m.UUID())
		}
		if _, err := c.ChassisControl(t.Context(), chassis.ChassisControlPowerDown); err == nil || m.Power() != lab.On {
			t.Errorf("power-off by a read-only user: got %v, want an error and the machine still on", err)
		}
	}
	for _, bad := range [][2]string{{"admin", "wrong"}, {"nobody", "adminpass"}, {"", ""}} {
		if _, err := connect(t, b, bad[0], bad[1], types.PrivilegeLevelUser, types.CipherSuiteID3); err == nil {
			t.Errorf("the invalid credentials %q opened a session", bad)
		}
	}
	if _, err := connect(t, b, "reader", "readerpass", types.PrivilegeLevelAdministrator, types.CipherSuiteID3); err == nil {
		t.Error("a read-only user opened an administrator session")
	}
}

func TestControl(t *testing.T) {
	m, b := start(t, ipmibmc.Config{})
	c, err := connect(t, b, "operator", "operatorpass", types.PrivilegeLevelOperator, types.CipherSuiteID17)
	if err != nil {
		t.Fatal(err)
	}
	control := func(what chassis.ChassisControl, fails bool) {
		t.Helper()
		if _, err := c.ChassisControl(t.Context(), what); (err != nil) != fails {
			t.Errorf("Chassis Control %d: got error %v, want failure = %t", what, err, fails)
		}
	}
	control(chassis.ChassisControlPowerDown, false)
	if m.Power() != lab.Off || m.State().LastOffBy != "ipmi:operator" {
		t.Errorf("after a power-off: got %+v, want the machine powered off by ipmi:operator", m.State())
	}
	control(chassis.ChassisControlPowerCycle, true) // rejected, because the machine is off
	control(chassis.ChassisControlHardReset, false) // accepted, but has no effect
	if m.Power() != lab.Off {
		t.Error("a reset started a machine that was off")
	}
	control(chassis.ChassisControlPowerUp, false)
	boot := m.BootID()
	control(chassis.ChassisControlHardReset, false)
	if m.BootID() == boot || m.Power() != lab.On {
		t.Error("a reset did not start a new boot")
	}
	control(chassis.ChassisControlPowerCycle, false)
	if got, err := read(t, b); err != nil || got.PowerIsOn {
		t.Errorf("during a power cycle: got %+v, %v; want power off", got, err)
	}
	for end := time.Now().Add(time.Minute); m.Power() != lab.On && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	if got, err := read(t, b); err != nil || !got.PowerIsOn || !got.LastPowerOnByCommand {
		t.Errorf("after a power cycle: got %+v, %v; want power on and LastPowerOnByCommand", got, err)
	}
}

func TestFaultsThatCauseErrors(t *testing.T) {
	for name, f := range map[string]ipmibmc.Faults{
		"dead":      {Dead: true},
		"hang":      {Hang: true},
		"slow":      {Delay: 2 * time.Second},
		"password":  {WrongPassword: true},
		"garbage":   {Garbage: true},
		"truncated": {Truncated: true},
		"short":     {ShortReply: true},
		"empty":     {EmptyReply: true},
		"booting":   {Booting: true},
		"busy":      {Busy: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, b := start(t, ipmibmc.Config{})
			b.SetFaults(f)
			if got, err := readWithin(t, 300*time.Millisecond, b); err == nil {
				t.Errorf("got status %+v, want an error", got)
			}
			b.SetFaults(ipmibmc.Faults{})
			if got, err := read(t, b); err != nil || !got.PowerIsOn {
				t.Errorf("after clearing the fault: got %+v, %v; want power on", got, err)
			}
		})
	}
}

func TestFalseReadings(t *testing.T) {
	m, b := start(t, ipmibmc.Config{DiesWithMains: true})
	b.SetFaults(ipmibmc.Faults{ReadsOff: true, PowerFault: true})
	if got, err := read(t, b); err != nil || got.PowerIsOn || !got.PowerFault {
		t.Errorf("ReadsOff and PowerFault: got %+v, %v; want power off and a power fault", got, err)
	}
	_ = m.ForceOff("test")
	b.SetFaults(ipmibmc.Faults{ReadsOn: true})
	if got, err := read(t, b); err != nil || !got.PowerIsOn {
		t.Errorf("ReadsOn: got %+v, %v; want power on", got, err)
	}
	_ = m.PowerLoss("test")
	if got, err := readWithin(t, 300*time.Millisecond, b); err == nil {
		t.Errorf("without mains power: got status %+v, want an error", got)
	}
}

func TestConfigIsChecked(t *testing.T) {
	m := lab.New(lab.Config{Name: "m1"})
	defer m.Close()
	for name, cfg := range map[string]ipmibmc.Config{
		"suite":    {CipherSuites: []uint8{99}},
		"password": {Users: []ipmibmc.User{{Name: "a", Password: strings.Repeat("x", 21)}}},
		"twice":    {Users: []ipmibmc.User{{Name: "a"}, {Name: "a"}}},
	} {
		if b, err := ipmibmc.Start(m, cfg); err == nil {
			_ = b.Close()
			t.Errorf("%s: Start accepted an invalid configuration", name)
		}
	}
}

package logins_test

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/ipmi"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

var operator = providers.Credentials{Username: "operator", Password: "operatorpass"}

func newMachine(t *testing.T) *lab.Machine {
	m := lab.New(lab.Config{Name: "node-1", UUID: lab.NewUUID(), Serial: "5A41GS3", Running: true})
	t.Cleanup(m.Close)
	return m
}

func startRedfish(t *testing.T, policy lab.Lockout) (*redfishbmc.BMC, providers.Machine) {
	t.Helper()
	b, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: newMachine(t)}}, Lockout: policy})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b, providers.Machine{Address: b.Addr(), Fingerprint: b.Fingerprint(), Credentials: operator, AllowUnproved: true}
}

func TestBMCLockout(t *testing.T) {
	idrac8 := lab.Lockout{Threshold: 3, ResetAfter: 10 * time.Minute, Duration: 10 * time.Minute}
	for vendor, policy := range map[string]lab.Lockout{"Supermicro": lab.SupermicroLockout, "Lenovo": lab.LenovoLockout, "Dell": idrac8} {
		for name, x := range map[string]struct {
			factory providers.Factory
			options string
		}{
			"redfish": {redfish.New, `{}`}, "redfish with basicAuth": {redfish.New, `{"basicAuth": true}`},
			"bmc": {bmc.New, `{"drivers": ["gofish"]}`}, "bmc with basicAuth": {bmc.New, `{"drivers": ["gofish"], "basicAuth": true}`},
		} {
			t.Run(vendor+"/"+name, func(t *testing.T) {
				b, m := startRedfish(t, policy)
				drivertest.Lockout{API: b, New: x.factory, Settings: providers.Settings{Options: []byte(x.options)}, Machine: m}.Run(t)
			})
		}
		t.Run(vendor+"/ipmi", func(t *testing.T) {
			b, err := ipmibmc.Start(newMachine(t), ipmibmc.Config{Lockout: policy})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = b.Close() })
			drivertest.Lockout{API: b, New: ipmi.New, Machine: providers.Machine{Address: b.Addr(), Credentials: operator},
				Settle: func() { roundTrip(t, b.Addr()) }}.Run(t)
		})
	}
}

// roundTrip sends Get Channel Authentication Capabilities to a BMC. The response shows that it has read all earlier packets.
func roundTrip(t *testing.T, address string) {
	t.Helper()
	c, err := new(net.Dialer).DialContext(t.Context(), "udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	request := []byte{6, 0, 0xff, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 9, 0x20, 0x18, 0xc8, 0x81, 0, 0x38, 0x8e, 4, 0xb5}
	if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Write(request); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 128)); err != nil {
		t.Fatal(err)
	}
}

// TestRotatedPassword changes the password while the driver keeps a connection, and then changes it back.
func TestRotatedPassword(t *testing.T) {
	for _, options := range []string{`{}`, `{"basicAuth": true}`} {
		t.Run(options, func(t *testing.T) {
			var clock drivertest.Clock
			b, m := startRedfish(t, lab.SupermicroLockout)
			b.EnforceLimits(clock.Now)
			d, err := redfish.New(providers.Settings{Now: clock.Now, Options: []byte(options)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = d.(io.Closer).Close() })
			if r := d.Read(t.Context(), m); r.Failed() {
				t.Fatal(r.Failure.Message)
			}
			b.SetPassword(operator.Username, "rotated")
			b.ForgetSessions()
			for range 5 {
				if d.PowerOff(t.Context(), m) == nil || !d.Read(t.Context(), m).Failed() {
					t.Fatal("the old password still works")
				}
			}
			b.SetPassword(operator.Username, operator.Password)
			clock.Advance(time.Minute)
			if r := d.Read(t.Context(), m); r.Failed() || b.Lockouts() > 0 {
				t.Errorf("got %d lockouts and failure %q, want neither", b.Lockouts(), r.Failure.Message)
			}
		})
	}
}

package setup

import (
	"encoding/json"
	"io"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// workarounds are the provider settings that old or emulated BMCs need.
type workarounds struct{ basicAuth, rsaKeyExchange bool }

// workarounds returns the settings with which driver reads the endpoint.
func (e *Endpoint) workarounds(driver string) workarounds {
	if driver != "redfish" {
		return workarounds{}
	}
	return workarounds{e.BasicAuth, e.RSAKeyExchange}
}

type driverKey struct {
	name string
	workarounds
}

// driverSet holds the drivers of one scan.
type driverSet map[driverKey]providers.Driver

func newDriverSet(registry providers.Registry, endpoints []*Endpoint) driverSet {
	set := driverSet{}
	add := func(s providers.Settings, w workarounds) {
		s.TLS.AllowRSAKeyExchange = w.rsaKeyExchange
		if w.basicAuth {
			s.Options = json.RawMessage(`{"basicAuth": true}`)
		}
		if d, err := registry[s.Name](s); err == nil {
			set[driverKey{s.Name, w}] = d
		}
	}
	for _, name := range Drivers {
		switch s := (providers.Settings{Name: name, Now: time.Now}); name {
		case "libvirt":
			add(linkLibvirtHosts(endpoints), workarounds{})
		case "redfish":
			for _, w := range []workarounds{{}, {basicAuth: true}, {rsaKeyExchange: true}, {true, true}} {
				add(s, w)
			}
		default:
			add(s, workarounds{})
		}
	}
	return set
}

// get returns the named driver with the endpoint's settings.
func (s driverSet) get(name string, e *Endpoint) providers.Driver {
	if p := e.Providers[name]; p != nil {
		return p.Driver()
	}
	return s[driverKey{name, e.workarounds(name)}]
}

// needsBasicAuth reports whether a failed reading has shown that the endpoint has no usable
// sessions, and no existing provider decides its settings.
func (s driverSet) needsBasicAuth(name string, e *Endpoint) bool {
	d, ok := s.get(name, e).(providers.BasicAuthUser)
	return ok && e.Providers[name] == nil && d.LacksSessions(e.Address)
}

// usedBasicAuth reports whether the driver has read the endpoint without a session, and no existing provider decides its settings.
func (s driverSet) usedBasicAuth(name string, e *Endpoint, creds providers.Credentials) bool {
	d, ok := s.get(name, e).(providers.BasicAuthUser)
	return ok && e.Providers[name] == nil && d.UsesBasicAuth(providers.Machine{Address: e.Address, Credentials: creds})
}

func (s driverSet) close() {
	for _, d := range s {
		if c, ok := d.(io.Closer); ok {
			_ = c.Close() // open sessions expire
		}
	}
}

// describeFailure returns a driver's failure. Without a configuration, it advises a flag instead of a setting.
func (e *Endpoint) describeFailure(driver string, f fencing.Failure) string {
	if driver == "redfish" && e.Providers[driver] == nil {
		f.Message = strings.Replace(f.Message, "set tls.allowRSAKeyExchange", "use --allow-rsa-key-exchange", 1)
	}
	return driver + ": " + f.Message
}

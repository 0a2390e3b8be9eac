package bmc_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
)

// TestCommandStaysWithTheProvedSystem covers a BMC whose system changes after the identity check.
// bmclib reads the system again, and takes the state and the command's target from that response.
func TestCommandStaysWithTheProvedSystem(t *testing.T) {
	const systems, ours, other = "/redfish/v1/Systems", "/redfish/v1/Systems/1", "/redfish/v1/Systems/2"
	reset := func(key, path string) string {
		return fmt.Sprintf(`%q:{"#ComputerSystem.Reset":{"target":"%s/Actions/ComputerSystem.Reset"}}`, key, path)
	}
	system := func(path, serial, power string) string {
		return fmt.Sprintf(`{"@odata.id":%q,"@odata.type":"#ComputerSystem.v1_5_0.ComputerSystem","SerialNumber":%q,"PowerState":%q,%s}`, path, serial, power, reset("Actions", path))
	}
	proved := system(ours, "S1", "On")
	for name, c := range map[string]struct {
		// member lists the documents of the collection's only member, in order. The last one repeats.
		member []string
		// later is the member's path after the first reading.
		later  string
		status int
		sent   int
		ok     bool
	}{
		"unchanged":                    {[]string{proved}, ours, 204, 1, true},
		"off in the meantime":          {[]string{proved, system(ours, "S1", "Off")}, ours, 204, 0, true},
		"rejected, and off":            {[]string{proved, proved, system(ours, "S1", "Off")}, ours, 409, 1, true},
		"another member":               {[]string{proved, system(other, "S2", "On")}, other, 204, 0, false},
		"a twin":                       {[]string{proved, system(other, "S1", "On")}, other, 204, 0, false},
		"another serial number":        {[]string{proved, system(ours, "S2", "On")}, ours, 204, 0, false},
		"another system's document":    {[]string{proved, system(other, "S2", "On")}, ours, 204, 0, false},
		"another system that is off":   {[]string{proved, system(ours, "S2", "Off")}, ours, 204, 0, false},
		"rejected, and another is off": {[]string{proved, proved, system(ours, "S2", "Off")}, ours, 409, 1, false},
		"a second spelling of Actions": {[]string{strings.TrimSuffix(proved, "}") + "," + reset("actions", other) + "}"}, ours, 204, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			var sent []string
			reads := 0
			srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				switch {
				case r.Method == http.MethodPost:
					sent = append(sent, r.URL.Path)
					w.WriteHeader(c.status)
				case r.URL.Path == systems && reads == 0:
					_, _ = fmt.Fprintf(w, `{"Members":[{"@odata.id":%q}]}`, ours)
				case r.URL.Path == systems:
					_, _ = fmt.Fprintf(w, `{"Members":[{"@odata.id":%q}]}`, c.later)
				case strings.HasPrefix(r.URL.Path, systems):
					reads++
					_, _ = io.WriteString(w, c.member[min(reads, len(c.member))-1])
				default:
					_, _ = fmt.Fprintf(w, `{"Systems":{"@odata.id":%q}}`, systems)
				}
			}))
			defer srv.Close()
			d, err := bmc.New(providers.Settings{TLS: providers.TLS{Insecure: true}, Options: []byte(`{"drivers":["gofish"],"basicAuth":true}`), Now: time.Now})
			if err != nil {
				t.Fatal(err)
			}
			err = d.PowerOff(t.Context(), providers.Machine{
				Address: srv.URL, Credentials: providers.Credentials{Username: "fencer", Password: labfixture.FixturePassword},
				Expected: fencing.Expectation{Identity: fencing.Identity{Serial: "S1"}},
			})
			mu.Lock()
			defer mu.Unlock()
			if (err == nil) != c.ok || len(sent) != c.sent {
				t.Errorf("got commands %q, error %v; want %d commands, success %t", sent, err, c.sent, c.ok)
			}
		})
	}
}

package crosscheck_test

import (
	"encoding/pem"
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
)

// boardInventory links its system to only the first of the boards that it can see, as bmcweb does. Every board reports the same power state.
type boardInventory struct {
	mu     sync.Mutex
	power  string
	boards []string
}

func (b *boardInventory) set(power string, boards ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.power, b.boards = power, boards
}

func (b *boardInventory) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	const system = "/redfish/v1/Systems/system"
	first := "/redfish/v1/Chassis/" + b.boards[0]
	switch strings.TrimSuffix(r.URL.Path, "/") {
	case "/redfish/v1":
		fmt.Fprint(w, `{"@odata.id": "/redfish/v1", "@odata.type": "#ServiceRoot.v1_11_0.ServiceRoot", "Systems": {"@odata.id": "/redfish/v1/Systems"}}`)
	case "/redfish/v1/Systems":
		fmt.Fprintf(w, `{"Members": [{"@odata.id": %q}], "Members@odata.count": 1}`, system)
	case system:
		fmt.Fprintf(w, `{"@odata.id": %q, "@odata.type": "#ComputerSystem.v1_16_0.ComputerSystem", "Id": "system", "Name": "system", "SerialNumber": "NF0419",
			"PowerState": %q, "Links": {"Chassis": [{"@odata.id": %q}]}}`, system, b.power, first)
	case first:
		fmt.Fprintf(w, `{"@odata.id": %q, "@odata.type": "#Chassis.v1_16_0.Chassis", "PowerState": %q, "Links": {"ComputerSystems": [{"@odata.id": %q}]}}`, first, b.power, system)
	default:
		http.NotFound(w, r)
	}
}

// The BMC sees an add-in card only while the host has power. Once that is off, the system links to the baseboard, which confirms the Off.
func TestAnotherChassisConfirmsTheOff(t *testing.T) {
	for name, build := range drivers {
		t.Run(name, func(t *testing.T) {
			b := &boardInventory{}
			b.set("On", "Accelerator_1", "Baseboard")
			server := httptest.NewTLSServer(b)
			defer server.Close()
			ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
			d, err := build(providers.Settings{Name: "rack", Options: optionsOf(name, `"basicAuth":true`), TLS: providers.TLS{CA: ca}, Now: time.Now})
			if err != nil {
				t.Fatal(err)
			}
			defer d.(io.Closer).Close()
			m := providers.Machine{
				Node: "node-1", Address: server.URL, Credentials: providers.Credentials{Username: "fencer", Password: "correct-horse"},
				Expected: fencing.Expectation{Identity: fencing.Identity{Serial: "NF0419"}},
			}
			if r := d.Read(t.Context(), m); r.Power != fencing.On || !r.Hints.ChassisPowered {
				t.Fatalf("got %+v, want On, with a chassis that has power", r)
			}
			b.set("Off", "Baseboard")
			for range 3 {
				if r := d.Read(t.Context(), m); !r.SaysOff() {
					t.Fatalf("got %s with the conflict %q, after the responses %q; want an Off that the chassis confirms", r.Power, r.Hints.Conflict, r.Raw)
				}
			}
		})
	}
}

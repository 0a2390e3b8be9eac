package redfishbmc_test

import (
	"testing"

	"github.com/stmcginnis/gofish"
)

// TestPeerGofish checks the fake against gofish, the library that the Redfish driver uses.
func TestPeerGofish(t *testing.T) {
	b := start(t)
	c, err := gofish.ConnectContext(t.Context(), gofish.ClientConfig{
		Endpoint: b.URL(), Username: "reader", Password: "readerpass", HTTPClient: b.client,
	})
	if err != nil {
		t.Fatal(err)
	}
	systems, err := c.Service.Systems()
	if err != nil || len(systems) != 1 || systems[0].PowerState != "On" || systems[0].UUID != b.m.UUID().String() {
		t.Errorf("got systems %v, %v; want one that is on and has the machine's UUID", systems, err)
	}
	c.Logout()
	if b.OpenSessions() != 0 {
		t.Errorf("%d sessions are open after the logout, want 0", b.OpenSessions())
	}
}

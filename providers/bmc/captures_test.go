package bmc_test

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/providers/capture"
)

// multiSystemCaptures are the captures with several systems, which this driver must reject (docs/providers/bmc.md).
var multiSystemCaptures = []string{"second-system-silent.json", "second-system-silent-configured.json", "member-is-a-log.json", "twins-with-one-serial.json"}

// TestCaptures replays the responses of real BMCs. It expects the redfish driver's results. If a capture has a
// command, the test also powers the machine off.
func TestCaptures(t *testing.T) {
	files, err := filepath.Glob("../redfish/testdata/captures/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no captures: %v", err)
	}
	for _, name := range files {
		if slices.Contains(multiSystemCaptures, filepath.Base(name)) {
			t.Run(filepath.Base(name), func(t *testing.T) {
				c, err := capture.Load(name)
				if err != nil {
					t.Fatal(err)
				}
				c.Driver, c.Options, c.Right = "bmc", []byte(gofish), &capture.Want{Failure: fencing.Failed, Says: "use the redfish driver"}
				if c.System != "" {
					c.Right.Failure = fencing.Misconfigured
				}
				replay(t, c)
			})
			continue
		}
		t.Run(filepath.Base(name), func(t *testing.T) {
			c, err := capture.Load(name)
			if err != nil {
				t.Fatal(err)
			}
			c.Driver, c.Options, c.Expected = "bmc", []byte(gofish), &capture.Expected{Serial: c.Expected.Serial}
			want, command := *c.Right, c.Right.Command
			want.Says, want.Command = "", ""
			if filepath.Base(name) == "no-session-service.json" { // bmclib needs the option, which the message gives.
				want = capture.Want{Failure: fencing.NotFound, Says: "options: {basicAuth: true}"}
			}
			c.Right = &want
			p := replay(t, c)
			// The requests are for the service root, the login (possibly redirected), the collection, the system, the
			// chassis and the logout.
			if n := len(p.Asked); n > 7 {
				t.Errorf("got %d requests, want at most 7: %q", n, p.Asked)
			}
			if command == "" {
				return
			}
			for request, on := range c.Answers {
				on.Body = bytes.ReplaceAll(on.Body, []byte(`"Off"`), []byte(`"On"`))
				c.Answers[request] = on
			}
			want.Power, want.Command = fencing.On, command
			replay(t, c)
		})
	}
}

func replay(t *testing.T, c *capture.Capture) capture.Played {
	t.Helper()
	p, err := capture.Play(t.Context(), c, providers.Registry{"bmc": bmc.New})
	if err != nil {
		t.Fatal(err)
	}
	for _, diff := range c.Right.Diff(p) {
		t.Error(diff)
	}
	return p
}

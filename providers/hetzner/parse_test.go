package hetzner

import (
	"strings"
	"testing"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) { providertest.Page(t, name, defaults) }

func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, hcloud.ServerStatusInitializing, hcloud.ServerStatusOff, hcloud.ServerStatusRunning, hcloud.ServerStatusStarting, hcloud.ServerStatusStopping,
		hcloud.ServerStatusMigrating, hcloud.ServerStatusRebuilding, hcloud.ServerStatusDeleting, hcloud.ServerStatusUnknown)
}

// TestPower covers every status that Hetzner Cloud documents.
func TestPower(t *testing.T) {
	for status, want := range map[string]fencing.PowerState{
		"running": fencing.On, "initializing": fencing.PoweringOn, "starting": fencing.PoweringOn,
		"stopping": fencing.PoweringOff, "deleting": fencing.PoweringOff, "off": fencing.Off,
		"migrating": fencing.Unknown, "rebuilding": fencing.Unknown, "unknown": fencing.Unknown,
		"": fencing.Unknown, "Off": fencing.Unknown, "off.": fencing.Unknown, "off-tomorrow": fencing.Unknown,
	} {
		got, cause := server{Status: status}.power(location{id: 1})
		if got != want || (cause != nil) != (got == fencing.Unknown) {
			t.Errorf("status %q: got %s, %v; want %s, with an error only if Unknown", status, got, cause, want)
		}
	}
	if got, cause := (server{Status: "off", Locked: true}).power(location{id: 1}); got != fencing.Unknown || providers.KindOf(cause) != fencing.Busy {
		t.Errorf("off and locked: got %s, %v; want Unknown and Busy", got, cause)
	}
}

func TestParseAddress(t *testing.T) {
	for address, want := range map[string]string{
		"hcloud://42": "hcloud://42", "hrobot://42": "hrobot://42", "hcloud://bm-42": "hrobot://42",
		"": "", "42": "", "hcloud://": "", "hcloud://042": "", "hcloud://-1": "", "hcloud://42/": "", "hcloud://42?x": "", "hrobot://bm-42": "",
		"hcloud://9999999999999999999": "", "aws:///z/i-1": "", "https://user:secret@x": "",
	} {
		if got := (&driver{}).InstanceID(address); got != want {
			t.Errorf("InstanceID(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{
		"": "", `{"cloudURL": "https://proxy.example.com/v1"}`: "",
		`{"cloudURL": "http://x/v1"}`:         "options.cloudURL: must begin with https",
		`{"robotURL": "https://u:s3cret@x/"}`: "options.robotURL",
		`{"robotURL": ""}`:                    "options.robotURL",
		`{"token": "s3cret"}`:                 "token",
		`{} {}`:                               "more than one",
	} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret")) {
			t.Errorf("options %s: got error %v, want %q", text, err, want)
		}
	}
	if _, err := New(providers.Settings{Name: "x", TLS: providers.TLS{CA: []byte("x")}, Now: time.Now}); err == nil {
		t.Error("a CA without a certificate is accepted")
	}
}

package gcp

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) {
	defaults, err := parseOptions(nil, false)
	if err != nil {
		t.Fatal(err)
	}
	providertest.Page(t, name, defaults)
}

// TestStatesAreOnThePage uses the statuses that Google's API reference lists.
func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, "DEPROVISIONING", "PENDING", "PENDING_STOP", "PROVISIONING", "REPAIRING", "RUNNING", "STAGING", "STOPPED", "STOPPING", "SUSPENDED", "SUSPENDING", "TERMINATED")
}

// TestPower covers every status that Google documents.
func TestPower(t *testing.T) {
	for status, want := range map[string]fencing.PowerState{
		"PENDING": fencing.PoweringOn, "PROVISIONING": fencing.PoweringOn, "STAGING": fencing.PoweringOn,
		"RUNNING":      fencing.On,
		"PENDING_STOP": fencing.PoweringOff, "STOPPING": fencing.PoweringOff, "DEPROVISIONING": fencing.PoweringOff, "SUSPENDING": fencing.PoweringOff,
		"SUSPENDED":  fencing.Suspended,
		"TERMINATED": fencing.Off,
		"REPAIRING":  fencing.Unknown, "STOPPED": fencing.Unknown,
		"": fencing.Unknown, "terminated": fencing.Unknown, "Terminated": fencing.Unknown, "TERMINATED_COLD": fencing.Unknown,
	} {
		i := parseInstance(resource{Name: "a", ID: "1", Status: status})
		if i.power != want {
			t.Errorf("status %q: got %s, want %s", status, i.power, want)
		}
		if why := i.unknownCause(); want == fencing.Unknown && !strings.Contains(why.Error(), status) {
			t.Errorf("status %q: got the cause %q, want one that names the status", status, why.Error())
		}
	}
}

func TestParseInstance(t *testing.T) {
	var r resource
	err := json.Unmarshal([]byte(`{"id": "12345678901234567890", "name": "a", "status": "RUNNING", "lastStartTimestamp": "2026-01-02T03:04:05.678-08:00",
		"disks": [{"type": "PERSISTENT"}, {"type": "SCRATCH"}], "scheduling": {"automaticRestart": true, "provisioningModel": "SPOT"}}`), &r)
	if err != nil {
		t.Fatal(err)
	}
	i := parseInstance(r)
	if i.number != "12345678901234567890" || !i.localSSD || !i.spot || !i.autoRestart || !i.started.Equal(time.Date(2026, 1, 2, 11, 4, 5, 678e6, time.UTC)) {
		t.Errorf("got %+v, want the ID, start time, local SSD, Spot and automatic restart from the JSON", i)
	}
	if i := parseInstance(resource{}); i.number != "" || !i.started.IsZero() || i.localSSD {
		t.Errorf("empty resource: got %+v, want no ID, start time or local SSD", i)
	}
}

func TestParseAddress(t *testing.T) {
	for address, want := range map[string]string{
		"gce://my-project/europe-west1-b/gke-pool-1-abcd": "my-project/europe-west1-b/gke-pool-1-abcd",
		"gce://example.com:my-project/us-central1-ai1a/a": "example.com:my-project/us-central1-ai1a/a",
		"gce://my-project-1/u-france-east1-a/node-1":      "my-project-1/u-france-east1-a/node-1",
		"gce://eu0:my-project/u-germany-north1-b/node-1":  "eu0:my-project/u-germany-north1-b/node-1",
		"gce://my-project/x-france-east1-a/node-1":        "",
		"":                                      "",
		"gke-pool-1-abcd":                       "",
		"gce://my-project/europe-west1-b/":      "",
		"gce://my-project/europe-west1-b/a/b":   "",
		"gce://my-project/europe-west1-b/a?b":   "",
		"gce://my-project/europe-west1-b/a\"":   "",
		"gce://my-project/../a":                 "",
		"gce://my-project/europe-west1/a":       "",
		"gce:///europe-west1-b/a":               "",
		"aws:///eu-west-1a/i-0123456789abcdef0": "",
	} {
		p, err := parseAddress(address)
		if err == nil && p.id() != want || (err != nil) != (want == "") {
			t.Errorf("parseAddress(%q) = %q, %v; want %q", address, p.id(), err, want)
		}
		if got := (&driver{}).InstanceID(address); got != want {
			t.Errorf("InstanceID(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{
		`{"endpoint": "https://compute-x.p.googleapis.com/compute/v1/", "callsPerSecond": 2.5}`: "",
		`{"callsPerSecond": 0}`:                           "options.callsPerSecond",
		`{"endpoint": "example.com"}`:                     "options.endpoint",
		`{"endpoint": "http://example.com"}`:              "must begin with https",
		`{"endpoint": "https://user:secret@example.com"}`: "options.endpoint",
		`{"project": "x"}`:                                "project",
		`{} {}`:                                           "more than one",
	} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("options %s: got error %v, want %q", text, err, want)
		}
	}
	for _, tls := range []providers.TLS{{CA: []byte("x")}, {Fingerprint: strings.Repeat("00", 32)}} {
		if _, err := New(providers.Settings{Name: "x", TLS: tls, Now: time.Now}); err == nil {
			t.Errorf("New accepted the TLS settings %+v, want an error", tls)
		}
	}
}

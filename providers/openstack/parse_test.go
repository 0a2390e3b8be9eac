package openstack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) { providertest.Page(t, name, defaults) }

// parseServer builds a server's JSON and decodes it. It omits host_status if host is empty.
func parseServer(t *testing.T, vm, task string, power int, host string) server {
	t.Helper()
	text := fmt.Sprintf(`{"id": "x", "status": "S", "OS-EXT-STS:vm_state": %q, "OS-EXT-STS:power_state": %d, "OS-EXT-STS:task_state": null}`, vm, power)
	if task != "" {
		text = strings.Replace(text, "null", `"`+task+`"`, 1)
	}
	if host != "" {
		text = strings.Replace(text, "{", `{"host_status": "`+strings.TrimSpace(host)+`", `, 1)
	}
	var s server
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// TestStatesAreOnThePage uses the values of vm_state that nova/objects/fields.py lists.
func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, "active", "building", "paused", "suspended", "stopped", "rescued", "resized", "soft-delete", "deleted", "error", "shelved", "shelved_offloaded")
}

// TestPower covers every vm_state that Nova documents with each power_state that it can have, and the effect of tasks
// and of a host that is down.
func TestPower(t *testing.T) {
	const (
		on, off, stopping, starting = fencing.On, fencing.Off, fencing.PoweringOff, fencing.PoweringOn
		suspended, unknown          = fencing.Suspended, fencing.Unknown
	)
	for _, c := range []struct {
		vm, task string
		power    int
		host     string // " " means that host_status is present but empty.
		want     fencing.PowerState
	}{
		{"active", "", powerRunning, "", on},
		{"active", "", powerShutdown, "", stopping},
		{"active", "", powerCrashed, "", unknown},
		{"active", "", powerNone, "", unknown},
		{"active", "", powerPaused, "", suspended},
		{"active", "", powerSuspended, "", suspended},
		{"active", "powering-off", powerRunning, "", stopping},
		{"active", "powering-off", powerShutdown, "", stopping},
		{"active", "rebooting", powerRunning, "", starting},
		{"active", "reboot_started_hard", powerRunning, "", starting},
		{"active", "rebooting_hard", powerRunning, "DOWN", unknown},
		{"active", "rebuilding", powerRunning, "", starting},
		{"active", "rebuild_spawning", powerRunning, "DOWN", starting},
		{"error", "rebuild_block_device_mapping", powerNone, "", starting},
		{"stopped", "rebuilding", powerShutdown, "", unknown},
		{"active", "reboot_started", powerShutdown, "", starting},
		{"active", "rebooting_hard", powerShutdown, "", starting},
		{"active", "migrating", powerRunning, "", on},
		{"active", "suspending", powerShutdown, "", unknown},
		{"active", "shelving", powerShutdown, "", unknown},
		{"active", "rebuilding", powerShutdown, "", starting},
		{"building", "spawning", powerNone, "", starting},
		{"building", "scheduling", powerNone, " ", starting},
		{"stopped", "", powerShutdown, "", off},
		{"stopped", "", powerRunning, "", on},
		{"stopped", "", powerNone, "", unknown},
		{"stopped", "", powerCrashed, "", unknown},
		{"stopped", "", powerSuspended, "", suspended},
		{"stopped", "powering-on", powerShutdown, "", starting},
		{"stopped", "resize_migrating", powerShutdown, "", unknown},
		{"stopped", "image_uploading", powerShutdown, "", unknown},
		{"stopped", "a-task-of-tomorrow", powerShutdown, "", unknown},
		{"stopped", "", powerShutdown, "UP", off},
		{"stopped", "", powerShutdown, "DOWN", unknown},
		{"stopped", "", powerShutdown, "UNKNOWN", unknown},
		{"stopped", "", powerShutdown, "MAINTENANCE", unknown},
		{"stopped", "", powerShutdown, "up", unknown},
		{"stopped", "", powerShutdown, " ", unknown},
		{"active", "", powerRunning, "DOWN", unknown},
		{"paused", "", powerPaused, "", suspended},
		{"paused", "", powerShutdown, "", suspended},
		{"suspended", "", powerShutdown, "", suspended},
		{"suspended", "", powerSuspended, "", suspended},
		{"suspended", "resuming", powerShutdown, "", suspended},
		{"shelved", "", powerShutdown, "", off},
		{"shelved", "shelving_offloading", powerShutdown, "", unknown},
		{"shelved_offloaded", "", powerShutdown, " ", off},
		{"shelved_offloaded", "", powerShutdown, "", off},
		{"shelved_offloaded", "unshelving", powerShutdown, " ", starting},
		{"rescued", "", powerRunning, "", on},
		{"rescued", "", powerShutdown, "", stopping},
		{"resized", "", powerRunning, "", on},
		{"resized", "", powerShutdown, "", stopping},
		{"error", "", powerRunning, "", on},
		{"error", "", powerShutdown, "", unknown},
		{"soft-delete", "", powerShutdown, "", unknown},
		{"deleted", "", powerShutdown, "", unknown},
		{"stopped ", "", powerShutdown, "", unknown},
		{"Stopped", "", powerShutdown, "", unknown},
		{"hibernated-tomorrow", "", powerShutdown, "", unknown},
		{"stopped", "", 5, "", unknown},
		{"stopped", "", 9, "", unknown},
	} {
		got, cause := parseServer(t, c.vm, c.task, c.power, c.host).power()
		if got != c.want || (cause != nil) != (got == unknown) {
			t.Errorf("%+v: got %s, %v; want %s, with an error only if Unknown", c, got, cause, c.want)
		}
	}
}

// TestMissingIsNotNull checks that a missing field is an error. For example, a server without task_state may still
// have a task.
func TestMissingIsNotNull(t *testing.T) {
	for _, text := range []string{
		`{}`,
		`{"OS-EXT-STS:vm_state": "stopped", "OS-EXT-STS:power_state": 4}`,
		`{"OS-EXT-STS:vm_state": "stopped", "OS-EXT-STS:task_state": null}`,
		`{"OS-EXT-STS:vm_state": "stopped", "OS-EXT-STS:task_state": null, "OS-EXT-STS:power_state": null}`,
		`{"OS-EXT-STS:task_state": null, "OS-EXT-STS:power_state": 4}`,
	} {
		var s server
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
		if got, cause := s.power(); got != fencing.Unknown || cause == nil || providers.KindOf(cause) != fencing.Malformed {
			t.Errorf("%s: got %s, %v; want Unknown and Malformed", text, got, cause)
		}
	}
}

const someID = "6ba7b810-9dad-41d1-80b4-00c04fd430c8"

func TestParseAddress(t *testing.T) {
	for address, region := range map[string]string{
		"openstack:///" + someID: "", "openstack://GRA-11.a/" + someID: "GRA-11.a", someID: "", "RegionOne/" + someID: "RegionOne",
	} {
		if p, err := parseAddress(address); err != nil || p.region != region || p.id != someID {
			t.Errorf("parseAddress(%q) = %+v, %v; want region %q and ID %s", address, p, err, region, someID)
		}
	}
	for _, address := range []string{
		"", "openstack://", "openstack:///", "openstack://" + someID, "openstack:///" + strings.ToUpper(someID), "openstack:///" + someID + "/x",
		"openstack:///" + someID + "?x=1", "openstack://a/b/" + someID, "vsphere://" + someID, "https://user:secret@x/" + someID, "../" + someID, "node-1",
	} {
		if p, err := parseAddress(address); err == nil {
			t.Errorf("parseAddress(%q) = %+v, want an error", address, p)
		}
	}
	d := &driver{}
	for id, want := range map[string]string{"openstack:///" + someID: someID, "openstack://R/" + someID: someID, someID: "", "vsphere://" + someID: ""} {
		if got := d.InstanceID(id); got != want {
			t.Errorf("InstanceID(%q) = %q, want %q", id, got, want)
		}
	}
}

func TestOptions(t *testing.T) {
	const url = `"authURL": "https://keystone.example.com:5000"`
	for text, want := range map[string]string{
		`{` + url + `}`: "",
		`{` + url + `, "region": "RegionOne", "interface": "internal"}`: "",
		``:                                     "options.authURL: is missing",
		`{"authURL": "keystone"}`:              "options.authURL",
		`{"authURL": "http://k/v3"}`:           "must begin with https",
		`{"authURL": "https://u:s3cret@k/v3"}`: "options.authURL",
		`{` + url + `, "region": "a/b"}`:       "options.region",
		`{` + url + `, "interface": "admin"}`:  "options.interface",
		`{` + url + `, "regoin": "x"}`:         "regoin",
		`{` + url + `} {}`:                     "more than one",
	} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret")) {
			t.Errorf("options %s: got error %v, want %q", text, err, want)
		}
	}
	if _, err := New(providers.Settings{Name: "x", Options: []byte(`{` + url + `}`), TLS: providers.TLS{CA: []byte("x")}, Now: time.Now}); err == nil {
		t.Error("a CA without a certificate is accepted")
	}
	for endpoint, want := range map[string]string{
		"https://k:5000": "https://k:5000/v2.1/", "https://k/compute/v2.1/": "https://k/compute/v2.1/", "https://k/v2.1/cafe": "https://k/v2.1/cafe/",
	} {
		if got := versioned(endpoint, "v2.1"); got != want {
			t.Errorf("versioned(%q) = %q, want %q", endpoint, got, want)
		}
	}
}

// TestExplain checks the failure kind of each HTTP status, and that secrets are redacted.
func TestExplain(t *testing.T) {
	for status, want := range map[int]fencing.FailureKind{
		302: fencing.Malformed, 400: fencing.Failed, 401: fencing.Unauthorized, 403: fencing.Forbidden, 404: fencing.NotFound, 406: fencing.Failed,
		409: fencing.Failed, 413: fencing.Busy, 429: fencing.Busy, 500: fencing.Failed, 502: fencing.Failed, 503: fencing.Busy,
	} {
		err := fmt.Errorf("operation: %w", gophercloud.ErrUnexpectedResponseCode{Actual: status, Body: []byte(`{"x": {"message": "It holds hunter2."}}`)})
		p := explain(t.Context(), "Call", err, novaStatuses, time.Now(), "", "hunter2")
		if p.Kind != want || !strings.Contains(p.Text, "It holds …") || p.Throttled != (status == 413 || status == 429) {
			t.Errorf("HTTP %d: got %s, want %s, throttled only for 413 and 429, with the secret redacted in %q", status, p.Kind, want, p.Text)
		}
	}
	if p := explain(t.Context(), "Call", errors.New("x hunter2"), novaStatuses, time.Now(), "hunter2"); p.Kind != fencing.Failed || strings.Contains(p.Text, "hunter2") {
		t.Errorf("got %s (%s), want Failed without the secret", p.Kind, p.Text)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if p := explain(ctx, "Call", &json.SyntaxError{}, novaStatuses, time.Now()); p.Kind != fencing.TimedOut {
		t.Errorf("response truncated by cancellation: got %s, want TimedOut", p.Kind)
	}
	if got := message([]byte("<html>" + strings.Repeat("ä", 500))); len(got) > 130 {
		t.Errorf("got a quotation of %d bytes from an HTML page, want at most 130", len(got))
	}
}

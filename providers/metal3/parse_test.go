package metal3

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubeapi"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) {
	defaults, _, err := parseOptions(nil)
	if err != nil {
		t.Fatal(err)
	}
	providertest.Page(t, name, defaults)
}

// parsed returns a running host with the fields in the JSON document change applied.
func parsed(t *testing.T, change string) host {
	t.Helper()
	var h host
	for _, text := range []string{
		`{"spec": {"online": true}, "status": {"poweredOn": true, "operationalStatus": "OK", "provisioning": {"state": "provisioned"}}}`, change,
	} {
		if err := json.Unmarshal([]byte(text), &h); err != nil {
			t.Fatalf("decoding %s: %v", text, err)
		}
	}
	return h
}

// TestStatesAreOnThePage checks that the driver's page lists the operational statuses and provisioning states of
// the operator's API.
func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, "OK", "discovered", "error", "delayed", "detached", "servicing")
	providertest.States(t, name, "unmanaged", "registering", "match profile", "preparing", "ready", "available", "provisioning", "provisioned", "externally provisioned",
		"deprovisioning", "inspecting", "powering off before delete", "deleting")
}

// TestPower covers combinations of a host's recorded and desired power states.
func TestPower(t *testing.T) {
	for change, want := range map[string]fencing.PowerState{
		`{}`:                               fencing.On,
		`{"spec": {"online": false}}`:      fencing.PoweringOff,
		`{"status": {"poweredOn": false}}`: fencing.PoweringOn,
		`{"spec": {"online": false}, "status": {"poweredOn": false}}`:            fencing.Off,
		`{"metadata": {"annotations": {"reboot.metal3.io": ""}}}`:                fencing.PoweringOff,
		`{"metadata": {"annotations": {"reboot.metal3.io/x": ""}}}`:              fencing.PoweringOff,
		`{"metadata": {"annotations": {"reboot.metal3.iox": ""}}}`:               fencing.On,
		`{"spec": {"disablePowerOff": true}}`:                                    fencing.On,
		`{"status": {"provisioning": {"state": "available"}}}`:                   fencing.On,
		`{"status": {"conditions": [{"type": "Manageable", "status": "True"}]}}`: fencing.On,
		// During a reboot, the status is off and the operator is about to power the host on.
		`{"metadata": {"annotations": {"reboot.metal3.io": ""}}, "status": {"poweredOn": false}}`: fencing.PoweringOn,
		// A suffixed reboot annotation keeps the host off, even if spec.online is true.
		`{"metadata": {"annotations": {"reboot.metal3.io/x": ""}}, "status": {"poweredOn": false}}`: fencing.Off,
		// A power-off was requested, and the operator has not reconciled the host since.
		`{"metadata": {"annotations": {"reboot.metal3.io": ""}}, "spec": {"online": false}, "status": {"poweredOn": false}}`: fencing.PoweringOff,
		// The annotation keeps only provisioned hosts off.
		`{"metadata": {"annotations": {"reboot.metal3.io/x": ""}}, "status": {"poweredOn": false, "provisioning": {"state": "available"}}}`: fencing.PoweringOn,
	} {
		if got, problem := parsed(t, change).power(); got != want || problem != nil {
			t.Errorf("%s: got %s, %v; want %s", change, got, problem, want)
		}
	}
}

// TestStaleStatusIsUnknown checks that a host whose recorded and desired states are off reads Unknown if its status may be stale.
func TestStaleStatusIsUnknown(t *testing.T) {
	for change, wantText := range map[string]string{
		`{"metadata": {"annotations": {"baremetalhost.metal3.io/paused": ""}}}`:                                         "paused",
		`{"metadata": {"annotations": {"baremetalhost.metal3.io/detached": ""}}}`:                                       "detached",
		`{"status": {"operationalStatus": "detached"}}`:                                                                 "detached",
		`{"status": {"operationalStatus": "error", "errorType": "power management error", "errorMessage": "BMC gone"}}`: "power management error: BMC gone",
		`{"status": {"errorType": "registration error"}}`:                                                               "registration error",
		`{"status": {"operationalStatus": "servicing"}}`:                                                                "servicing",
		`{"status": {"operationalStatus": "delayed"}}`:                                                                  "delayed",
		`{"status": {"operationalStatus": "discovered"}}`:                                                               "discovered",
		`{"status": {"operationalStatus": ""}}`:                                                                         `""`,
		`{"status": {"operationalStatus": "tomorrow"}}`:                                                                 "tomorrow",
		`{"status": {"provisioning": {"state": "deprovisioning"}}}`:                                                     "deprovisioning",
		`{"status": {"provisioning": {"state": "inspecting"}}}`:                                                         "inspecting",
		`{"status": {"provisioning": {"state": "powering off before delete"}}}`:                                         "powering off",
		`{"status": {"provisioning": {"state": ""}}}`:                                                                   "not running a node",
		`{"status": {"poweredOn": null}}`:                                                                               "poweredOn",
		`{"spec": {"disablePowerOff": true}}`:                                                                           "disablePowerOff",
		`{"status": {"conditions": [{"type": "Manageable", "status": "False", "reason": "PowerFailure"}]}}`:             "PowerFailure",
	} {
		h := parsed(t, `{"spec": {"online": false}, "status": {"poweredOn": false}}`)
		if err := json.Unmarshal([]byte(change), &h); err != nil {
			t.Fatal(err)
		}
		if got, problem := h.power(); got != fencing.Unknown || problem == nil || !strings.Contains(problem.Text, wantText) {
			t.Errorf("%s: got %s, %v; want %q", change, got, problem, wantText)
		}
	}
}

func TestIdentity(t *testing.T) {
	at := kubeapi.Name{Namespace: "metal", Object: "host-1", More: "ignored"}
	for change, want := range map[string]string{
		`{}`: "metal/host-1",
		`{"spec": {"consumerRef": {"kind": "Metal3Machine", "name": "worker-a"}}}`:                                                                                                      "metal/host-1/worker-a",
		`{"spec": {"consumerRef": {"kind": "HostClaim", "name": "claim"}}}`:                                                                                                             "",
		`{"spec": {"consumerRef": {"apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "Machine", "name": "worker-0"}}}`:                                                                  "",
		`{"metadata": {"uid": "7c9e6679-7425-40de-944b-e07fc1f90ae7"}, "spec": {"consumerRef": {"apiVersion": "machine.openshift.io/v1beta1", "kind": "Machine", "name": "worker-0"}}}`: "metal/host-1/7c9e6679-7425-40de-944b-e07fc1f90ae7",
	} {
		if got := parsed(t, change).identity(at); got.InstanceID != want {
			t.Errorf("%s: got %q, want %q", change, got.InstanceID, want)
		}
	}
	d, err := New(providers.Settings{Name: "x", Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]string{
		"metal3://metal/host-1/worker-a":                                                       "metal/host-1/worker-a",
		"metal3://d668eb95-5df6-4c10-a01a-fc69f4299fc6":                                        "", // legacy format
		"baremetalhost:///openshift-machine-api/worker-0/7c9e6679-7425-40de-944b-e07fc1f90ae7": "openshift-machine-api/worker-0/7c9e6679-7425-40de-944b-e07fc1f90ae7",
		"baremetalhost:///openshift-machine-api/worker-0":                                      "", // legacy format
		"baremetalhost:///a/b/c/d":                                                             "", "baremetalhost://a/b/c": "",
		"metal/host-1": "", "aws:///eu-west-1a/i-0123456789abcdef0": "", "": "",
	} {
		if got := d.(providers.Namer).InstanceID(id); got != want {
			t.Errorf("%s: got %q, want %q", id, got, want)
		}
	}
}

// TestPowerPatchOfClusterAPI covers hosts whose spec.online is controlled by Cluster API Provider Metal3.
func TestPowerPatchOfClusterAPI(t *testing.T) {
	m := kubeapi.Machine{Name: kubeapi.Name{Namespace: "metal", Object: "host-1"}, Identity: fencing.Identity{InstanceID: "metal/host-1/worker"}}
	for name, c := range map[string]struct {
		host, want, wantError string
		on                    bool
	}{
		"power-off": {
			host: `{}`,
			want: `{"metadata":{"annotations":{"reboot.metal3.io":"{\"mode\":\"hard\"}","reboot.metal3.io/nodefence":"{\"mode\":\"hard\"}"},"resourceVersion":"7"}}`,
		},
		"power-off in a state that ignores annotations": {
			host: `{"status": {"provisioning": {"state": "available"}}}`,
			want: `{"metadata":{"annotations":{"reboot.metal3.io":"{\"mode\":\"hard\"}"},"resourceVersion":"7"},"spec":{"online":false}}`,
		},
		"power-on": {
			host: `{"metadata": {"annotations": {"reboot.metal3.io/nodefence": ""}}}`, on: true,
			want: `{"metadata":{"annotations":{"reboot.metal3.io":null,"reboot.metal3.io/nodefence":null},"resourceVersion":"7"},"spec":{"online":true}}`,
		},
		"power-on while another client keeps the host off": {
			host: `{"metadata": {"annotations": {"reboot.metal3.io/nodefence": "", "reboot.metal3.io/upgrade": ""}}}`, on: true,
			want: `{"metadata":{"annotations":{"reboot.metal3.io/nodefence":null},"resourceVersion":"7"}}`, wantError: "reboot.metal3.io/upgrade",
		},
	} {
		h := parsed(t, c.host)
		if err := json.Unmarshal([]byte(`{"metadata": {"resourceVersion": "7"}, "spec": {"consumerRef": {"kind": "Metal3Machine", "name": "worker"}}}`), &h); err != nil {
			t.Fatal(err)
		}
		fields, err := h.powerPatch(m, c.on)
		got, _ := json.Marshal(fields)
		if string(got) != c.want || (err == nil) != (c.wantError == "") || err != nil && !strings.Contains(err.Error(), c.wantError) {
			t.Errorf("%s: got %s, %v; want %s, %q", name, got, err, c.want, c.wantError)
		}
	}
}

func TestPowerPatch(t *testing.T) {
	m := kubeapi.Machine{Name: kubeapi.Name{Namespace: "metal", Object: "host-1"}, Identity: fencing.Identity{InstanceID: "metal/host-1"}}
	for _, c := range []struct {
		host, want string
		on         bool
	}{
		{`{}`, `{"metadata":{"annotations":{"reboot.metal3.io":"{\"mode\":\"hard\"}"},"resourceVersion":"7"},"spec":{"online":false}}`, false},
		{`{"spec": {"online": false}}`, `{"metadata":{"annotations":{"reboot.metal3.io":null},"resourceVersion":"7"},"spec":{"online":true}}`, true},
		{`{}`, `null`, true},
		{`{"status": {"poweredOn": false}}`, "is powering the host on", false},
		{`{"spec": {"disablePowerOff": true}}`, "would only be restarted", false},
		{`{"metadata": {"annotations": {"reboot.metal3.io/upgrade": ""}}}`, "reboot.metal3.io/upgrade", true},
		{`{"spec": {"consumerRef": {"kind": "Metal3Machine", "name": "b"}}}`, "another machine", false},
	} {
		h := parsed(t, c.host)
		h.Metadata.ResourceVersion = "7"
		fields, err := h.powerPatch(m, c.on)
		got, _ := json.Marshal(fields)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), c.want) {
			t.Errorf("%s, on %t: got %s, want %s", c.host, c.on, got, c.want)
		}
	}
}

func TestStaleLease(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, c := range []struct{ holder, renewed, want string }{
		{"a", "2026-01-02T03:04:00.123456Z", ""},
		{"a", "2026-01-02T03:02:00.123456Z", "unresponsive"},
		{"a", "2026-01-02T04:04:00.123456Z", "clocks"},
		{"", "2026-01-02T03:04:00.123456Z", "is not running"},
		{"a", "", "no renewal time"},
	} {
		var l lease
		l.Spec.HolderIdentity, l.Spec.RenewTime = c.holder, c.renewed
		if got := l.stale(kubeapi.Name{}, now); (got == nil) != (c.want == "") || got != nil && !strings.Contains(got.Text, c.want) {
			t.Errorf("%+v: got %v, want %q", c, got, c.want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{
		`{"operatorLease": "capm3-system/baremetal-operator"}`: "",
		`{"operatorLease": ""}`:                                "options.operatorLease",
		`{"operatorLease": "bmo"}`:                             "options.operatorLease",
		`{"operatorlaese": "a/b"}`:                             "operatorlaese",
		`{"operatorLease": 1}`:                                 "options",
	} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

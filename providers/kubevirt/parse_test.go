package kubevirt

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) { providertest.Page(t, name, options{}) }

func decoded[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("decoding %s: %v", text, err)
	}
	return v
}

// TestStatesAreOnThePage checks that the driver's page lists the phases, states and run strategies of
// kubevirt.io/api/core/v1.
func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, "Pending", "Scheduling", "Scheduled", "Running", "Succeeded", "Failed", "WaitingForSync", "Unknown")
	providertest.States(t, name, "Stopped", "Provisioning", "Starting", "Running", "Paused", "Stopping", "Terminating", "CrashLoopBackOff", "Migrating", "Unknown",
		"ErrorUnschedulable", "ErrImagePull", "ImagePullBackOff", "ErrorPvcNotFound", "DataVolumeError", "WaitingForVolumeBinding", "WaitingForReceiver")
	providertest.States(t, name, "Always", "RerunOnFailure", "Manual", "Halted", "Once", "WaitAsReceiver")
}

// TestPower covers every phase of a VirtualMachineInstance.
func TestPower(t *testing.T) {
	halted := decoded[vm](t, `{"spec": {"runStrategy": "Halted"}, "status": {"printableStatus": "Stopped"}}`)
	for text, want := range map[string]fencing.PowerState{
		`{}`:                                      fencing.PoweringOn,
		`{"status": {"phase": "Pending"}}`:        fencing.PoweringOn,
		`{"status": {"phase": "Scheduling"}}`:     fencing.PoweringOn,
		`{"status": {"phase": "Scheduled"}}`:      fencing.PoweringOn,
		`{"status": {"phase": "WaitingForSync"}}`: fencing.PoweringOn,
		`{"status": {"phase": "Running"}}`:        fencing.On,

		`{"status": {"phase": "Running", "conditions": [{"type": "Paused", "status": "False"}]}}`:     fencing.On,
		`{"status": {"phase": "Running", "conditions": [{"type": "Paused", "status": "True"}]}}`:      fencing.Suspended,
		`{"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "status": {"phase": "Running"}}`: fencing.PoweringOff,

		`{"status": {"phase": "Succeeded"}}`:                            fencing.Off,
		`{"status": {"phase": "Failed"}}`:                               fencing.Off,
		`{"status": {"phase": "Failed", "reason": "NodeUnresponsive"}}`: fencing.Unknown,

		`{"metadata": {"uid": "a"}, "status": {"phase": "Succeeded", "migrationState": {"completed": true, "targetState": {"virtualMachineInstanceUID": "b"}}}}`: fencing.Unknown,
		`{"metadata": {"uid": "a"}, "status": {"phase": "Succeeded", "migrationState": {"completed": true, "targetState": {"virtualMachineInstanceUID": "a"}}}}`: fencing.Off,
		`{"status": {"phase": "Succeeded", "migrationState": {"completed": true, "targetState": {"node": "infra-2"}}}}`:                                          fencing.Off,

		`{"status": {"phase": "Unknown"}}`:     fencing.Unknown,
		`{"status": {"phase": "running"}}`:     fencing.Unknown,
		`{"status": {"phase": "Hibernating"}}`: fencing.Unknown,
	} {
		i := decoded[vmi](t, text)
		if got, problem := power(halted, &i); got != want || (got == fencing.Unknown) != (problem != nil) {
			t.Errorf("%s: got %s, %v; want %s", text, got, problem, want)
		}
	}
}

// TestRunOnce checks that a machine with the strategy Once is off only while its finished instance remains.
func TestRunOnce(t *testing.T) {
	once := decoded[vm](t, `{"spec": {"runStrategy": "Once"}, "status": {"printableStatus": "Stopped"}}`)
	for _, phase := range []string{"Succeeded", "Failed"} {
		for deleted, want := range map[string]fencing.PowerState{"": fencing.Off, "2026-01-01T00:00:00Z": fencing.PoweringOn} {
			var i vmi
			i.Status.Phase, i.Metadata.DeletionTimestamp = phase, deleted
			if got, problem := power(once, &i); got != want {
				t.Errorf("%s, deleted at %q: got %s, %v; want %s", phase, deleted, got, problem, want)
			}
		}
	}
}

// TestLauncher checks when a launcher pod counts as terminated. QEMU may run while any of the pod's containers
// does.
func TestLauncher(t *testing.T) {
	for text, want := range map[string]bool{
		`{"status": {"phase": "Succeeded"}}`: true,
		`{"status": {"phase": "Succeeded", "containerStatuses": [{"name": "compute", "state": {"terminated": {"exitCode": 0}}}]}}`: true,
		`{"status": {"phase": "Failed", "containerStatuses": [{"name": "compute", "state": {"waiting": {}}}]}}`:                    true,
		`{"status": {"phase": "Running", "containerStatuses": [{"name": "compute", "state": {"running": {}}}]}}`:                   false,
		`{"status": {"phase": "Running"}}`: false,
		`{"status": {"phase": "Pending"}}`: false,
		`{"status": {"phase": "Unknown"}}`: false,
		`{}`:                               false,
		// Kubernetes marked this pod as failed without confirmation from the kubelet.
		`{"status": {"phase": "Failed", "containerStatuses": [{"name": "compute", "state": {"running": {}}}]}}`: false,
	} {
		if got := decoded[launcher](t, text).terminated(); got != want {
			t.Errorf("%s: terminated() = %t, want %t", text, got, want)
		}
	}
}

// TestStopped covers every state and run strategy of a VirtualMachine without a running instance.
func TestStopped(t *testing.T) {
	for strategy, want := range map[string]fencing.PowerState{
		`"runStrategy": "Halted"`: fencing.Off, `"runStrategy": "Manual"`: fencing.Off, `"runStrategy": "Once"`: fencing.PoweringOn,
		`"runStrategy": "RerunOnFailure"`: fencing.Off, `"running": false`: fencing.Off,
		`"runStrategy": "Always"`: fencing.PoweringOn, `"running": true`: fencing.PoweringOn,
		`"runStrategy": "WaitAsReceiver"`: fencing.Unknown, `"runStrategy": ""`: fencing.Unknown, `"runStrategy": "Sometimes"`: fencing.Unknown,
	} {
		v := decoded[vm](t, `{"spec": {`+strategy+`}, "status": {"printableStatus": "Stopped"}}`)
		if got, problem := power(v, nil); got != want || (got == fencing.Unknown) != (problem != nil) {
			t.Errorf("%s: got %s, %v; want %s", strategy, got, problem, want)
		}
	}
	for status, want := range map[string]fencing.PowerState{
		"Stopped": fencing.Off, "Running": fencing.PoweringOff, "Paused": fencing.PoweringOff, "Migrating": fencing.PoweringOff,
		"Stopping": fencing.PoweringOff, "Terminating": fencing.PoweringOff,
		"Starting": fencing.PoweringOn, "Provisioning": fencing.PoweringOn, "WaitingForVolumeBinding": fencing.PoweringOn,
		"WaitingForReceiver": fencing.PoweringOn, "CrashLoopBackOff": fencing.PoweringOn, "ErrorUnschedulable": fencing.PoweringOn,
		"ErrImagePull": fencing.PoweringOn, "ImagePullBackOff": fencing.PoweringOn, "ErrorPvcNotFound": fencing.PoweringOn, "DataVolumeError": fencing.PoweringOn,
		"Unknown": fencing.Unknown, "": fencing.Unknown, "stopped": fencing.Unknown, "Hibernated": fencing.Unknown,
	} {
		v := decoded[vm](t, `{"spec": {"runStrategy": "Manual"}, "status": {"printableStatus": "`+status+`"}}`)
		if got, problem := power(v, nil); got != want || (got == fencing.Unknown) != (problem != nil) {
			t.Errorf("%s: got %s, %v; want %s", status, got, problem, want)
		}
	}
	failed := decoded[vmi](t, `{"status": {"phase": "Failed"}}`)
	if got, _ := power(decoded[vm](t, `{"spec": {"runStrategy": "RerunOnFailure"}, "status": {"printableStatus": "Stopped"}}`), &failed); got != fencing.PoweringOn {
		t.Errorf("failed instance with RerunOnFailure: got %s, want PoweringOn", got)
	}
	for more, want := range map[string]fencing.PowerState{
		`"savedState": {"phase": "Saved", "claimName": "x"}`:      fencing.Suspended,
		`"stateChangeRequests": [{"action": "Start"}]`:            fencing.PoweringOn, // a restart
		`"stateChangeRequests": [{"action": "Stop", "uid": "x"}]`: fencing.Off,
	} {
		v := decoded[vm](t, `{"spec": {"runStrategy": "Manual"}, "status": {"printableStatus": "Stopped", `+more+`}}`)
		if got, _ := power(v, nil); got != want {
			t.Errorf("%s: got %s, want %s", more, got, want)
		}
	}
}

func TestIdentity(t *testing.T) {
	const given = "7c9e6679-7425-40de-944b-e07fc1f90747"
	v := decoded[vm](t, `{"metadata": {"name": "worker"}, "spec": {"template": {"spec": {"domain": {"firmware": {"uuid": "`+given+`", "serial": "s1"}}}}}}`)
	if got := identity(v, nil); got != (fencing.Identity{UUID: given, Serial: "s1"}) {
		t.Errorf("stopped: got %+v, want the template's UUID and serial number", got)
	}
	fromName := uuid.NewSHA1(uuidNamespace, []byte("worker")).String()
	i := decoded[vmi](t, `{"spec": {"domain": {"firmware": {"uuid": "`+fromName+`"}}}}`)
	if got := identity(v, &i); got != (fencing.Identity{}) {
		t.Errorf("UUID derived from the name: got %+v, want no identity", got)
	}
}

func TestUnresponsiveNode(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for text, want := range map[string]string{
		`{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}`:    "",
		`{"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}`: "Unknown",
		`{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}`:   "False",
		`{}`: "missing",
		`{"metadata": {"annotations": {"kubevirt.io/heartbeat": "2026-01-02T03:03:00Z"}}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}`: "",
		`{"metadata": {"annotations": {"kubevirt.io/heartbeat": "2026-01-02T02:03:00Z"}}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}`: "1h1m5s ago",
		`{"metadata": {"annotations": {"kubevirt.io/heartbeat": "yesterday"}}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}`:            "cannot be read",
	} {
		if got := decoded[node](t, text).unresponsive(now); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{`{"trustNodes": true}`: "", `{"trustNodes": "yes"}`: "options", `{"trust": true}`: "trust"} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

//go:build integration

package operators

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/providers/tinkerbell"
	"github.com/nodefence/nodefence/test/lab"
)

var (
	hardware = schema.GroupVersionResource{Group: "tinkerbell.org", Version: "v1alpha1", Resource: "hardware"}
	bmcs     = schema.GroupVersionResource{Group: "bmc.tinkerbell.org", Version: "v1alpha1", Resource: "machines"}
	jobs     = schema.GroupVersionResource{Group: "bmc.tinkerbell.org", Version: "v1alpha1", Resource: "jobs"}
)

// rufio simulates Tinkerbell's BMC controller for one BMC (rufio/controller in its source). It queries the BMC when
// the Machine changes, and writes only the status fields that differ.
type rufio struct {
	bmc     objectRef
	machine *lab.Machine
	down    atomic.Bool
	// idle is set if Rufio accepts no Jobs.
	idle atomic.Bool
	// dead is set if the BMC is unreachable.
	dead atomic.Bool
	// rejects is set if the BMC rejects power commands.
	rejects atomic.Bool
	// ignores is set if the BMC accepts power commands without executing them.
	ignores atomic.Bool
	// machineWorkers query BMCs, and taskWorkers send commands.
	machineWorkers, taskWorkers workers
}

// powerState matches "off" in "PoweringOff", as toPowerState does.
func (r *rufio) powerState() string {
	if p := r.machine.Power(); p == lab.Off || p == lab.PoweringOff {
		return "off"
	}
	return "on"
}

func (r *rufio) queryBMC(o *unstructured.Unstructured) {
	if r.down.Load() {
		return
	}
	state, contactable, message := r.powerState(), "True", ""
	if r.dead.Load() {
		state, contactable, message = "unknown", "False", "failed to open connection to BMC: 1 error occurred:\n\t* provider: gofish: no route to host\n\n"
	}
	change := object{}
	if field(o, "status", "powerState") != state {
		change["powerState"] = state
	}
	conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	known := false
	for _, c := range conditions {
		c := c.(object)
		if c["type"] == "Contactable" {
			if known = true; c["status"] != contactable {
				c["status"], c["message"], c["lastUpdateTime"] = contactable, message, time.Now().UTC().Format(time.RFC3339)
				change["conditions"] = conditions
			}
		}
	}
	if !known {
		change["conditions"] = append(conditions, object{"type": "Contactable", "status": contactable, "message": message,
			"lastUpdateTime": time.Now().UTC().Format(time.RFC3339)})
	}
	if len(change) > 0 {
		r.bmc.patch(object{"status": change}, "status")
	}
}

// accept is the Job controller. It marks a Job as Running, and leaves its Task to another controller.
func (r *rufio) accept(job objectRef, o *unstructured.Unstructured) {
	if len(jobConditions(o)) == 0 && !r.down.Load() && !r.idle.Load() {
		job.patch(object{"status": object{"conditions": []any{running}}}, "status")
	}
}

var running = object{"type": "Running", "status": "True"}

func jobConditions(o *unstructured.Unstructured) []any {
	conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	return conditions
}

// runTask is the Task controller. A running Job represents its Task, which Kubernetes deletes with it.
func (r *rufio) runTask(job objectRef, o *unstructured.Unstructured) {
	if len(jobConditions(o)) != 1 {
		return
	}
	if r.rejects.Load() {
		job.patch(object{"status": object{"conditions": []any{running, object{"type": "Failed", "status": "True", "message": "task failed"}}}}, "status")
		return
	}
	tasks, _, _ := unstructured.NestedSlice(o.Object, "spec", "tasks")
	action := tasks[0].(object)["powerAction"]
	switch {
	case r.ignores.Load():
	case action == "on":
		_ = r.machine.PowerOn("rufio")
	case action == "off":
		_ = r.machine.ForceOff("rufio")
	default:
		r.bmc.t.Errorf("got a Job with the tasks %v, want the power action on or off", tasks)
	}
	if action != r.powerState() {
		return // A Task completes only when the BMC reports the new state (checkTaskStatus in task.go).
	}
	job.patch(object{"status": object{"conditions": []any{running, object{"type": "Completed", "status": "True"}}}}, "status")
}

func startTinkerbell(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	_, end := newBMC(t, spec, `{"tellsShutdown": true}`)
	return end
}

func newBMC(t *testing.T, spec providertest.Spec, options string) (*rufio, *providertest.Endpoint) {
	t.Helper()
	admin, m, namespace := newMachine(t, spec)
	create(t, admin, hardware, object{"apiVersion": "tinkerbell.org/v1alpha1", "kind": "Hardware", "metadata": object{"namespace": namespace, "name": "server"},
		"spec": object{"bmcRef": object{"apiGroup": "bmc.tinkerbell.org", "kind": "Machine", "name": "server-bmc"}}})
	r := &rufio{machine: m, machineWorkers: make(workers, 1), taskWorkers: make(workers, 1), bmc: create(t, admin, bmcs, object{"apiVersion": "bmc.tinkerbell.org/v1alpha1", "kind": "Machine",
		"metadata": object{"namespace": namespace, "name": "server-bmc"}, "spec": object{"connection": object{"host": "192.0.2.1", "insecureTLS": true}}})}
	follow(t, admin, bmcs, namespace, r.machineWorkers, r.queryBMC)
	follow(t, admin, jobs, namespace, make(workers, 1), func(o *unstructured.Unstructured) {
		r.accept(objectRef{t, admin.Resource(jobs).Namespace(namespace), o.GetName()}, o)
	})
	follow(t, admin, jobs, namespace, r.taskWorkers, func(o *unstructured.Unstructured) {
		r.runTask(objectRef{t, admin.Resource(jobs).Namespace(namespace), o.GetName()}, o)
	})
	f := newFaultProxy(t)
	f.isCommand = func(r *http.Request) bool { return writes(r, "jobs") }
	f.strip = func(o object) { unstructured.RemoveNestedField(o, "status", "powerState") }
	end := f.endpoint(t, tinkerbell.New, options, "tinkerbell://"+namespace+"/server")
	end.Set = func(p fencing.PowerState) { labfixture.SetPower(m, p) }
	end.Get = func() fencing.PowerState { return labfixture.Power(m) }
	end.Identity = fencing.Identity{InstanceID: namespace + "/server"}
	return r, end
}

func TestTinkerbell(t *testing.T) {
	server(t)
	providertest.Run(t, providertest.Harness{Start: startTinkerbell, Impatient: 600 * time.Millisecond, Lacks: map[providertest.Capability]string{
		providertest.UUID:           "Tinkerbell does not report the SMBIOS UUID",
		providertest.NoIdentity:     "an object always has a name, which is its identity",
		providertest.PoweringOff:    "Tinkerbell has no such state; see TestTinkerbellShutdown",
		providertest.Suspended:      "a BMC does not report suspension",
		providertest.RefusesWhenOff: "Rufio accepts every Job",
		providertest.CountsSessions: "the API has no sessions",
	}})
}

// TestTinkerbellShutdown covers the many versions that report a machine as off while it is still shutting down.
func TestTinkerbellShutdown(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90003", Serial: "SHUTDOWN-1", Operator: credentials("cAnArY-op")}
	r, end := newBMC(t, spec, "")
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", spec.Operator, end.Identity
	want := func(what string, p fencing.PowerState, words string) {
		t.Helper()
		got := end.Driver.Read(t.Context(), m)
		if got.Power != p || !strings.Contains(got.Raw+got.Failure.Message, words) {
			t.Errorf("%s: got %s (%s %s), want %s with %q", what, got.Power, got.Raw, got.Failure.Message, p, words)
		}
	}
	want("running", fencing.On, "")
	end.Set(fencing.PoweringOff)
	want("shutting down", fencing.PoweringOff, "options.tellsShutdown")
	if err := end.Driver.PowerOff(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	for range 100 {
		if end.Driver.Read(t.Context(), m).SaysOff() {
			break
		}
	}
	want("forced off", fencing.Off, "")
	end.Set(fencing.On)
	want("on again", fencing.On, "")
	end.Set(fencing.PoweringOff)
	want("shutting down again", fencing.PoweringOff, "options.tellsShutdown")
	r.dead.Store(true)
	want("a dead BMC", fencing.Unknown, "no route to host")
	err := end.Driver.PowerOff(t.Context(), m)
	if err == nil || !strings.Contains(err.Error(), "nothing was sent") || strings.Contains(err.Error(), "\n") {
		t.Errorf("power-off with a dead BMC: got error %q, want a refusal in one line", err)
	}
}

// TestTinkerbellIsDown checks that a stale status does not count as a reading, and that a Job that Rufio does not
// accept is deleted, so that it cannot run later.
func TestTinkerbellIsDown(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90004", Serial: "DOWN-1", Operator: credentials("cAnArY-op")}
	r, end := newBMC(t, spec, `{"tellsShutdown": true}`)
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", spec.Operator, end.Identity
	end.Set(fencing.Off)
	if got := end.Driver.Read(t.Context(), m); !got.SaysOff() {
		t.Fatalf("got %s (%s), want Off", got.Power, got.Failure.Message)
	}
	end.Set(fencing.On)
	r.idle.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if err := end.Driver.PowerOff(ctx, m); err == nil || !strings.Contains(err.Error(), "so nodefence deleted it") {
		t.Errorf("unaccepted power-off: got error %v, want one saying that the Job was deleted", err)
	}
	left, err := server(t).Resource(jobs).Namespace(r.bmc.get().GetNamespace()).List(t.Context(), metav1.ListOptions{})
	if err != nil || len(left.Items) > 0 {
		t.Errorf("got %d remaining Jobs and error %v, want neither", len(left.Items), err)
	}
	r.down.Store(true)
	ctx, cancel = context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if got := end.Driver.Read(ctx, m); got.Failure.Kind != fencing.TimedOut || !strings.Contains(got.Failure.Message, "Rufio") {
		t.Errorf("got %s (%s), want a timeout that names Rufio", got.Power, got.Failure.Message)
	}
}

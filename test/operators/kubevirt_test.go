//go:build integration

package operators

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubevirt"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab"
)

var (
	virtualMachines = schema.GroupVersionResource{Group: "kubevirt.io", Version: "v1", Resource: "virtualmachines"}
	instances       = schema.GroupVersionResource{Group: "kubevirt.io", Version: "v1", Resource: "virtualmachineinstances"}
	nodes           = schema.GroupVersionResource{Version: "v1", Resource: "nodes"}
	pods            = schema.GroupVersionResource{Version: "v1", Resource: "pods"}
	accounts        = schema.GroupVersionResource{Version: "v1", Resource: "serviceaccounts"}
)

// fakeKubeVirt simulates KubeVirt for one virtual machine: its controller, virt-handler, and the start and stop API.
type fakeKubeVirt struct {
	t       *testing.T
	mu      sync.Mutex
	vm      objectRef
	runs    dynamic.ResourceInterface // instances of the namespace
	machine *lab.Machine
	uuid    string
	workers workers
}

func (v *fakeKubeVirt) instance() *unstructured.Unstructured {
	o, err := v.runs.Get(context.Background(), "worker", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		v.t.Errorf("get the instance: %v", err)
	}
	return o
}

// reconcile makes the machine and its instance match the run strategy.
func (v *fakeKubeVirt) reconcile() {
	want := field(v.vm.get(), "spec", "runStrategy") == "Always"
	i := v.instance()
	run := objectRef{v.t, v.runs, "worker"}
	switch {
	case want && i == nil:
		_ = v.machine.PowerOn("kubevirt")
		_, err := v.runs.Create(context.Background(), &unstructured.Unstructured{Object: object{
			"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstance",
			"metadata": object{"name": "worker", "finalizers": []any{"kubevirt.io/foregroundDeleteVirtualMachine"}},
			"spec":     object{"terminationGracePeriodSeconds": int64(180), "domain": object{"firmware": object{"uuid": v.uuid}}},
			"status":   object{"phase": "Running", "nodeName": "infra-1"},
		}}, metav1.CreateOptions{})
		if err != nil {
			v.t.Errorf("create the instance: %v", err)
		}
	case !want && i != nil:
		if err := v.runs.Delete(context.Background(), "worker", metav1.DeleteOptions{}); err != nil {
			v.t.Errorf("delete the instance: %v", err)
		}
		if gracePeriod(i) == 0 {
			_ = v.machine.ForceOff("kubevirt")
		} else if v.machine.Power() != lab.Off {
			_ = v.machine.GracefulShutdown("kubevirt")
			v.setStatus("Stopping")
			return
		}
		run.patch(object{"metadata": object{"finalizers": nil}})
	}
	if want {
		v.setStatus("Running")
	} else {
		v.setStatus("Stopped")
	}
}

func gracePeriod(instance *unstructured.Unstructured) int64 {
	seconds, _, _ := unstructured.NestedInt64(instance.Object, "spec", "terminationGracePeriodSeconds")
	return seconds
}

func (v *fakeKubeVirt) setStatus(status string) {
	if field(v.vm.get(), "status", "printableStatus") != status {
		v.vm.patch(object{"status": object{"printableStatus": status}}, "status")
	}
}

func (v *fakeKubeVirt) set(p fencing.PowerState) {
	v.mu.Lock()
	defer v.mu.Unlock()
	strategy := map[fencing.PowerState]string{fencing.Off: "Halted", fencing.PoweringOff: "Halted"}[p]
	if strategy == "" {
		strategy = "Always"
	}
	v.vm.patch(object{"spec": object{"runStrategy": strategy}})
	labfixture.SetPower(v.machine, p)
	v.reconcile()
	if p == fencing.Suspended {
		objectRef{v.t, v.runs, "worker"}.patch(object{"status": object{"conditions": []any{object{"type": "Paused", "status": "True"}}}})
	}
}

// command serves the start and stop API (pkg/virt-api/rest/lifecycle.go in KubeVirt's source). Like virt-api, it
// delegates authorization to the API server.
func (v *fakeKubeVirt) command(f *faultProxy, w http.ResponseWriter, r *http.Request) bool {
	if !strings.HasPrefix(r.URL.Path, "/apis/subresources.kubevirt.io/") {
		return false
	}
	// These routes declare no media type (pkg/virt-api/api.go at 79d34c176).
	if accept := r.Header.Get("Accept"); accept != "" && !strings.Contains(accept, "*/*") {
		http.Error(w, "406: Not Acceptable", http.StatusNotAcceptable)
		return true
	}
	parts := strings.Split(r.URL.Path, "/")
	verb := parts[len(parts)-1]
	question := fmt.Sprintf(`{"apiVersion":"authorization.k8s.io/v1","kind":"SelfSubjectAccessReview","spec":{"resourceAttributes":
		{"verb":"update","group":"subresources.kubevirt.io","resource":"virtualmachines","subresource":%q,"namespace":%q}}}`, verb, parts[5])
	ask := httptest.NewRequestWithContext(r.Context(), http.MethodPost, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", strings.NewReader(question))
	ask.Header = http.Header{"Authorization": r.Header["Authorization"], "Content-Type": {"application/json"}}
	answer := httptest.NewRecorder()
	f.api.ServeHTTP(answer, ask)
	refuse := func(code int, reason, message string) bool {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(object{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "message": message})
		return true
	}
	switch {
	case answer.Code == http.StatusUnauthorized:
		return refuse(answer.Code, "Unauthorized", "Unauthorized")
	case !strings.Contains(answer.Body.String(), `"allowed":true`):
		return refuse(http.StatusForbidden, "Forbidden", "the account may not "+verb)
	}
	var options struct{ GracePeriod *int64 }
	body, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(body, &options) // Without options, the stop is graceful.
	v.mu.Lock()
	defer v.mu.Unlock()
	i, halted := v.instance(), field(v.vm.get(), "spec", "runStrategy") == "Halted"
	switch {
	case verb == "start" && i != nil:
		return refuse(http.StatusConflict, "Conflict", "VM is already running")
	case verb == "start" && !halted:
		return refuse(http.StatusConflict, "Conflict", "Always does not support manual start requests")
	case verb == "start":
		v.vm.patch(object{"spec": object{"runStrategy": "Always"}})
	case i == nil && halted:
		return refuse(http.StatusConflict, "Conflict", "VM is not running")
	case halted && (options.GracePeriod == nil || *options.GracePeriod >= gracePeriod(i)):
		return refuse(http.StatusConflict, "Conflict", "Halted only supports manual stop requests with a shorter graceperiod")
	default:
		if i != nil && options.GracePeriod != nil {
			objectRef{v.t, v.runs, "worker"}.patch(object{"spec": object{"terminationGracePeriodSeconds": *options.GracePeriod}})
		}
		v.vm.patch(object{"spec": object{"runStrategy": "Halted"}})
	}
	w.WriteHeader(http.StatusAccepted)
	return true
}

var infraOnce sync.Once

// createHostNode creates a Node that hosts virtual machines.
func createHostNode(t *testing.T, name string) objectRef {
	n := create(t, server(t), nodes, object{"apiVersion": "v1", "kind": "Node", "metadata": object{
		"name": name, "labels": object{"kubevirt.io/schedulable": "true"},
	}})
	setNode(n, "True", time.Now())
	return n
}

func setNode(n objectRef, ready string, heartbeat time.Time) {
	n.patch(object{"metadata": object{"annotations": object{"kubevirt.io/heartbeat": heartbeat.UTC().Format(time.RFC3339)}}})
	n.patch(object{"status": object{"conditions": []any{object{"type": "Ready", "status": ready}}}}, "status")
}

func startKubeVirt(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	_, end := newVM(t, spec)
	return end
}

func newVM(t *testing.T, spec providertest.Spec) (*fakeKubeVirt, *providertest.Endpoint) {
	t.Helper()
	admin, m, namespace := newMachine(t, spec)
	infraOnce.Do(func() { createHostNode(t, "infra-1") })
	setNode(objectRef{t, admin.Resource(nodes), "infra-1"}, "True", time.Now())
	v := &fakeKubeVirt{t: t, machine: m, workers: make(workers, 3), uuid: spec.UUID, runs: admin.Resource(instances).Namespace(namespace)}
	v.vm = create(t, admin, virtualMachines, object{
		"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachine", "metadata": object{"namespace": namespace, "name": "worker"},
		"spec": object{"runStrategy": "Always", "template": object{"spec": object{"domain": object{"firmware": object{"uuid": spec.UUID}}}}},
	})
	v.reconcile()
	follow(t, admin, virtualMachines, namespace, v.workers, func(*unstructured.Unstructured) {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.reconcile()
	})
	f := newFaultProxy(t)
	f.isCommand = func(r *http.Request) bool { return writes(r, "virtualmachines") }
	f.extra = func(w http.ResponseWriter, r *http.Request) bool { return v.command(f, w, r) }
	f.strip = func(o object) {
		unstructured.RemoveNestedField(o, "status", "printableStatus")
		if _, found, _ := unstructured.NestedString(o, "status", "phase"); found {
			_ = unstructured.SetNestedField(o, "Unheard", "status", "phase")
		}
	}
	end := f.endpoint(t, kubevirt.New, "", namespace+"/worker")
	end.Set = v.set
	end.Get = func() fencing.PowerState { return labfixture.Power(m) }
	end.Identity = fencing.Identity{UUID: spec.UUID}
	return v, end
}

func TestKubeVirt(t *testing.T) {
	server(t)
	providertest.Run(t, providertest.Harness{Start: startKubeVirt, Lacks: map[providertest.Capability]string{
		providertest.NoIdentity:     "TestKubeVirtNames covers machines whose UUID does not identify them",
		providertest.CountsSessions: "the API has no sessions",
	}})
}

// TestKubeVirtUnresponsiveHost covers a machine that keeps running on an unresponsive host node while a user force-deletes
// its pod. KubeVirt then reports the machine as stopped.
func TestKubeVirtUnresponsiveHost(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90002", Serial: "SILENT-1", Operator: credentials("cAnArY-op")}
	v, end := newVM(t, spec)
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", spec.Operator, end.Identity
	want := func(what string, p fencing.PowerState, words string) {
		t.Helper()
		r := end.Driver.Read(t.Context(), m)
		if r.Power != p || !strings.Contains(r.Failure.Message, words) {
			t.Errorf("%s: got %s (%s), want %s with %q", what, r.Power, r.Failure.Message, p, words)
		}
	}
	node := objectRef{t, server(t).Resource(nodes), "infra-1"}
	setNode(node, "Unknown", time.Now().Add(-time.Minute))
	want("unresponsive host", fencing.Unknown, "infra-1 is unresponsive")
	if err := end.Driver.PowerOff(t.Context(), m); err == nil || !strings.Contains(err.Error(), "nothing was sent") {
		t.Errorf("power-off on an unresponsive host: got error %v, want a refusal to send it", err)
	}
	// After a forced deletion, the instance is marked Failed and then removed.
	v.mu.Lock()
	objectRef{t, v.runs, "worker"}.patch(object{"status": object{"phase": "Failed"}})
	v.vm.patch(object{"spec": object{"runStrategy": "Manual"}})
	v.setStatus("Stopped")
	want("instance failed on an unresponsive host", fencing.Unknown, "may still be running on host node infra-1")
	objectRef{t, v.runs, "worker"}.patch(object{"metadata": object{"finalizers": nil}})
	_ = v.runs.Delete(t.Context(), "worker", metav1.DeleteOptions{})
	want("instance deleted on an unresponsive host", fencing.Unknown, "may still be running on host node infra-1")
	setNode(node, "True", time.Now().Add(-time.Hour))
	want("a node without virt-handler", fencing.Unknown, "last virt-handler heartbeat")
	node.patch(object{"spec": object{"taints": []any{object{"key": "node.kubernetes.io/out-of-service", "value": "nodeshutdown", "effect": "NoExecute"}}}})
	_ = v.machine.ForceOff("somebody")
	want("host out of service", fencing.Off, "")
	v.mu.Unlock()
	node.patch(object{"spec": object{"taints": nil}})
}

// TestKubeVirtLauncher covers an instance that KubeVirt marks Failed after losing contact, while QEMU is still running
// in its pod.
func TestKubeVirtLauncher(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90003", Serial: "LAUNCHER-1", Operator: credentials("cAnArY-op")}
	v, end := newVM(t, spec)
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", spec.Operator, end.Identity
	admin, namespace := server(t), v.vm.get().GetNamespace()
	create(t, admin, accounts, object{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": object{"namespace": namespace, "name": "default"}})
	launcher := create(t, admin, pods, object{"apiVersion": "v1", "kind": "Pod",
		"metadata": object{"namespace": namespace, "name": "virt-launcher-worker-abcde", "labels": object{"kubevirt.io": "virt-launcher"}, "annotations": object{"kubevirt.io/domain": "worker"}},
		"spec":     object{"nodeName": "infra-1", "containers": []any{object{"name": "compute", "image": "example.com/virt-launcher"}}},
	})
	setPodStatus := func(phase string, state object) {
		launcher.patch(object{"status": object{"phase": phase, "containerStatuses": []any{
			object{"name": "compute", "image": "", "imageID": "", "ready": false, "restartCount": 0, "state": state},
		}}}, "status")
	}
	want := func(what string, p fencing.PowerState) {
		t.Helper()
		if r := end.Driver.Read(t.Context(), m); r.Power != p {
			t.Errorf("%s: got %s (%s), want %s", what, r.Power, r.Failure.Message, p)
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	objectRef{t, v.runs, "worker"}.patch(object{"status": object{"phase": "Failed"}})
	v.vm.patch(object{"spec": object{"runStrategy": "Manual"}})
	v.setStatus("Stopped")
	setPodStatus("Running", object{"running": object{}})
	want("its pod is running", fencing.PoweringOff)
	setPodStatus("Failed", object{"running": object{}})
	want("its pod has failed, but the container is running", fencing.PoweringOff)
	setPodStatus("Failed", object{"terminated": object{"exitCode": 137}})
	want("its pod has ended", fencing.Off)
	setPodStatus("Running", object{"running": object{}})
	objectRef{t, v.runs, "worker"}.patch(object{"metadata": object{"finalizers": nil}})
	_ = v.runs.Delete(t.Context(), "worker", metav1.DeleteOptions{})
	want("its instance was removed by force", fencing.PoweringOff)
	launcher.patch(object{"metadata": object{"annotations": object{"kubevirt.io/domain": "another"}}})
	want("another machine's pod runs", fencing.Off)
}

// TestKubeVirtPermissions covers an account that can read a running machine, but lacks the permissions to prove it off.
func TestKubeVirtPermissions(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90004", Serial: "RIGHTS-1", Operator: credentials("cAnArY-half")}
	_, end := newVM(t, spec)
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", spec.Operator, end.Identity
	if r := end.Driver.Read(t.Context(), m); r.Power != fencing.On {
		t.Errorf("got %s (%s), want On", r.Power, r.Failure.Message)
	}
	if r, _ := providers.Survey(t.Context(), end.Driver, m, false); r.Failure.Kind != fencing.Forbidden || !strings.Contains(r.Failure.Message, "list pods") {
		t.Errorf("periodic check: got %s (%s), want Forbidden for listing pods", r.Failure.Kind, r.Failure.Message)
	}
	end.Set(fencing.Off)
	if r := end.Driver.Read(t.Context(), m); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Forbidden {
		t.Errorf("without access to pods and nodes: got %s (%s), want Unknown and Forbidden", r.Power, r.Failure.Message)
	}
	trusting := end.Driver.(kubeconfigDriver).f.endpoint(t, kubevirt.New, `{"trustNodes": true}`, m.Address).Driver
	if r := trusting.Read(t.Context(), m); r.Power != fencing.Off {
		t.Errorf("with trustNodes: got %s (%s), want Off", r.Power, r.Failure.Message)
	}
}

// TestKubeVirtNames checks that a UUID that KubeVirt derives from the name is not an identity, because every machine
// with that name has it.
func TestKubeVirtNames(t *testing.T) {
	fromName := uuid.NewSHA1(uuid.MustParse("6a1a24a1-4061-4607-8bf4-a3963d0c5895"), []byte("worker")).String()
	spec := providertest.Spec{UUID: fromName, Serial: "NAMES-1", Operator: credentials("cAnArY-op")}
	_, end := newVM(t, spec)
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", spec.Operator, end.Identity
	if r := end.Driver.Read(t.Context(), m); r.Power != fencing.On || r.Identity.UUID != "" || !strings.Contains(r.Raw, "does not identify it") {
		t.Errorf("got %s with identity %+v (%s), want On without a UUID, and an explanation", r.Power, r.Identity, r.Raw)
	}
	if err := end.Driver.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.Ambiguous {
		t.Errorf("power-off: got error %v, want Ambiguous", err)
	}
	m.AllowUnproved = true
	if err := end.Driver.PowerOff(t.Context(), m); err != nil {
		t.Errorf("power-off with AllowUnproved: got error %v, want none", err)
	}
}

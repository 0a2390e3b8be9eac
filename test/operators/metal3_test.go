//go:build integration

package operators

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/metal3"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab"
)

var (
	bareMetalHosts = schema.GroupVersionResource{Group: "metal3.io", Version: "v1alpha1", Resource: "baremetalhosts"}
	leases         = schema.GroupVersionResource{Group: "coordination.k8s.io", Version: "v1", Resource: "leases"}
)

// bareMetalOperator simulates the part of the baremetal-operator that manages power, for one
// host (manageHostPower in its internal/controller/metal3.io/baremetalhost_controller.go).
type bareMetalOperator struct {
	mu      sync.Mutex
	host    objectRef
	machine *lab.Machine
	ironic  ironic
	workers workers
	// starts counts the operator's power-ons.
	starts int
}

// reconcileMetal3Machine simulates Cluster API Provider Metal3, which watches the hosts of its machines and sets
// spec.online to true (Update and setHostSpec in its baremetal/metal3machine_manager.go). It reports whether it changed the host.
func (b *bareMetalOperator) reconcileMetal3Machine(host *unstructured.Unstructured) bool {
	if field(host, "spec", "consumerRef", "kind") != "Metal3Machine" || field(host, "spec", "online") == "true" {
		return false
	}
	b.host.patch(object{"spec": object{"online": true}})
	return true
}

// reconcile runs both controllers until neither has anything left to do.
func (b *bareMetalOperator) reconcile() {
	for {
		o := b.host.get()
		if b.reconcileMetal3Machine(o) {
			continue
		}
		annotations := o.GetAnnotations()
		if _, paused := annotations["baremetalhost.metal3.io/paused"]; paused {
			return
		}
		on := b.ironic.recordedOn
		if seen, found, _ := unstructured.NestedBool(o.Object, "status", "poweredOn"); !found || seen != on {
			b.host.patch(object{"status": object{"poweredOn": on, "operationalStatus": "OK", "errorType": nil, "errorMessage": "",
				"lastUpdated": time.Now().UTC().Format(time.RFC3339)}}, "status")
			continue
		}
		if _, plain := annotations["reboot.metal3.io"]; plain && !on {
			b.host.patch(object{"metadata": object{"annotations": object{"reboot.metal3.io": nil}}})
			continue
		}
		want, _, _ := unstructured.NestedBool(o.Object, "spec", "online")
		hard := false
		for name, value := range annotations {
			if strings.HasPrefix(name, "reboot.metal3.io") {
				want, hard = false, hard || strings.Contains(value, "hard")
			}
		}
		if want == on {
			return
		}
		if want {
			b.starts++
		}
		if err := b.ironic.setPower(want, hard); err != nil { // The annotations stay, so the next reconcile tries again.
			b.host.patch(object{"status": object{"operationalStatus": "error", "errorType": "power management error", "errorMessage": err.Error()}}, "status")
		}
		if b.ironic.recordedOn == on {
			return
		}
	}
}

// keepOff is the annotation that keeps a host of Cluster API off.
const keepOff = "reboot.metal3.io/nodefence"

// set changes the machine's power state and its desired state, as a user of Cluster API would through the operator.
func (b *bareMetalOperator) set(p fencing.PowerState) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var value any
	if p != fencing.On {
		value = "" // a graceful shutdown
	}
	b.host.patch(object{"metadata": object{"annotations": object{keepOff: value}}})
	labfixture.SetPower(b.machine, p)
	b.ironic.recordedOn = b.ironic.seesOn()
	b.reconcile()
}

// after makes a change, and then reconciles the host.
func (b *bareMetalOperator) after(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
	b.reconcile()
}

var leaseOnce sync.Once

// renewLease renews the operator's leader election Lease.
func renewLease(t *testing.T) {
	admin := server(t)
	leaseOnce.Do(func() {
		create(t, admin, namespaces, object{"apiVersion": "v1", "kind": "Namespace", "metadata": object{"name": "baremetal-operator-system"}})
		create(t, admin, leases, object{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
			"metadata": object{"namespace": "baremetal-operator-system", "name": "baremetal-operator"}})
	})
	setLease(t, "operator-1", time.Now())
}

func setLease(t *testing.T, holder string, renewed time.Time) {
	objectRef{t, server(t).Resource(leases).Namespace("baremetal-operator-system"), "baremetal-operator"}.patch(
		object{"spec": object{"holderIdentity": holder, "leaseDurationSeconds": 15, "renewTime": renewed.UTC().Format("2006-01-02T15:04:05.000000Z07:00")}})
}

func startMetal3(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	b, end := newHost(t, spec)
	end.Set = b.set
	return end
}

func newHost(t *testing.T, spec providertest.Spec) (*bareMetalOperator, *providertest.Endpoint) {
	t.Helper()
	admin, m, namespace := newMachine(t, spec)
	renewLease(t)
	b := &bareMetalOperator{machine: m, ironic: ironic{machine: m, recordedOn: true}, workers: make(workers, 2), host: create(t, admin, bareMetalHosts, object{
		"apiVersion": "metal3.io/v1alpha1", "kind": "BareMetalHost", "metadata": object{"namespace": namespace, "name": "host"},
		"spec": object{"online": true, "consumerRef": object{"kind": "Metal3Machine", "namespace": namespace, "name": "worker"}},
	})}
	b.host.patch(object{"status": object{
		"poweredOn": true, "operationalStatus": "OK", "errorMessage": "", "provisioning": object{"state": "provisioned"},
		"hardware": object{"systemVendor": object{"serialNumber": spec.Serial}},
	}}, "status")
	follow(t, admin, bareMetalHosts, namespace, b.workers, func(*unstructured.Unstructured) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.reconcile()
	})
	f := newFaultProxy(t)
	f.isCommand = func(r *http.Request) bool { return writes(r, "baremetalhosts") }
	f.strip = func(o object) { unstructured.RemoveNestedField(o, "status", "poweredOn") }
	end := f.endpoint(t, metal3.New, "", "metal3://"+namespace+"/host/worker")
	end.Identity = fencing.Identity{InstanceID: namespace + "/host/worker", Serial: spec.Serial}
	end.Get = func() fencing.PowerState { return labfixture.Power(m) }
	return b, end
}

func TestMetal3(t *testing.T) {
	server(t)
	providertest.Run(t, providertest.Harness{Start: startMetal3, Lacks: map[providertest.Capability]string{
		providertest.UUID:           "a BareMetalHost does not have the SMBIOS UUID",
		providertest.NoIdentity:     "an object always has a name, which is its identity",
		providertest.Suspended:      "Metal3 cannot suspend a host",
		providertest.RefusesWhenOff: "the API is declarative, so the operator refuses nothing",
		providertest.CountsSessions: "the API has no sessions",
	}})
}

// TestMetal3StaleStatus checks that a host's status is not trusted while the operator is down or the host is paused.
func TestMetal3StaleStatus(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90001", Serial: "STALE-1", Operator: credentials("cAnArY-op")}
	b, end := newHost(t, spec)
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", spec.Operator, end.Identity
	b.set(fencing.Off)
	want := func(what string, p fencing.PowerState, words string) {
		t.Helper()
		r := end.Driver.Read(t.Context(), m)
		if r.Power != p || !strings.Contains(r.Failure.Message, words) {
			t.Errorf("%s: got %s (%s), want %s with %q", what, r.Power, r.Failure.Message, p, words)
		}
	}
	want("off", fencing.Off, "")
	setLease(t, "operator-1", time.Now().Add(-5*time.Minute))
	want("a dead operator", fencing.Unknown, "unresponsive")
	if err := end.Driver.PowerOff(t.Context(), m); err == nil || !strings.Contains(err.Error(), "nothing was sent") {
		t.Errorf("power-off with a dead operator: got error %v, want a refusal to send it", err)
	}
	setLease(t, "", time.Now())
	want("an operator that has shut down", fencing.Unknown, "is not running")
	renewLease(t)
	b.host.patch(object{"metadata": object{"annotations": object{"baremetalhost.metal3.io/paused": ""}}})
	labfixture.SetPower(b.machine, fencing.On) // as if by its power button
	want("a paused host", fencing.Unknown, "paused")
	b.host.patch(object{"metadata": object{"annotations": object{"baremetalhost.metal3.io/paused": nil}}})
	b.after(b.ironic.syncPower)
	if err := end.Driver.PowerOff(t.Context(), m); err != nil {
		t.Error(err)
	}
	for deadline := time.Now().Add(time.Minute); !end.Driver.Read(t.Context(), m).SaysOff() && time.Now().Before(deadline); {
		time.Sleep(20 * time.Millisecond)
	}
	if want("off again", fencing.Off, ""); b.machine.Power() != lab.Off {
		t.Errorf("the machine is %s, want Off", b.machine.Power())
	}
	b.host.patch(object{"spec": object{"consumerRef": object{"name": "another"}}})
	if err := end.Driver.PowerOn(t.Context(), m); providertest.KindOf(err) != fencing.WrongMachine {
		t.Errorf("host with another consumer: got error %v, want WrongMachine", err)
	}
}

// TestOpenShift covers OpenShift's Machine API, which has its own provider ID format and its own kind of consumer.
func TestOpenShift(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90006", Serial: "OPENSHIFT-1", Operator: credentials("cAnArY-op")}
	b, end := newHost(t, spec)
	b.host.patch(object{"spec": object{"consumerRef": object{"apiVersion": "machine.openshift.io/v1beta1", "kind": "Machine", "name": "worker-0"}}})
	host := b.host.get()
	m := end.Machine
	m.Node, m.Credentials = "node-1", spec.Operator
	m.Address = "baremetalhost:///" + host.GetNamespace() + "/" + host.GetName() + "/" + string(host.GetUID())
	m.Expected.InstanceID = end.Driver.(kubeconfigDriver).Driver.(providers.Namer).InstanceID(m.Address)
	r := end.Driver.Read(t.Context(), m)
	if match, why := m.Expected.Match(r.Identity); r.Power != fencing.On || match != fencing.IdentityProved {
		t.Errorf("got %s with identity %s (%s) and failure %s, want On with a proved identity", r.Power, match, why, r.Failure.Message)
	}
	if err := end.Driver.PowerOff(t.Context(), m); err != nil {
		t.Error(err)
	}
}

// TestMetal3HostStaysOffAndReturns covers each way to start a host that nodefence has powered off.
func TestMetal3HostStaysOffAndReturns(t *testing.T) {
	const remediation = "reboot.metal3.io/metal3-remediation-1"
	annotation := func(key string, value any) object {
		return object{"metadata": object{"annotations": object{key: value}}}
	}
	for name, c := range map[string]struct {
		clusterAPI, powerOn bool
		// whileOff is applied before nodefence's power-on, and last after it.
		whileOff, last object
	}{
		"Cluster API, power-on":           {clusterAPI: true, powerOn: true},
		"Cluster API, annotation removed": {clusterAPI: true, last: annotation(keepOff, nil)},
		"Cluster API, also remediated":    {clusterAPI: true, powerOn: true, whileOff: annotation(remediation, ""), last: annotation(remediation, nil)},
		"no consumer, power-on":           {powerOn: true},
		"no consumer, set online":         {last: object{"spec": object{"online": true}}},
	} {
		t.Run(name, func(t *testing.T) {
			b, end := newHost(t, busySpec)
			m := busyMachine(end)
			if !c.clusterAPI {
				b.host.patch(object{"spec": object{"consumerRef": nil}})
				m.Expected.InstanceID = strings.TrimSuffix(m.Expected.InstanceID, "/worker")
			}
			expect := func(when string, want fencing.PowerState, starts int) {
				t.Helper()
				b.mu.Lock()
				defer b.mu.Unlock()
				b.reconcile()
				if r := end.Driver.Read(t.Context(), m); r.Power != want || end.Get() != want || b.starts != starts {
					t.Fatalf("%s: the machine is %s after %d starts, and reads %s (%s); want %s after %d", when, end.Get(), b.starts, r.Power, r.Raw, want, starts)
				}
			}
			for range 2 { // nodefence may repeat a power-off.
				if err := end.Driver.PowerOff(t.Context(), m); err != nil {
					t.Fatal(err)
				}
				expect("after the power-off", fencing.Off, 0)
			}
			if c.whileOff != nil {
				b.host.patch(c.whileOff)
			}
			if c.powerOn {
				err := end.Driver.PowerOn(t.Context(), m)
				if refused := c.whileOff != nil; (err != nil) != refused {
					t.Errorf("power-on: got error %v, want one: %t", err, refused)
				}
			}
			if c.last != nil {
				expect("before the last change", fencing.Off, 0)
				b.host.patch(c.last)
			}
			expect("at the end", fencing.On, 1)
		})
	}
}

// TestWithoutCredentials checks that a driver without credentials uses KUBECONFIG, as kubectl does.
func TestWithoutCredentials(t *testing.T) {
	spec := providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90005", Serial: "AMBIENT-1"}
	_, end := newHost(t, spec)
	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte(end.Driver.(kubeconfigDriver).f.kubeconfig("cAnArY-rd")), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", file)
	if r := end.Driver.(kubeconfigDriver).Driver.Read(t.Context(), end.Machine); r.Power != fencing.On {
		t.Errorf("got %s (%s), want On", r.Power, r.Failure.Message)
	}
}

func credentials(token string) providers.Credentials {
	return providers.Credentials{Username: users[token], Password: token}
}

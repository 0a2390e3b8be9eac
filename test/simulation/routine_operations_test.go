package simulation

import (
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// resourceName names something that only one operation uses at a time.
type resourceName string

const (
	// failureBudget is taken by an operation that stops a node without draining it. Two of those in a zone are a storm.
	failureBudget resourceName = "failure budget"
	apiRestarts   resourceName = "API server restarts"
	deployment    resourceName = "nodefence's Deployment"
	// credentials is taken during a password rotation, and by an operation that only a reading distinguishes from a split brain.
	credentials resourceName = "credentials"
	// apiOutage is taken while no operation can make progress.
	apiOutage resourceName = "API server outage"
)

// operation is one kind of routine work.
type operation struct {
	name   string
	onNode bool
	takes  resourceName
	plan   func(*sequence)
}

var operations = []operation{
	// kubereboot/kured, cmd/kured/main.go, rebootAsRequired: cordon, drain, and reboot without a delay.
	{"kured reboot", true, "", func(q *sequence) {
		q.drain(q.cordon, q.coin())
		q.shutDown(q.coin())
		q.reboot(q.slot.reportsResets)
	}},
	// siderolabs/talos, Sequencer.Upgrade: cordon and drain, stop all pods and the kubelet, install, and kexec, which no
	// BMC notices.
	{"Talos upgrade", true, "", func(q *sequence) {
		q.drain(q.cordon, q.coin())
		q.shutDown(true)
		q.reboot(false)
	}},
	// openshift/machine-config-operator, pkg/daemon/drain.go: cordon and drain. The update is applied before the reboot.
	{"OpenShift upgrade", true, "", func(q *sequence) {
		q.drain(q.cordon, true)
		q.length += q.seconds(10, 90)
		q.shutDown(false)
		q.reboot(q.slot.reportsResets)
	}},
	// kubernetes-sigs/karpenter, pkg/controllers/node/termination: taint, drain, wait for the attachments, terminate the
	// instance, and remove the Node's finalizer once a poll every 5 s finds the instance gone.
	{"Karpenter scale-down", true, "", func(q *sequence) {
		q.drain(func() { q.taintNode(q.name, "karpenter.sh/disrupted") }, true)
		q.shutDown(q.coin())
		q.terminateInstance()
		q.deleteNode(q.seconds(0, 5))
	}},
	// kubernetes/autoscaler, Actuator.StartDeletion: taint, drain, and delete the instance. The cloud's node lifecycle
	// controller deletes the Node once it is NotReady.
	{"cluster-autoscaler scale-down", true, "", func(q *sequence) {
		q.drain(func() { q.taintNode(q.name, "ToBeDeletedByClusterAutoscaler") }, q.coin())
		q.shutDown(false)
		q.terminateInstance()
		q.deleteNode(q.seconds(40, 60))
	}},
	{"spot termination with a graceful shutdown", true, "", func(q *sequence) {
		q.drain(q.announceShutdown, q.coin())
		q.shutDown(false)
		q.terminateInstance()
		q.deleteNode(q.seconds(0, 30))
	}},
	{"spot termination without a drain", true, failureBudget, func(q *sequence) {
		q.beginOutage()
		q.shutDown(false)
		q.terminateInstance()
		q.deleteNode(q.seconds(40, 60))
	}},
	{"replacement that deletes the Node first", true, "", func(q *sequence) {
		q.drain(q.cordon, true)
		q.shutDown(false)
		q.deleteNode(q.seconds(1, 120))
		q.after(0, func() { q.crash(q.name) })
	}},
	{"stop, resize and start", true, "", func(q *sequence) {
		q.drain(q.cordon, q.coin())
		q.shutDown(q.coin())
		q.after(0, func() { q.setPower(fencing.PoweringOff) })
		q.after(q.seconds(5, 60), func() { q.crash(q.name) })
		q.after(q.seconds(15, 180), func() { q.setPower(fencing.PoweringOn) })
		q.after(q.seconds(2, 15), func() {
			q.machine(q.name).set(func(m *machine) { m.power, m.resetAt = fencing.On, time.Now() })
		})
		q.rejoin(q.seconds(20, 60))
	}},
	{"kubelet restart", true, failureBudget, func(q *sequence) {
		q.shutDown(false)
		q.after(q.seconds(2, 30), func() { q.kubelets[q.name].running, q.kubelets[q.name].notReady = true, true })
		q.after(q.seconds(1, 15), func() { q.kubelets[q.name].notReady = false })
		q.length += leasePeriod
	}},
	// Some BMCs report the running machine as off for a moment after they restart.
	{"BMC firmware update", true, "", func(q *sequence) {
		q.after(0, func() { q.setReachable(q.name, false) })
		q.after(q.seconds(60, 300), func() { q.reportFalseOff(q.seconds(1, 20), q.name) })
		q.length += 90 * time.Second
	}},
	{"password rotation", false, credentials, func(q *sequence) {
		set := func(to string) { q.changeSecret(func(s *corev1.Secret) { s.Data["password"] = []byte(to) }) }
		q.after(0, func() { set("not yet set in the BMCs") })
		q.after(q.seconds(5, 90), func() { set(password) })
		q.rotatedAt = time.Now().Add(q.length + 2*time.Minute) // The pause after rejected logins.
		q.rotations = append(q.rotations, period{from: time.Now(), to: q.rotatedAt})
	}},
	{"API server restart", false, apiRestarts, (*sequence).restartAPIServer},
	{"nodefence upgrade", false, deployment, func(q *sequence) {
		for _, old := range q.replicas() {
			q.after(q.seconds(1, 20), old.cancel)
		}
	}},
	{"leader change", false, deployment, func(q *sequence) {
		for _, p := range q.replicas() {
			if p.name == q.holder() {
				q.after(0, p.kill)
			}
		}
	}},
}

// sequence schedules the steps of one operation.
type sequence struct {
	*routine
	slot *slot
	// name is the node's name.
	name string
	// length is the time from now to the last step so far.
	length time.Duration
	// outage is set if a workload has to wait, because its pod or volume is still on the node when the kubelet stops.
	outage bool
	back   bool
}

func (q *sequence) after(d time.Duration, do func()) {
	q.length += d
	q.scheduleIn(q.length, do)
}

func (q *sequence) coin() bool { return q.random.IntN(2) == 0 }

func (q *sequence) cordon() { q.world.cordon(q.name, true) }

func (q *sequence) setPower(to fencing.PowerState) {
	q.machine(q.name).set(func(m *machine) { m.power = to })
}

// beginOutage keeps the operation apart from a password rotation. Without readings, its alerts would be justified.
func (q *sequence) beginOutage() {
	q.outage = true
	q.length += max(0, time.Until(q.rotatedAt))
	q.busyUntil[credentials] = latest(q.busyUntil[credentials], time.Now().Add(q.length+5*time.Minute))
}

// drain marks the node and evicts its pod. Unless the volume detaches in time, it stays attached until the kubelet is back
// or Kubernetes force-detaches it.
func (q *sequence) drain(mark func(), detaches bool) {
	if !detaches {
		q.beginOutage()
	}
	q.after(0, mark)
	q.after(time.Second, func() { q.changePod(q.slot.pod, func(p *corev1.Pod) { p.DeletionTimestamp = new(metav1.Now()) }) })
	q.after(q.seconds(1, 30), func() { q.finishPod(q.slot.pod) })
	detach := func() {
		if !q.back {
			q.deleteAttachments(q.name)
		}
	}
	if detaches {
		q.after(q.seconds(1, 10), detach)
	} else {
		q.scheduleIn(q.length+6*time.Minute, detach)
	}
}

func (q *sequence) announceShutdown() {
	q.kubelets[q.name].notReady = true
	q.postShutdownCondition(q.name)
}

// shutDown stops the kubelet.
func (q *sequence) shutDown(graceful bool) {
	if graceful {
		q.after(0, q.announceShutdown)
	}
	q.after(q.seconds(1, 5), func() { q.hang(q.name) })
}

// reboot restarts the machine. A restart that is not visible looks like a hang.
func (q *sequence) reboot(visible bool) {
	takes := q.seconds(30, 450)
	if visible {
		q.after(q.seconds(1, 20), func() { q.machine(q.name).set(func(m *machine) { m.resetAt = time.Now() }) })
	}
	q.rejoin(takes)
}

// rejoin starts the kubelet in a new boot. The node is NotReady until its network plugin runs, and gets its pod again
// once nodefence has had the time to remove a taint.
func (q *sequence) rejoin(after time.Duration) {
	k := q.kubelets[q.name]
	q.after(after, func() {
		k.notReady, q.back = true, true
		q.boot(q.name)
		q.deleteAttachments(q.name)
	})
	q.after(q.seconds(1, 45), func() { k.notReady = false })
	q.after(q.seconds(10, 20), func() { q.world.cordon(q.name, false) })
	if q.outage {
		q.length += 2 * time.Minute
	}
	q.after(0, func() { q.schedule(q.slot) })
}

// terminateInstance ends with an instance that either reads Off or cannot be found.
func (q *sequence) terminateInstance() {
	vanishes := q.coin()
	q.after(0, func() { q.setPower(fencing.PoweringOff) })
	q.after(q.seconds(10, 90), func() {
		q.crash(q.name)
		if vanishes {
			q.machine(q.name).set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.NotFound, Message: "no such instance"} })
		}
	})
}

// deleteNode deletes the Node, collects its garbage, and adds another node in its place.
func (q *sequence) deleteNode(after time.Duration) {
	q.after(after, func() {
		q.remove(nodesResource, "", q.name)
		_ = q.api.remove(v1alpha1.FencingMachines, "", q.name) // It may not exist yet.
	})
	q.after(q.seconds(40, 60), func() {
		q.removeAllPods(q.name)
		q.deleteAttachments(q.name)
		q.addNodes(len(q.nodes) + 1)
		q.slot.node = q.nodes[len(q.nodes)-1]
		q.setUpNode(q.slot)
	})
	q.length += leasePeriod
}

// restartAPIServer restarts the only API server. Heartbeats and all other operations wait for it.
func (q *sequence) restartAPIServer() {
	takes := q.seconds(3, 40)
	back := time.Now().Add(takes)
	q.busyUntil[apiOutage] = back.Add(leasePeriod)
	for i := range q.due {
		q.due[i].at = q.due[i].at.Add(takes + leasePeriod)
	}
	for _, node := range q.nodes {
		if k := q.kubelets[node]; k.running {
			k.renewed = back.Add(q.seconds(0, 7) - leasePeriod) // A kubelet retries at least every 7 s.
		}
	}
	q.intercept(func(c call) error {
		if c.resource != "machine" && time.Now().Before(back) {
			return syscall.ECONNREFUSED
		}
		return nil
	})
	for _, p := range q.replicas() {
		q.api.breakWatches(p.name, false)
	}
	q.nodeControllerDown = true
	q.after(takes, func() { q.nodeControllerDown = false })
	q.length += 8 * time.Minute // No other operation is delayed twice.
}

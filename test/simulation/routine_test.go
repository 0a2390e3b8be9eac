package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

var operationCount = flag.Int("operations", 0, "number of operations that TestRoutineOperations runs; 0 for the default")

const operationsPerSeed = 25

// TestRoutineOperations runs overlapping upgrades, scale-downs and other maintenance. It allows no critical alert, storm,
// power-off or distrusted case, and no warning may stay open.
// To repeat one seed, use -run 'TestRoutineOperations/seed_7$'.
func TestRoutineOperations(t *testing.T) { runRoutines(t, func(*testing.T, *scraper) {}) }

// runRoutines checks each seed's cases and notifications, and passes its metrics to checkMetrics.
func runRoutines(t *testing.T, checkMetrics func(*testing.T, *scraper)) {
	count := cmp.Or(*operationCount, sampleSize(25, 100, 1000))
	for seed := 0; seed*operationsPerSeed < count; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			var r *routine
			defer func() {
				if t.Failed() && r != nil {
					t.Log(strings.Join(r.log, "\n"))
				}
			}()
			scraped := newScraper(t)
			inWorld(t, func(w *world) {
				r = newRoutine(w, seed, scraped)
				r.operate()
				r.checkResults()
			})
			checkMetrics(t, scraped)
		})
	}
}

// routine is a cluster under maintenance.
type routine struct {
	*world
	random *rand.Rand
	slots  []*slot
	// busyUntil is when each resource becomes free.
	busyUntil map[resourceName]time.Time
	// rotatedAt is when readings work again after the last password rotation.
	rotatedAt time.Time
	// mayWarn holds the periods in which a node's workloads really were down.
	mayWarn []period
	// rotations holds the periods in which the BMCs rejected the password.
	rotations []period
	log       []string
}

type period struct {
	node     string
	from, to time.Time
}

func (p period) contains(t time.Time) bool { return t.After(p.from) && t.Before(p.to) }

// slot is a place in the cluster for one node and its StatefulSet pod. A replaced node's successor takes it over.
type slot struct {
	node, pod, zone string
	// reportsResets is set if the BMC reports when the machine was last reset, as Redfish does and IPMI does not.
	reportsResets, busy bool
}

// newRoutine starts two replicas. Every four seeds cover both modes with both the defaults and the settings of init.
func newRoutine(w *world, seed int, scraped *scraper) *routine {
	r := &routine{world: w, random: rand.New(rand.NewPCG(uint64(seed), 1)), busyUntil: map[resourceName]time.Time{}}
	mode := []string{"Confirm", "Fence"}[seed%2]
	settings := []string{"defaults", "init"}[seed/2%2]
	nodes := []int{9, 6, 3, 12, 50}[seed%5]
	r.log = []string{fmt.Sprintf("%d nodes, mode %s, settings: %s", nodes, mode, settings)}
	w.config, w.receiver, w.discardCalls = shippedSettings(mode)[settings]+channels, newReceiver(), true
	w.addNodes(nodes)
	for i, node := range w.nodes {
		s := &slot{node: node, pod: fmt.Sprint("db-", i), zone: fmt.Sprint("zone-", i/3), reportsResets: r.random.IntN(3) > 0}
		r.slots = append(r.slots, s)
		r.setUpNode(s)
	}
	w.everySecond = func() {
		w.deliverWatches()
		for len(r.replicas()) < 2 {
			w.start()
		}
		scraped.scrape(w, r.replicas())
	}
	w.run(time.Minute)
	return r
}

func (r *routine) replicas() []*process {
	return slices.DeleteFunc(slices.Clone(r.processes), func(p *process) bool { return p.ended() || p.isDead() })
}

// setUpNode sets up a new node's zone, BMC and pods.
func (r *routine) setUpNode(s *slot) {
	r.label(s.node, corev1.LabelTopologyZone, s.zone)
	r.machine(s.node).set(func(m *machine) { m.reportsReset, m.resetAt = s.reportsResets, time.Now().Add(-time.Hour) })
	r.kubelets[s.node].renewed = time.Now().Add(-r.seconds(0, 9))
	r.bindVolume(s.node)
	r.finishPod("db-" + s.node)
	r.removeAllPods(s.node)
	r.ownedPod(s.node, "logs-"+s.node, "DaemonSet", "logs", nil)
	r.schedule(s)
}

// finishPod deletes a pod as its kubelet does. After a forced deletion, the node's next drain would not count as complete.
func (r *routine) finishPod(name string) {
	r.changePod(name, func(p *corev1.Pod) {
		p.Status.Phase = corev1.PodSucceeded
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}}}
	})
	r.remove(podsResource, "default", name)
}

func (r *routine) removeAllPods(node string) {
	for _, pod := range r.pods(node) {
		r.remove(podsResource, pod.Namespace, pod.Name)
	}
}

// schedule runs the slot's pod on its node, with its volume attached.
func (r *routine) schedule(s *slot) {
	r.deleteAttachments(s.node)
	r.addWorkload(s.node)
	r.finishPod("db-" + s.node)
	r.readyPod(s.node, s.pod, "StatefulSet", "db", nil)
	r.changePod(s.pod, func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + s.node}}}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	})
}

// seconds returns a random whole number of seconds in the range.
func (r *routine) seconds(from, to int) time.Duration {
	return time.Duration(from+r.random.IntN(to-from+1)) * time.Second
}

// operate starts every kind of operation in random order, and waits for the last to end. Up to half of the nodes are under
// maintenance at a time. They are taken in order, so that whole zones are down together.
func (r *routine) operate() {
	var waiting []operation
	for len(waiting) < operationsPerSeed {
		for _, i := range r.random.Perm(len(operations)) {
			waiting = append(waiting, operations[i])
		}
	}
	waiting = waiting[:operationsPerSeed]
	for next := 0; len(waiting) > 0; r.run(r.seconds(1, 40)) {
		s := r.slots[next%len(r.slots)]
		busy := slices.DeleteFunc(slices.Clone(r.slots), func(s *slot) bool { return !s.busy })
		room := !s.busy && len(busy) < len(r.slots)/2
		i := slices.IndexFunc(waiting, func(o operation) bool { return (room || !o.onNode) && r.free(o.takes) })
		if i < 0 || !r.free(apiOutage) {
			continue
		}
		if waiting[i].onNode {
			next++
		} else {
			s = &slot{}
		}
		r.begin(waiting[i], s)
		waiting = slices.Delete(waiting, i, i+1)
	}
	r.await(time.Hour, "finished", func() bool { return len(r.due) == 0 })
}

func (r *routine) free(name resourceName) bool { return !time.Now().Before(r.busyUntil[name]) }

func (r *routine) begin(o operation, s *slot) {
	q := &sequence{routine: r, slot: s, name: s.node}
	s.busy = true
	o.plan(q)
	q.after(0, func() { s.busy = false })
	end := time.Now().Add(q.length + time.Minute) // An API server restart may delay it.
	if o.takes != "" {
		r.busyUntil[o.takes] = end
	}
	if q.outage {
		r.mayWarn = append(r.mayWarn, period{q.name, time.Now(), end})
	}
	r.log = append(r.log, fmt.Sprintf("%s %s %q, for %s (workloads down: %t, resets reported: %t)", time.Now().Format(time.TimeOnly), o.name, q.name, q.length, q.outage, s.reportsResets))
}

// checkResults lets the cluster settle, and checks everything that nodefence did and sent.
func (r *routine) checkResults() {
	r.run(6 * time.Minute) // The warning about stuck workloads takes 5 minutes.
	if !r.until(20*time.Minute, func() bool { return len(r.openAlerts()) == 0 }) {
		r.t.Errorf("got open alerts, want none: %s", r.openAlerts())
	}
	r.run(time.Minute)
	r.expectNotPoweredOff(r.nodes...)
	for _, fc := range r.cases() {
		if fc.Status.State != fencing.Closed.String() {
			r.t.Errorf("got a case in state %q, want Closed: %s", fc.Status.State, r.describeNode(fc.Spec.NodeName))
		}
	}
	r.receiver.mu.Lock()
	notices := slices.Clone(r.receiver.notices)
	r.receiver.mu.Unlock()
	reported := map[string]bool{}
	for _, n := range notices {
		if key := n.Node + string(n.Entry.Reason); r.falsePage(&n) && !reported[key] {
			reported[key] = true
			r.t.Errorf("%s: got %s %s about %q, want no page: %s", n.Entry.At.Format(time.TimeOnly), n.Entry.Severity, n.Entry.Reason, n.Node, n.Entry.Message)
		}
	}
}

// falsePage reports whether nothing justifies the notice. A warning is justified while a BMC rejects the password, or while
// a workload waits for its node.
func (r *routine) falsePage(n *message.Notice) bool {
	switch {
	case n.Entry.Severity == fencing.Critical, n.Kind == message.Storm && !n.Over, n.Case.State == fencing.Distrusted:
		return true
	case n.Entry.Severity == fencing.Info, n.Namespace != "", n.Kind == message.Machine && n.Over:
		return false
	case n.Kind == message.Machine:
		return n.Entry.Reason != fencing.ReasonRefused || !slices.ContainsFunc(r.rotations, func(p period) bool { return p.contains(n.Entry.At) })
	}
	return !slices.ContainsFunc(r.mayWarn, func(p period) bool { return p.node == n.Node && p.contains(n.Entry.At) })
}

// openAlerts returns the problems whose end has not been notified, and the alerts that Alertmanager still has.
func (r *routine) openAlerts() (open []string) {
	r.receiver.mu.Lock()
	defer r.receiver.mu.Unlock()
	machines := map[string]bool{}
	for i := range r.receiver.notices {
		if n := &r.receiver.notices[i]; n.Kind == message.Machine {
			machines[n.Node] = !n.Over
		}
	}
	for node, warned := range machines {
		if warned && r.node(node) != nil { // The notifier itself resolves those of deleted Nodes.
			open = append(open, "machine of "+node)
		}
	}
	for labels, ends := range r.receiver.endsAt {
		if ends.After(time.Now()) {
			open = append(open, labels)
		}
	}
	return open
}

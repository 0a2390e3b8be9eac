//go:build integration

package watchdog

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
)

func TestMachines(t *testing.T) {
	r := withMachines(t, [6]timer{exact, exact, legacy, slow, exact, ignored})
	controller := r.startController()
	r.testWatchdogs()
	r.ownedByNodes()
	r.rackWithoutPower(r.machines[:2])
	r.rackCutOff(r.machines[2:4])
	r.wantNoResets("The kubernetes Service is unreachable from every node", r.serviceBroken)
	r.onlyPeersReachable(r.machines[4])
	r.wantNoResets("One agent is upgraded, and another is killed and restarted", func() {
		upgraded, killed := r.machines[2], r.machines[4]
		upgraded.command("terminate")
		killed.command("kill")
		killed.command("start")
		time.Sleep(25 * time.Second)
		upgraded.command("start")
	})
	r.wantNoResets("The API server is unavailable for 2 minutes", func() {
		r.Cluster.StopAPIServer()
		time.Sleep(2 * time.Minute)
		must(t, r.Cluster.StartAPIServer(t.Context()))
		controller.Kill() // it has lost leadership, and a kubelet would restart it
		r.startController()
		time.Sleep(30 * time.Second)
	})
	r.machines[0].checkFootprint()
}

func (m *machine) node() *corev1.Node {
	n, err := m.Cluster.Admin.CoreV1().Nodes().Get(m.t.Context(), m.name, metav1.GetOptions{})
	must(m.t, err)
	return n
}

func (m *machine) tainted() bool {
	return slices.ContainsFunc(m.node().Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService })
}

// awaitHealthy waits until all nodes are Ready and untainted, and all agents are each other's peers and are armed if
// they can be.
func (r *room) awaitHealthy() {
	r.t.Helper()
	for _, m := range r.machines {
		r.await(m.name+" is healthy", func() bool {
			s, n := m.statement(), m.node()
			boot, _ := m.state()
			return s.BootID == boot && len(s.Peers) == len(r.machines)-1 && s.Armed == (s.Test.ResetWithin > 0) && controlplane.Ready(n) == corev1.ConditionTrue && len(n.Spec.Taints) == 0
		})
	}
}

func (m *machine) place(app string) {
	must(m.t, m.Cluster.CreateStatefulSet(m.t.Context(), "default", app, m.name))
	on, err := m.Cluster.WaitRunning(m.t.Context(), "default", app+"-0", "")
	if err != nil || on != m.name {
		m.t.Fatalf("%s runs on %q, not on %s: %v", app, on, m.name, err)
	}
}

func (r *room) testWatchdogs() {
	r.Timeline.Title("Test each watchdog", "One watchdog takes twice its reported timeout to reset the machine, and another never resets it.")
	r.awaitHealthy()
	r.want(2, "never tested", "nodefence check lab.yaml")
	var tests sync.WaitGroup
	tests.Go(func() { r.want(2, "did not reset the machine", "nodefence watchdog test c-2") })
	for _, m := range r.machines[1:5] {
		tests.Go(func() { r.want(0, "is covered", "nodefence watchdog test "+m.name) })
		time.Sleep(20 * time.Second) // a booting machine would distort another's measurement
	}
	tests.Wait()
	r.machines[0].place("first")
	r.want(2, "default/first-0", "nodefence watchdog test a-1")
	r.want(0, "is covered", "nodefence watchdog test a-1 --drain")
	if s := r.machines[3].statement(); s.Test.ResetWithin < 19 {
		r.t.Errorf("the slow timer was measured at %v s, want at least 19 s", s.Test.ResetWithin)
	}
	r.want(0, "c-2 no", "nodefence watchdog status")
	r.want(2, "the machine is virtual", "nodefence check sample.yaml")
	r.want(0, "covered, with a bound of", "kubectl get fencingmachines -o wide")
	r.want(0, "proved to have stopped", "nodefence rehearse a-1 --config lab.yaml")
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *room) ownedByNodes() {
	for _, m := range r.machines {
		r.want(0, string(m.node().UID), "kubectl get lease -n nodefence-watchdog -o jsonpath={.metadata.ownerReferences} "+m.name)
	}
}

// failOver places a StatefulSet on each machine, fails the machines, and waits until the pods run elsewhere.
func (r *room) failOver(rack []*machine, fail func(*machine)) {
	r.awaitHealthy()
	for _, m := range rack {
		m.place("db-" + m.name)
	}
	r.Timeline.Zero()
	since := time.Now()
	var all sync.WaitGroup
	for _, m := range rack {
		all.Go(func() {
			boot, _ := m.state()
			fail(m)
			r.await(m.name+" is tainted", m.tainted)
			took := time.Since(since)
			_, err := r.Cluster.WaitRunning(r.t.Context(), "default", "db-"+m.name+"-0", m.name)
			must(r.t, err)
			m.mu.Lock()
			defer m.mu.Unlock()
			ran := m.ran[boot].Sub(since)
			r.Timeline.Add("scenario", "%s: the machine kept running for %.1f s, the node was tainted after %.1f s, and the workload failed over after %.1f s", m.name, ran.Seconds(), took.Seconds(), time.Since(since).Seconds())
			if ran >= took-time.Second {
				r.t.Errorf("a process on %s has outlived the taint", m.name)
			}
		})
	}
	all.Wait()
}

func (r *room) rackWithoutPower(rack []*machine) {
	r.Timeline.Title("A rack loses power", "The machines have no BMCs. Their workloads fail over without manual confirmation.")
	r.failOver(rack, func(m *machine) { m.powerOff() })
	r.want(0, "the watchdog had reset the machine", "nodefence explain "+rack[0].name)
	for _, m := range rack {
		m.powerOn()
	}
}

func (r *room) rackCutOff(rack []*machine) {
	r.Timeline.Title("A rack is cut off", "The rack's machines can reach only each other. Their watchdogs reset them before nodefence taints the nodes.")
	r.failOver(rack, func(m *machine) { m.cut(true) })
	for _, m := range rack {
		m.cut(false)
	}
}

// serviceBroken checks that all agents keep renewing through the API server's own address.
func (r *room) serviceBroken() {
	before := map[*machine]uint64{}
	for _, m := range r.machines {
		m.service.Cut(true)
		before[m] = m.statement().Sequence
	}
	for _, m := range r.machines {
		r.await(m.name+" renews without the Service", func() bool { return m.statement().Sequence >= before[m]+4 })
	}
	for _, m := range r.machines {
		m.service.Cut(false)
	}
}

// onlyPeersReachable succeeds only if the peers can read the kubelet's Lease: until then they excuse the machine.
func (r *room) onlyPeersReachable(m *machine) {
	r.Timeline.Title("One machine loses the API server, but not its peers", "The peers keep the machine from being reset until its kubelet's Lease expires.")
	r.failOver([]*machine{m}, func(m *machine) { m.cutFromAPIServer(true) })
	m.cutFromAPIServer(false)
}

func (r *room) wantNoResets(title string, do func()) {
	r.awaitHealthy()
	r.Timeline.Title(title, "No machine is reset.")
	resets := func() (all []int) {
		for _, m := range r.machines {
			_, n := m.state()
			all = append(all, n)
		}
		return all
	}
	before := resets()
	do()
	r.awaitHealthy()
	if after := resets(); !slices.Equal(before, after) {
		r.t.Errorf("got the reset counts %v, want them unchanged at %v", after, before)
	}
}

func (m *machine) checkFootprint() {
	m.command("measure")
	var peak, unlocked, ordinary int
	m.await("the agent is measured", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		_, err := fmt.Sscan(m.measured, &peak, &unlocked, &ordinary)
		return err == nil
	})
	m.t.Logf("the agent had %d kB at most; %d kB are not locked, %d threads lack real-time priority", peak, unlocked, ordinary)
	if peak<<10 > 20e6 || unlocked > 64 || ordinary > 0 {
		m.t.Error("want under 20 MB, all locked but the kernel's own pages, all threads real-time")
	}
}

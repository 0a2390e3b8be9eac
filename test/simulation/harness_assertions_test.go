package simulation

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// metric returns the sum of a metric over the series that match the labels, which are name and value pairs. For a
// histogram, it returns the number of observations.
func (p *process) metric(name string, labels ...string) float64 {
	p.w.t.Helper()
	families, err := p.registry.Gather()
	if err != nil {
		p.w.t.Fatal(err)
	}
	sum := 0.0
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			has := map[string]string{}
			for _, l := range m.GetLabel() {
				has[l.GetName()] = l.GetValue()
			}
			matches := true
			for pair := range slices.Chunk(labels, 2) {
				matches = matches && has[pair[0]] == pair[1]
			}
			if matches {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
			}
		}
	}
	return sum
}

// observationsWithin returns the number of a histogram's observations up to bound, and their total number. The bound
// must be that of a bucket.
func (p *process) observationsWithin(name string, bound float64) (some, all uint64) {
	p.w.t.Helper()
	families, err := p.registry.Gather()
	if err != nil {
		p.w.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() != name {
				continue
			}
			all += m.GetHistogram().GetSampleCount()
			for _, b := range m.GetHistogram().GetBucket() {
				if b.GetUpperBound() == bound {
					some += b.GetCumulativeCount()
				}
			}
		}
	}
	return some, all
}

// logged counts the lines of all processes' logs that contain the text, in the
// message or in a field.
func (w *world) logged(text string) int {
	n := 0
	for _, p := range w.processes {
		for _, e := range p.logs.All() {
			if strings.Contains(e.Message, text) || strings.Contains(fmt.Sprint(e.ContextMap()), text) {
				n++
			}
		}
	}
	return n
}

// goroutines returns the stacks of the caller's bubble that name one of the parts.
func goroutines(parts ...string) string {
	buf := make([]byte, 8<<20)
	stacks := strings.Split(string(buf[:runtime.Stack(buf, true)]), "\n\n")
	_, bubble, _ := strings.Cut(strings.Split(stacks[0], "\n")[0], "synctest bubble ")
	var left []string
	for _, s := range stacks[1:] {
		head, _, _ := strings.Cut(s, "\n")
		if _, in, _ := strings.Cut(head, "synctest bubble "); in != bubble {
			continue // It belongs to a parallel test.
		}
		if slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(s, p) }) {
			left = append(left, s)
		}
	}
	return strings.Join(left, "\n\n")
}

func (w *world) expectNoCriticalAlert() {
	w.t.Helper()
	if active, ended := w.receiver.alerts("severity:critical"); active+ended > 0 {
		w.t.Errorf("got %d open and %d ended critical alerts, want none\n%s", active, ended, w.describe())
	}
}

func (w *world) expectNotPoweredOff(nodes ...string) {
	w.t.Helper()
	off := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return w.machine(n).timesPoweredOff() == 0 })
	if len(off) > 0 {
		w.t.Errorf("got power-offs of %v, want none\n%s", off, w.describeNode(off[0]))
	}
}

// expectNoStormFor lets d pass, and fails if the critical rule NodefenceStorm would fire.
func (w *world) expectNoStormFor(p *process, d time.Duration) {
	w.t.Helper()
	seconds := 0
	w.until(d, func() bool { seconds += int(p.metric("nodefence_storm")); return false })
	if seconds > 0 {
		w.t.Errorf("nodefence_storm was 1 for %d s, want no storm: %s", seconds, w.stormEvents("Storm")[0].message)
	}
}

// The bounds on the failover time. A machine that fails alone or has a healthy neighbour is proved off after 41 s.
// The loss of a whole failure domain needs a longer proof.
const (
	singleFailoverBound = 75 * time.Second
	domainFailoverBound = 3 * time.Minute
	zoneLabel           = "topology.kubernetes.io/zone"
	rackLabel           = "example.com/rack"
	rackBudget          = "budget: {perDomain: {label: example.com/rack}}\n"
)

// losses records when each machine lost power, and when its node was tainted.
type losses struct {
	w                 *world
	lostAt, taintedAt map[string]time.Time
}

// followLosses starts recording the time of each taint. It replaces w.everySecond.
func (w *world) followLosses() *losses {
	l := &losses{w: w, lostAt: map[string]time.Time{}, taintedAt: map[string]time.Time{}}
	w.everySecond = func() {
		for node := range l.lostAt {
			if l.taintedAt[node].IsZero() && w.tainted(node) {
				l.taintedAt[node] = time.Now()
			}
		}
	}
	return l
}

// cutPower cuts the power of the machines, one after another.
func (l *losses) cutPower(apart time.Duration, nodes ...string) {
	for i, node := range nodes {
		if i > 0 && apart > 0 {
			l.w.run(apart)
		}
		l.w.crash(node)
		l.lostAt[node] = time.Now()
	}
}

// check fails the test unless every node is tainted within bound of its power loss.
func (l *losses) check(bound time.Duration) {
	l.w.t.Helper()
	l.w.until(bound, func() bool { return len(l.taintedAt) == len(l.lostAt) })
	late, slowest := 0, ""
	var longest time.Duration
	for node, at := range l.lostAt {
		took := bound + time.Second
		if !l.taintedAt[node].IsZero() {
			took = l.taintedAt[node].Sub(at)
		}
		if took > bound {
			late++
		}
		if took > longest {
			longest, slowest = took, node
		}
	}
	if late > 0 {
		l.w.t.Errorf("got %d of %d nodes not tainted within %s of their power loss, want none; %s is held for %q\n%s",
			late, len(l.lostAt), bound, slowest, l.w.heldFor(slowest), l.w.describeNode(slowest))
	}
	l.w.t.Logf("%d tainted, the slowest after %s", len(l.taintedAt), longest)
}

// eventsOf lists the Events about an object with a reason.
func (w *world) eventsOf(kind, name, reason string) []event {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []event
	for _, e := range w.events {
		if e.kind == kind && e.name == name && e.reason == reason {
			out = append(out, e)
		}
	}
	return out
}

// tainted reports whether the node carries nodefence's taint.
func (w *world) tainted(node string) bool {
	n := w.node(node)
	return n != nil && hasTaint(n, kube.OutOfServiceTaint) && n.Annotations[kube.CaseAnnotation] != ""
}

// state returns the state of the node's newest case, or "".
func (w *world) state(node string) string {
	if fc := w.newestCase(node); fc != nil {
		return fc.Status.State
	}
	return ""
}

// heldFor returns the reason for which the node's newest case is held, or "".
func (w *world) heldFor(node string) string {
	if fc := w.newestCase(node); fc != nil && fc.Status.Hold != nil {
		return fc.Status.Hold.Why()
	}
	return ""
}

// workloadEvents returns the Events about workloads of a kind and name, the oldest first.
func (w *world) workloadEvents(kind, name string) (events []*corev1.Event) {
	items, _ := w.api.list(eventsResource, "default", "")
	for _, o := range items {
		if e, ok := o.(*corev1.Event); ok && e.InvolvedObject.Kind == kind && e.InvolvedObject.Name == name {
			events = append(events, e)
		}
	}
	return events
}

func (m *machine) state() fencing.PowerState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.power
}

// stormEvents returns the storm Events with the given reason.
func (w *world) stormEvents(reason fencing.Reason) []event {
	return w.eventsOf("Namespace", electionNamespace, string(reason))
}

// warningsOfNodes returns the warning Events on Nodes after the given time.
func (w *world) warningsOfNodes(since time.Time) (out []event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range w.events {
		if e.kind == "Node" && e.severity == corev1.EventTypeWarning && e.at.After(since) {
			out = append(out, e)
		}
	}
	return out
}

// holder returns the holder of the leader's Lease, or "".
func (w *world) holder() string {
	o, err := w.api.get(leasesResource, electionNamespace, w.election.Name)
	if err != nil {
		return ""
	}
	l, ok := o.(*coordinationv1.Lease)
	if !ok || l.Spec.HolderIdentity == nil {
		return ""
	}
	return *l.Spec.HolderIdentity
}

// recordedCalls returns all calls so far. The caller holds w.mu.
func (w *world) recordedCalls() []call {
	if w.discardCalls {
		w.t.Fatal("this assertion needs the recorded calls; clear w.discardCalls before starting a controller")
	}
	return w.calls
}

// callsOf returns the calls of one process, except for watches and the leader election.
func (w *world) callsOf(p *process) []call {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []call
	for _, c := range w.recordedCalls() {
		if c.process == p.name && !c.election() && c.verb != "watch" {
			out = append(out, c)
		}
	}
	return out
}

// operatorsWarned reports whether the cluster's operators were notified about a node, with at least this severity.
func (w *world) operatorsWarned(node string, minimum fencing.Severity) bool {
	w.receiver.mu.Lock()
	defer w.receiver.mu.Unlock()
	for _, n := range w.receiver.notices {
		if n.Node == node && n.Namespace == "" && n.Kind != message.Detail && !n.Quiet && !n.Over && n.Entry.Severity >= minimum {
			return true
		}
	}
	return false
}

// pages counts the Events on a node that say that its workloads may be running twice.
func (w *world) pages(node string) int {
	return len(w.eventsOf("Node", node, string(fencing.ReasonContradiction))) + len(w.eventsOf("Node", node, string(fencing.ReasonWordDoubted)))
}

// warningsSince counts the warning Events after the given time.
func (w *world) warningsSince(at time.Time) (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range w.events {
		if e.severity == "Warning" && e.at.After(at) {
			n++
		}
	}
	return n
}

// fenceable returns the status and reason of a machine's Fenceable condition, such as "True Ready".
func (w *world) fenceable(node string) string {
	if fm := w.fencingMachine(node); fm != nil && len(fm.Status.Conditions) == 1 {
		return string(fm.Status.Conditions[0].Status) + " " + fm.Status.Conditions[0].Reason
	}
	return ""
}

// machineWrites counts the writes of FencingMachines since the beginning, except those that only record a later check.
func (w *world) machineWrites() int { return w.machineWriteCounter()() }

// machineWriteCounter returns a function like machineWrites for polling, which examines each call only once.
func (w *world) machineWriteCounter() func() int {
	times := regexp.MustCompile(`(checkedAt|provedAt):[^ \]]+`)
	last := map[string]string{}
	var n, seen int
	return func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, c := range w.recordedCalls()[seen:] {
			seen++
			if u, ok := c.object.(*unstructured.Unstructured); ok && c.resource == "fencingmachines" {
				before, status := last[c.name], fmt.Sprint(u.Object["status"])
				if status == before || times.ReplaceAllString(status, "") != times.ReplaceAllString(before, "") {
					n++
				}
				last[c.name] = status
			}
		}
		return n
	}
}

func (w *world) holdMessage(node string) string {
	if fc := w.newestCase(node); fc != nil && fc.Status.Hold != nil {
		return fc.Status.Hold.Message
	}
	return ""
}

func (w *world) expectNoSplitBrain(node string) {
	w.t.Helper()
	if e := w.eventsOf("Node", node, splitBrain); len(e) > 0 {
		w.t.Errorf("got %d split-brain Events and the hold %q, want no such Event\n%s", len(e), w.heldFor(node), w.describe())
	}
}

func (w *world) awaitSplitBrain() {
	w.await(5*time.Second, "the split-brain hold", func() bool { return w.heldFor("node-1") == splitBrain })
}

// workload returns the outage of one workload from the node's newest case, or nil.
func (w *world) workload(node, name string) *v1alpha1.WorkloadOutage {
	fc := w.newestCase(node)
	if fc == nil {
		return nil
	}
	for i := range fc.Status.Workloads {
		if o := &fc.Status.Workloads[i]; o.Name == name {
			return o
		}
	}
	return nil
}

// workloadReasons returns the reasons of a StatefulSet's Events in chronological order. It fails the test if an Event
// reveals BMC details.
func (w *world) workloadReasons(name string) (reasons []string) {
	events := w.workloadEvents("StatefulSet", name)
	slices.SortFunc(events, func(a, b *corev1.Event) int { return a.FirstTimestamp.Compare(b.FirstTimestamp.Time) })
	for _, e := range events {
		reasons = append(reasons, e.Reason)
		if strings.Contains(e.Message, "192.0.2.") || strings.Contains(e.Message, "scripted") || e.InvolvedObject.Namespace != e.Namespace || e.Source.Component != "nodefence" {
			w.t.Errorf("got the Event %s: %s; want one from nodefence in the workload's namespace, without BMC details", e.Reason, e.Message)
		}
	}
	return reasons
}

func (w *world) expectWorkloadReasons(name string, want ...string) {
	w.t.Helper()
	if got := w.workloadReasons(name); !slices.Equal(got, want) {
		w.t.Errorf("%s: got the Events %v, want %v", name, got, want)
	}
}

// workloadMessage returns the message of a workload's Event with the given reason, or "".
func (w *world) workloadMessage(kind, name, reason string) string {
	for _, e := range w.workloadEvents(kind, name) {
		if e.Reason == reason {
			return e.Message
		}
	}
	return ""
}

func (w *world) expectWorkloadMessage(kind, name, reason, want string) {
	w.t.Helper()
	if got := w.workloadMessage(kind, name, reason); !strings.Contains(got, want) {
		w.t.Errorf("the Event %s of %s is %q, want %q in it", reason, name, got, want)
	}
}

// expectAlerts checks the number of active alerts whose labels contain label, and that none of them has expired.
func (w *world) expectAlerts(label string, want int) {
	w.t.Helper()
	if active, _ := w.receiver.alerts(label); active != want {
		w.t.Errorf("%d alerts with %s are active, want %d", active, label, want)
	}
	w.receiver.mu.Lock()
	defer w.receiver.mu.Unlock()
	for labels, ends := range w.receiver.endsAt {
		if strings.Contains(labels, label) && !w.receiver.ended[labels] && ends.Before(time.Now()) {
			w.t.Errorf("the alert %s expired at %s, want it renewed while it is active", labels, ends.Format(time.TimeOnly))
		}
	}
}

func (w *world) detachStatus(node string) v1alpha1.Detach {
	if fc := w.newestCase(node); fc != nil && fc.Status.Detach != nil {
		return *fc.Status.Detach
	}
	return v1alpha1.Detach{}
}

func (w *world) expectOpenWarnings(want int) {
	w.t.Helper()
	if got, _ := w.receiver.alerts("FencingHeld"); got != want {
		w.t.Errorf("got %d open alerts for held cases, want %d\n%s", got, want, w.describe())
	}
}

// checkTimeline checks the timeline and Events of a finished incident.
func (w *world) checkTimeline(node string) {
	fc := w.newestCase(node)
	var reasons []string
	for _, e := range fc.Status.Timeline {
		reasons = append(reasons, e.Reason)
	}
	at := -1
	for _, want := range []string{"CaseOpened", "NodeNotReady", "TaintIntended", "TaintApplied", "WorkloadsGone", "NodeReady", "UntaintIntended", "TaintGone", "NodeRecovered"} {
		next := slices.Index(reasons, want)
		if next <= at {
			w.t.Errorf("want %s after the previous step, got the timeline %v", want, reasons)
		}
		at = next
		if len(w.eventsOf("Node", node, want)) != 1 || len(w.eventsOf("FencingCase", fc.Name, want)) != 1 {
			w.t.Errorf("got no %s Event or several, want 1 on the Node and 1 on the case", want)
		}
	}
	if len(fc.Status.Witnesses) != 1 || len(fc.Status.Witnesses[0].Readings) < 3 {
		w.t.Errorf("got the reading histories %+v, want one with at least 3 readings", fc.Status.Witnesses)
	}
	if e := w.eventsOf("FencingCase", fc.Name, "TaintApplied"); e[0].uid != string(fc.UID) {
		w.t.Errorf("got an Event for the UID %q, want the case's UID %q", e[0].uid, fc.UID)
	}
	if w.taints != 1 || w.untaints != 1 {
		w.t.Errorf("got %d taints and %d removals, want 1 of each", w.taints, w.untaints)
	}
	if n := len(w.cases()); n != 1 {
		w.t.Errorf("got %d cases, want 1: %s", n, w.describe())
	}
}

func (w *world) expectCheckBeforeEachPatch(node string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	checked := false
	for _, c := range w.recordedCalls() {
		switch {
		case finalCheckOf(node)(c):
			checked = true
		case patchOf(node)(c):
			if !checked {
				w.t.Error("got a patch without a new final safety check, want one before each")
			}
			checked = false
		}
	}
}

func (w *world) checkIncident(maxPowerOffs int) {
	w.t.Helper()
	if err := w.clean("node-1"); err != nil {
		w.t.Error(err)
	}
	if w.taints != 1 || w.untaints != 1 {
		w.t.Errorf("got %d taints and %d removals, want 1 of each", w.taints, w.untaints)
	}
	n := w.machine("node-1").timesPoweredOff()
	if n > maxPowerOffs {
		w.t.Errorf("got %d power-offs, want at most %d", n, maxPowerOffs)
	}
	for _, fc := range w.cases() {
		if fc.Status.State != "Closed" || !strings.HasPrefix(fc.Name, "node-1-") {
			w.t.Errorf("got case %s in state %q, want Closed", fc.Name, fc.Status.State)
		}
	}
	if n := len(w.cases()); n != 1 {
		w.t.Errorf("got %d cases, want 1", n)
	}
}

// claimsOff matches a message that states, and does not just suppose, that a machine is off.
var claimsOff = regexp.MustCompile(`(^|[:;] )(the|its) machine (is|was) (proved |powered )?off\b|s machine is off`)

const splitBrain = string(fencing.ReasonSplitBrain)

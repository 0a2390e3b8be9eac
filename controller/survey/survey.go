// Package survey looks at the machines of healthy nodes all the time, so that one that could not be fenced is known before
// the night when it has to be (S14). It decides nothing, and no case waits for it.
package survey

import (
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/controller/people"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

const (
	// surveyAtOnce is how many machines a survey asks at once, apart from those that take long:
	// it has time, and must not be in the way of a case.
	maxConcurrent = 4
	// surveyAlertEvery is how often people are told of the same machine.
	surveyAlertEvery = 24 * time.Hour
	// surveyTick is how often it is looked for machines that are due. To ask them together costs less than to wake up for each.
	surveyTick = 5 * time.Second
	// surveyAside is when it is asked again whether a node is to be surveyed that is
	// not.
	disabledRecheckEvery = 5 * time.Minute
)

// Survey reads the machines of healthy nodes, gently and all the time, so that one
// that could not be fenced is known before it has to be (S14). It decides nothing
// and touches nothing; what it learns is told, and kept in FencingMachines.
type Survey struct {
	prober   *machines.Prober
	reporter *people.Reporter
	mu       sync.Mutex
	nodes    map[string]*surveyed
	// changed are the Nodes that have since the last look; nil before the first, which is at all of them.
	changed map[string]bool
}

// surveyed is what is known of one node's machine.
type surveyed struct {
	due      time.Time
	inFlight bool
	// again is set when it has to be asked once more, whatever comes of the question
	// under way.
	repeat   bool
	result   fencing.Readiness
	failures int // in a row
	alerted  time.Time
}

// findings are what one look at a node's machine has brought.
type findings struct {
	byProvider map[string]finding
	result     fencing.Readiness
}

// finding is what one provider has told.
type finding struct {
	reading fencing.Reading
	access  fencing.Access
	result  fencing.Readiness
	// heard is what is known with that of what the provider says.
	record memory.Statement
}

// New makes one that has asked nobody yet.
func New(c *machines.Prober, p *people.Reporter) *Survey {
	return &Survey{prober: c, reporter: p, nodes: map[string]*surveyed{}}
}

// Run asks until ctx ends, and waits for the answers.
func (s *Survey) Run(ctx context.Context) {
	defer s.prober.Metrics.Survey.Reset()
	gate := machines.NewGate(maxConcurrent, maxConcurrent)
	var running sync.WaitGroup
	defer running.Wait()
	tick := time.NewTicker(surveyTick)
	defer tick.Stop()
	for {
		for _, node := range s.dueNodes() {
			leave := gate.Enter(ctx, "") // waits: a large fleet is asked all the time
			running.Go(func() {
				status, store := s.check(ctx, node)
				leave() // the next machine need not wait for the API server
				if store {
					s.prober.Store.Note(ctx, node, status)
				}
			})
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Changed takes in that a Node has come, changed or gone.
func (s *Survey) Changed(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed != nil {
		s.changed[node] = true
	}
}

// dueNodes marks the nodes whose machine is to be asked now.
func (s *Survey) dueNodes() []*corev1.Node {
	now := s.prober.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enrol(now)
	var due []*corev1.Node
	for name, k := range s.nodes {
		if k.inFlight || k.due.After(now) {
			continue
		}
		if n := s.reporting(name); n != nil {
			k.inFlight = true
			due = append(due, n)
		}
	}
	slices.SortFunc(due, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	return due
}

// enrol takes in the nodes that have become well, and forgets those that are no longer. New ones are spread over the
// period, so that a new leader does not ask all at once.
func (s *Survey) enrol(now time.Time) {
	all := sync.OnceValue(s.prober.Kube.Nodes.GetStore().ListKeys)
	names := slices.Sorted(maps.Keys(s.changed))
	if s.changed == nil {
		names = all()
	}
	s.changed = map[string]bool{}
	for _, name := range names {
		n := s.reporting(name)
		k, enrolled := s.nodes[name]
		switch {
		case n != nil && !enrolled:
			s.nodes[name] = &surveyed{due: now.Add(spread(name, now, s.firstPeriod(n, len(all()))))}
		case n != nil && s.outdated(n):
			if due := now.Add(spread(name, now, s.firstPeriod(n, len(all())))); due.Before(k.due) {
				k.due = due
			}
			k.repeat = k.inFlight
		case n == nil && enrolled:
			delete(s.nodes, name)
			s.forget(name)
		}
	}
}

// reporting returns the Node if its kubelet posts its status, whether or not it is Ready. Any other node has a case.
func (s *Survey) reporting(name string) *corev1.Node {
	n, there := s.prober.Kube.Node(name)
	if !there || kube.ReadyStatus(n) != fencing.ReadyTrue && kube.ReadyStatus(n) != fencing.ReadyFalse {
		return nil
	}
	return n
}

// doubted reports whether one of the node's paths has reported its machine as off, and not as on since. Such a path may
// be unable to prove a failure, so it is read within machines.SurveyAgain, even if the periodic check is disabled.
func (s *Survey) doubted(node string) bool {
	n, there := s.prober.Kube.Node(node)
	return there && s.prober.Memory.Statements.Doubted(node) && slices.ContainsFunc(s.prober.Fleet.Assign(n).Ways, func(w fleet.Way) bool {
		return !s.prober.Memory.Statements.Of(node, w.Source).OffSince.IsZero()
	})
}

// recheckAfter is when a doubted path is due, so that it is read within machines.SurveyAgain.
const recheckAfter = machines.SurveyAgain - surveyTick

// firstEach is how much time the first look at each machine adds to that at all of them.
const firstEach = time.Second

// first returns the period within which a node's machine is read. If its FencingMachine is missing or outdated, that is
// less than the check interval: an operator has just installed or reconfigured nodefence and is waiting for the result.
func (s *Survey) firstPeriod(n *corev1.Node, nodes int) time.Duration {
	if s.doubted(n.Name) {
		return surveyTick
	}
	every := period(s.prober.Fleet.Assign(n).Policy)
	known, _ := s.prober.Memory.Machines.Get(n.Name)
	if c := apimeta.FindStatusCondition(known.Conditions, memory.Fenceable); c == nil || c.Status == metav1.ConditionUnknown || s.outdated(n) {
		return min(every, time.Duration(nodes)*firstEach)
	}
	return every
}

// outdated reports whether the node's FencingMachine shows a group or mode that no longer applies.
func (s *Survey) outdated(n *corev1.Node) bool {
	known, stored := s.prober.Memory.Machines.Get(n.Name)
	if stored == nil {
		return false
	}
	group, mode := groupAndMode(s.prober.Fleet.Assign(n))
	return known.Group != group || known.Mode != mode
}

// ask reads one machine, unless a case reads it already: then that is what counts. With news, the status is to be kept.
func (s *Survey) check(ctx context.Context, n *corev1.Node) (status v1alpha1.FencingMachineStatus, store bool) {
	a := s.prober.Assign(n, fencing.Case{})
	kase, _ := s.prober.Memory.Cases.Get(n.Name)
	if a.Policy.SurveyEvery == 0 && !s.checkDisabled(ctx, n, a, !kase.Open()) {
		s.postpone(n.Name, surveyTick)
		return status, false
	}
	if kase.Open() || a.Policy.SurveyEvery == 0 {
		s.skip(n.Name, a.Policy)
		return status, false
	}
	found := findings{result: fencing.Readiness{Reason: fencing.ReasonUnaddressed, Message: a.Problem}}
	if a.Problem == "" {
		var complete bool
		found, complete = s.readAll(ctx, n, a)
		if !complete {
			s.postpone(n.Name, surveyTick) // mostly the power watch asks at this moment
			return status, false
		}
	}
	if !s.record(n, a.Policy, found.result) {
		return status, false
	}
	known, _ := s.prober.Memory.Machines.Get(n.Name)
	return machineStatus(n, a, found, known, s.prober.Clock.Now()), true
}

// askAll reads the machine in every way, and gives the first thing that stands
// against it: a way that fails when it is needed is none. It is not complete when
// a case asks already, or the term ended.
func (s *Survey) readAll(ctx context.Context, n *corev1.Node, a fleet.Assignment) (f findings, complete bool) {
	f.byProvider = map[string]finding{}
	node := n.Name
	for _, w := range a.Ways {
		var found finding
		if w.Usable() {
			if !s.prober.Memory.Mailbox.BeginReading(node, w.Provider) {
				return f, false
			}
			found = s.readOne(ctx, n, a.Policy, w)
		}
		if ctx.Err() != nil {
			return f, false
		}
		found.result = fencing.JudgeNodeReadiness(a.Policy, w.Source, found.reading, found.access, kube.NodeFacts(n), s.prober.Memory.Renewals.Get(node))
		f.byProvider[w.Provider] = found
		f.result = f.result.Worse(found.result)
	}
	return f, true
}

func (s *Survey) readOne(ctx context.Context, n *corev1.Node, p fencing.Policy, w fleet.Way) (f finding) {
	node := n.Name
	ctx, cancel := context.WithTimeout(ctx, p.ReadTimeout)
	defer cancel()
	begin := s.prober.Clock.Now()
	f.reading = s.prober.Ask(ctx, w, func(ctx context.Context, m providers.Machine) (r fencing.Reading) {
		r, f.access = providers.Survey(ctx, w.Driver, m, w.NeedsPowerOff(p))
		return r
	})
	s.prober.Metrics.ObserveReading(f.reading, s.prober.Clock.Now().Sub(begin))
	s.prober.Hear(n, p, w.Source, f.reading)
	f.record = s.prober.Memory.Statements.Of(node, w.Source)
	f.record.Wrong = !f.record.WrongSince(kube.NodeFacts(n), s.prober.Memory.Renewals.Get(node)).IsZero()
	// A case that was opened meanwhile has its first reading in this one.
	open := func() bool { kase, _ := s.prober.Memory.Cases.Get(node); return kase.Open() }
	s.prober.Memory.Mailbox.EndSurvey(node, w.Provider, f.reading, open)
	if open() || p.WatchEvery > 0 { // nobody else waits for their turn to ask
		s.prober.Wake(node)
	}
	return f
}

// leave stops reporting on a machine whose periodic check is disabled. What was learned about it stays. A doubted path is
// still read, and its contradiction is stored for the next leader until it ends (S11). It returns false if that reading
// must be tried again.
func (s *Survey) checkDisabled(ctx context.Context, n *corev1.Node, a fleet.Assignment, mayRead bool) (complete bool) {
	s.forget(n.Name)
	known, stored := s.prober.Memory.Machines.Get(n.Name)
	contradicted := func() bool {
		return slices.ContainsFunc(known.Providers, func(p v1alpha1.MachineProvider) bool { return p.WrongSince != nil })
	}
	if mayRead && a.Managed && (s.doubted(n.Name) || contradicted()) {
		found, complete := s.readAll(ctx, n, a)
		if !complete {
			return false
		}
		known = machineStatus(n, a, found, known, s.prober.Clock.Now())
	}
	if stored != nil || contradicted() {
		s.prober.Store.Note(ctx, n, unsurveyed(known, a))
	}
	return true
}

// forget takes back what was said of a machine that is not looked at any more.
func (s *Survey) forget(node string) {
	s.prober.Metrics.Survey.Forget(node)
	s.reporter.Notifier.Tell(message.OfForgotten(node, s.prober.Clock.Now()))
}

// asked says when the machine is to be asked next.
func (k *surveyed) reschedule(now time.Time, wait time.Duration) {
	k.due = now.Add(wait)
	if k.repeat {
		k.due = now
	}
	k.inFlight = false
	k.repeat = false
}

// Within has the machine asked before that time is over; once more where it is to be at once, and is being asked.
func (s *Survey) Within(node string, wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.nodes[node]
	due := s.prober.Clock.Now().Add(wait - surveyTick)
	if k != nil && due.Before(k.due) {
		k.due = due
	}
	if k != nil && wait == 0 {
		k.repeat = k.inFlight
	}
}

// wait is the time until the machine is to be asked next.
func (s *Survey) interval(node string, now time.Time, p fencing.Policy) time.Duration {
	every := period(p)
	if s.doubted(node) {
		return recheckAfter
	}
	return jitter(node, now, every)
}

// next puts off what is not to be asked now.
func (s *Survey) skip(node string, p fencing.Policy) {
	s.postpone(node, s.interval(node, s.prober.Clock.Now(), p))
}

func (s *Survey) postpone(node string, wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.nodes[node]; k != nil {
		k.reschedule(s.prober.Clock.Now(), wait)
	}
}

// period is the time between two looks at a machine.
func period(p fencing.Policy) time.Duration {
	if p.SurveyEvery == 0 {
		return disabledRecheckEvery
	}
	return p.SurveyEvery
}

// jitter spreads a period by a fifth to either side.
func jitter(node string, now time.Time, every time.Duration) time.Duration {
	return every*4/5 + spread(node, now, every*2/5)
}

// spread gives a part of a span that differs from node to node and from time to
// time. It is no chance, so that what happens can be played again.
func spread(node string, now time.Time, span time.Duration) time.Duration {
	h := fnv.New64a()
	fmt.Fprint(h, node, now.UnixNano())
	return time.Duration(h.Sum64() % uint64(span+1)) //nolint:gosec // spans are not negative
}

// record keeps what was found out, and tells people of a change that lasts. It tells
// whether it is worth to be stored: a first doubt is not, and neither is what was
// seen of a node that is gone, or not well any more.
func (s *Survey) record(n *corev1.Node, p fencing.Policy, result fencing.Readiness) (store bool) {
	s.mu.Lock()
	k := s.nodes[n.Name]
	if k == nil {
		s.mu.Unlock()
		return false
	}
	now := s.prober.Clock.Now()
	before := k.result
	k.result = result
	wait := s.interval(n.Name, now, p)
	report := false
	if result.Reason == "" {
		k.failures = 0
		report = !k.alerted.IsZero()
		k.alerted = time.Time{}
	} else {
		k.failures++
		if k.failures == 1 {
			wait = min(machines.SurveyAgain, wait)
		}
		changed := !k.alerted.IsZero() && before.Reason != result.Reason
		if k.failures > 1 && (k.alerted.IsZero() || changed || now.Sub(k.alerted) >= surveyAlertEvery) {
			report = true
			k.alerted = now
		}
	}
	k.reschedule(now, wait)
	store = k.failures != 1
	s.mu.Unlock()
	s.prober.Metrics.Survey.Set(n.Name, p.Group, s.prober.Memory.Nodes.Domain(n.Name), result)
	if report {
		s.reporter.Notifier.Tell(message.OfMachine(n.Name, p.Group, result, now))
		s.reporter.Machine(n, result)
	} else if result.Reason == "" && s.prober.Memory.Machines.Doubted(n.Name) {
		s.reporter.Notifier.Tell(message.OfMachine(n.Name, p.Group, result, now)) // the last leader has told of a doubt
	}
	return store
}

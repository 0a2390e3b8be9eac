// Package machines asks machines, beside the loop, and keeps what they say: for a case, as witnesses for their neighbours
// (S6), and for the next leader. A question that is not answered at once gives its place to the next, so that machines
// that hang delay no others.
package machines

import (
	"cmp"
	"context"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/controller/tracing"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Asker asks machines beside the loop: for a case, as witnesses for others, and while all is well. What they say is
// remembered, whoever asked.
type Prober struct {
	Clock      clock.Clock
	Kube       *kube.Cluster
	Fleet      fleet.Fleet
	Memory     *memory.Memory
	Metrics    *metrics.Metrics
	Tracer     *tracing.Tracer
	Log, Again *zap.Logger
	gate       *Gate
	Neighbours *Neighbours
	Store      *Store
	// Records is the client by which Store keeps FencingMachines; nil for that of Kube.
	Records dynamic.Interface
	// Wake has a node decided about anew.
	Wake func(node string)
	// Background runs what asks until the leader's term ends.
	Background func(task func(context.Context))
	// Sooner has the machine of a healthy node looked at within that time.
	Sooner func(node string, within time.Duration)
}

// SurveyAgain is when a machine that could not be fenced is asked again; people are told when it cannot be the second
// time. One that is called off although its node is well is asked so often until it is called on: until then no Off of
// it counts.
const SurveyAgain = time.Minute

// New completes one. At most so many machines are asked at once, and so many of them in one network.
func New(a Prober, limit, perNetwork int) *Prober {
	a.gate = NewGate(limit, perNetwork)
	a.Neighbours = newNeighbours(&a, limit, perNetwork)
	if a.Records == nil {
		a.Records = a.Kube.Dynamic
	}
	a.Store = newStore(&a)
	return &a
}

// Read asks the machine beside the loop; the answer wakes the node's next turn.
func (a *Prober) Read(node string, assignment fleet.Assignment, provider string) {
	w, ok := assignment.Way(provider)
	if !ok || !w.Usable() || !a.Memory.Mailbox.BeginReading(node, provider) {
		return
	}
	a.Background(func(ctx context.Context) {
		r := a.readOnce(ctx, node, assignment.Policy, w)
		if !r.SaysOff() {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(r.AskedAt.Add(assignment.Policy.ReadInterval).Sub(a.Clock.Now())):
			a.continueProof(node, provider, r.AskedAt)
		}
	})
}

// readOn asks for the next answer of a proof that no turn has asked for in time, because the API server keeps the
// case waiting: too long without one would break the proof, and it would begin anew (S1). Whom to ask is found out
// anew: the Node or the configuration may name another machine by now.
func (a *Prober) continueProof(node, provider string, last time.Time) {
	kase, _ := a.Memory.Cases.Get(node)
	newest, taken := kase.Witness(provider).Newest()
	proves := kase.State == fencing.Suspected && !taken || kase.NearProof() || kase.State == fencing.Tainting
	n, there := a.Kube.Node(node)
	if proves && there && !newest.AskedAt.After(last) && !a.Memory.Mailbox.HasNewer(node, provider, last) {
		a.Read(node, a.Assign(n, kase), provider)
	}
}

// readOnce asks the machine, and has the node decided anew with the answer.
func (a *Prober) readOnce(ctx context.Context, node string, p fencing.Policy, w fleet.Way) fencing.Reading {
	defer a.gate.Enter(ctx, w.Address)()
	ctx, cancel := context.WithTimeout(ctx, p.ReadTimeout)
	defer cancel()
	begin := a.Clock.Now()
	r := a.Ask(ctx, w, w.Driver.Read)
	a.Metrics.ObserveReading(r, a.Clock.Now().Sub(begin))
	if n, there := a.Kube.Node(node); there {
		a.Hear(n, p, w.Source, r)
	}
	a.Memory.Mailbox.EndReading(node, w.Provider, r)
	kase, _ := a.Memory.Cases.Get(node)
	a.Tracer.Reading(kase, r)
	a.Wake(node)
	return r
}

// Ask makes one reading. A panic in a driver, which parses what devices send, is
// a failed reading and not the end of the controller.
func (a *Prober) Ask(ctx context.Context, w fleet.Way, read func(context.Context, providers.Machine) fencing.Reading) (r fencing.Reading) {
	asked := a.Clock.Now()
	defer func() {
		if p := recover(); p != nil {
			a.Log.Error("driver panicked", zap.String("provider", w.Provider), zap.Any("panic", p), zap.Stack("stack"))
			r = fencing.Reading{Failure: fencing.Failure{Kind: fencing.Failed, Message: "the driver panicked on the response; this is a bug in nodefence"}}
		}
		r.Provider = w.Provider
		if r.AskedAt.IsZero() {
			r.AskedAt = asked
		}
		if r.AnsweredAt.IsZero() {
			r.AnsweredAt = a.Clock.Now()
		}
		r.AskedAt, r.AnsweredAt = a.Clock.At(r.AskedAt), a.Clock.At(r.AnsweredAt)
		r.Watchdog.EndedBy = a.Clock.At(r.Watchdog.EndedBy)
		r.Hints.LastReset = r.Hints.LastReset.UTC().Truncate(time.Microsecond)
	}()
	m, err := w.Resolve(ctx)
	if err != nil {
		return fencing.Reading{Failure: fencing.Failure{Kind: fencing.Misconfigured, Message: providers.CleanRaw(err.Error())}}
	}
	return read(ctx, m)
}

// Hear adds a reading to the record of its path. Every reading passes through here, whichever part of the controller
// asked for it.
func (a *Prober) Hear(n *corev1.Node, p fencing.Policy, s fencing.Source, r fencing.Reading) {
	s.Provider = cmp.Or(r.Provider, s.Provider)
	facts := kube.NodeFacts(n)
	lease := a.Memory.Renewals.Get(n.Name)
	healthy := !lease.Late(r.AskedAt, p.SuspectAfter) && kube.IsReady(n)
	recheck := false
	a.Memory.Statements.Update(n.Name, s, func(h *memory.Statement) {
		before := h.AwayAt
		h.Heard = h.After(p, s, r, facts, lease)
		if healthy || r.Power == fencing.Off {
			h.Starts = h.Starts.Learn(facts.BootID, r)
		}
		recheck = !h.OffSince.IsZero() || before.IsZero() && !h.AwayAt.IsZero()
	})
	if at := r.TroubleAt(); !at.IsZero() && s.Host != "" {
		for _, other := range a.Fleet.Assign(n).Sources() {
			if s.SameBMC(other) {
				a.Memory.Statements.Update(n.Name, other, func(h *memory.Statement) { h.AwayAt = at })
			}
		}
	}
	if recheck { // Only an On clears the record. Until then a failover would be slow or impossible.
		a.Sooner(n.Name, SurveyAgain)
	}
}

// Assign asks the fleet, and adds what only the controller sees: whether the
// node's UUID belongs to another node too, and what its machine has told while the
// node was well (S3).
func (a *Prober) Assign(n *corev1.Node, kase fencing.Case) fleet.Assignment {
	assignment := a.Fleet.Assign(n)
	if !assignment.Managed && kase.Open() {
		// The group went away while its case was open. Nothing more is begun, but
		// what was begun is finished.
		assignment.Policy = LastPolicy(kase)
		assignment.Problem = "no group in the configuration selects the node any more"
	}
	for i := range assignment.Ways {
		x := &assignment.Ways[i].Expected
		assignment.Ways[i].Shared = a.Neighbours.sharesAddress(n.Name, assignment.Ways[i].Provider)
		x.SharedUUID = a.Memory.Nodes.Shared(x.UUID)
		x.SharedInstanceID = a.Memory.Nodes.Claimed(n.Spec.ProviderID)
		assignment.Ways[i].ChassisOn = !a.Memory.Statements.Of(n.Name, assignment.Ways[i].Source).ChassisOn.IsZero()
		stored := a.Memory.Machines.StoredAs(n.Name, assignment.Ways[i].Source)
		assignment.Ways[i].Strangers = a.Memory.Machines.Strangers(n.Name, string(n.UID), stored, assignment.Ways[i].Address)
		x.Learned = a.Memory.Machines.Learned(n.Name, string(n.UID), stored)
		if a.Memory.Nodes.Elsewhere(n.Name, x.Learned.UUID) {
			x.Learned.UUID = ""
		}
	}
	return assignment
}

// lives tells whether a machine that was called off is known to run on.
func (a *Prober) contradicted(node string, heard memory.Statement) bool {
	o, ok := a.Kube.Node(node)
	return ok && !heard.WrongSince(kube.NodeFacts(o), a.Memory.Renewals.Get(node)).IsZero()
}

// LastPolicy is in force for a case whose node no group selects.
func LastPolicy(kase fencing.Case) fencing.Policy {
	p := fencing.DefaultPolicy()
	p.Group = kase.Group
	p.Mode = fencing.Observe
	return p
}

// Asker is the former name of Prober.
//
// Deprecated: use Prober.
type Asker = Prober

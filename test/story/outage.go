package story

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

// packetsEach is how many packets of its own a BMC sends in one reading.
const packetsEach = 6

// Loss is what became of one machine of a fleet that lost its power.
type Loss struct {
	Node string
	// ResponseTime is how long its BMC takes for a whole reading.
	ResponseTime time.Duration
	// Failed is when it lost its power, and Proved when nodefence was first certain of that; Tainted
	// is zero when the node was not tainted.
	Failed, Proved, NotReady, Tainted time.Time
	// Stored is when its case was, in whole seconds; zero while it has none.
	Stored time.Time
	// Latency is from "proof complete and node not Ready" to the taint.
	Latency time.Duration
	// Held is why the case does not go on, if it does not.
	Held string
}

// Outage takes the power from the first nodes of the fleet, evenly over a time. Their BMCs take
// between fastest and slowest for a reading; as many take 0.1 s to 1 s as take 1 s to 10 s.
func (f *Fleet) Outage(ctx context.Context, count int, within, fastest, slowest time.Duration) ([]Loss, error) {
	losses := make([]Loss, count)
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the same answers in each run
	for i := range losses {
		n := f.nodes[i]
		delay := between(fastest, slowest, random.Float64())
		n.bmc.SetFaults(ipmibmc.Faults{Delay: delay / packetsEach})
		n.dead.Store(true)
		losses[i] = Loss{Node: n.name, ResponseTime: delay, Failed: time.Now()}
		if err := n.machine.PowerLoss("the outage"); err != nil {
			return nil, err
		}
		if err := pause(ctx, within/time.Duration(count)); err != nil {
			return nil, err
		}
	}
	return losses, nil
}

// FailOverOne takes the power from one node of the fleet, and waits until its pods have left.
func (f *Fleet) FailOverOne(ctx context.Context) error {
	n := f.nodes[0]
	since := f.w.fail(&Node{Name: n.name}, "%s loses power", func(by string) error {
		n.dead.Store(true)
		return n.machine.PowerLoss(by)
	})
	if _, err := f.w.WaitCase(ctx, &Node{Name: n.name}, since, "evacuated", evacuated); err != nil {
		return err
	}
	return f.w.GroundTruth()
}

// Tainted reports whether the node has been tainted since the loss. It makes no request.
func (f *Fleet) Tainted(l Loss) bool { return len(f.w.watch.tainted(l.Node, l.Failed)) > 0 }

// Outcome completes losses by what is known of them now.
func (f *Fleet) Outcome(ctx context.Context, losses []Loss) error {
	all, err := f.w.allCases(ctx)
	if err != nil {
		return err
	}
	cases := map[string]*v1alpha1.FencingCase{}
	for _, fc := range all {
		cases[fc.Spec.NodeName] = fc
	}
	for i := range losses {
		l := &losses[i]
		l.NotReady = f.w.watch.notReady(l.Node, l.Failed)
		l.Held = "no case"
		if taints := f.w.watch.tainted(l.Node, l.Failed); len(taints) > 0 {
			l.Tainted = taints[0].at
		}
		fc := cases[l.Node]
		if fc == nil {
			continue
		}
		l.Stored = fc.CreationTimestamp.Time
		l.Latency, _ = f.w.taintLatency(fc, l.Failed)
		l.Held, l.Proved = "", provedAt(fc)
		if fc.Status.Hold != nil {
			l.Held = fc.Status.Hold.Why()
		} else if l.Tainted.IsZero() && fc.Status.Verdict != nil {
			l.Held = fc.Status.Verdict.Reason
		}
	}
	return f.w.GroundTruth()
}

// between gives a time between two, evenly by its logarithm.
func between(least, most time.Duration, part float64) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), part))
}

// machine is the one under a node of the fleet, or nil.
func (f *Fleet) machine(node string) *lab.Machine {
	if f == nil {
		return nil
	}
	if i := slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n != nil && n.name == node }); i >= 0 {
		return f.nodes[i].machine
	}
	return nil
}

package story

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

// packetsEach is the number of packets that a BMC sends for one reading.
const packetsEach = 6

// Loss is the outcome of one fleet machine's power loss.
type Loss struct {
	Node string
	// ResponseTime is how long its BMC takes for a whole reading.
	ResponseTime time.Duration
	// Failed is when the machine lost power, and Proved when it was first proved off. Tainted is zero if the node was
	// not tainted.
	Failed, Proved, NotReady, Tainted time.Time
	// Stored is the creation time of the case, in whole seconds, or zero if there is no case.
	Stored time.Time
	// Latency is from "proof complete and node not Ready" to the taint.
	Latency time.Duration
	// Held is the reason why the case is blocked, if it is.
	Held string
}

// Outage cuts the power of count nodes from the first on, evenly spread over within. The response times of their BMCs
// are log-uniform between fastest and slowest.
func (f *Fleet) Outage(ctx context.Context, first, count int, within, fastest, slowest time.Duration) ([]Loss, error) {
	losses := make([]Loss, count)
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // A fixed seed makes runs comparable.
	return losses, spread(ctx, count, within, func(i int) error {
		n := f.nodes[first+i]
		delay := between(fastest, slowest, random.Float64())
		n.bmc.SetFaults(ipmibmc.Faults{Delay: delay / packetsEach})
		n.dead.Store(true)
		losses[i] = Loss{Node: n.name, ResponseTime: delay, Failed: time.Now()}
		return errors.Join(n.machine.PowerLoss("the outage"), f.options.Ports.fail(ctx, first+i, silent))
	})
}

// StopKubelets stops the kubelets of count nodes from the first on, evenly spread over within. Their machines keep running, and
// refuse connections.
func (f *Fleet) StopKubelets(ctx context.Context, first, count int, within time.Duration) error {
	return spread(ctx, count, within, func(i int) error {
		f.nodes[first+i].dead.Store(true)
		return f.options.Ports.fail(ctx, first+i, refusing)
	})
}

// spread makes count calls, evenly spread over within.
func spread(ctx context.Context, count int, within time.Duration, call func(i int) error) error {
	began := time.Now()
	for i := range count {
		if err := errors.Join(pause(ctx, time.Until(began.Add(within*time.Duration(i)/time.Duration(count)))), call(i)); err != nil {
			return err
		}
	}
	return nil
}

// FailOverOne cuts the power of one fleet node, and waits until its pods are gone.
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

// Outcome updates losses from the current cases and taints.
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

// between interpolates logarithmically between two durations.
func between(least, most time.Duration, part float64) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), part))
}

// machine returns the machine of a fleet node, or nil.
func (f *Fleet) machine(node string) *lab.Machine {
	if f == nil {
		return nil
	}
	if i := slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n != nil && n.name == node }); i >= 0 {
		return f.nodes[i].machine
	}
	return nil
}

package message

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

const (
	// StuckAfter is how long a workload may be blocked before the cluster's operators are warned.
	StuckAfter = fencing.WorkloadStuckAfter
	// maxStuckNamed is how many workloads a warning names, and maxStuckText bounds it in bytes.
	maxStuckNamed, maxStuckText = 3, 800
)

// OfStuck returns the operators' warning about the losses of one case that are Stuck, and their number. If there are none, the
// notice ends that warning.
func OfStuck(kase fencing.Case, losses []Loss, now time.Time) (n Notice, stuck int) {
	n = Notice{Kind: Workload, Node: kase.Node, Group: kase.Group, Case: fencing.Case{Name: kase.Name}, Entry: fencing.Entry{At: now, Reason: fencing.ReasonWorkloadsStuck}}
	losses = slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return !l.Stuck(&kase, now) })
	if len(losses) == 0 {
		n.Over = true
		return n, 0
	}
	// The longest reasons come first, because they quote an error.
	slices.SortFunc(losses, func(a, b Loss) int { return cmp.Or(len(b.WaitsFor)-len(a.WaitsFor), strings.Compare(a.Key(), b.Key())) })
	var named []string
	for _, l := range losses[:min(len(losses), maxStuckNamed)] {
		named = append(named, l.Kind+" "+strings.TrimPrefix(l.Namespace+"/"+l.Name, "/")+" is waiting for "+l.WaitsFor)
	}
	text := strings.Join(named, "; ")
	if len(losses) > 1 {
		text = fmt.Sprintf("%d are blocked: %s", len(losses), text)
	}
	n.Entry.Severity, n.Entry.Message = fencing.Warning, fencing.Truncate(text, maxStuckText)
	kase.Hold = fencing.Hold{} // The advice for a hold is about the pods that have not left.
	n.Remedy = kase.Remedy(fencing.ReasonWorkloadsStuck)
	return n, len(losses)
}

// describeStuck words a notice from OfStuck, and returns its sentence. The reason's own sentence and impact are
// about a tainted node, which may be back or deleted by now.
func (n Notice) describeStuck(v *View) (sentence string) {
	v.Case, v.Key, v.Command, v.Message = n.Case.Name, n.Case.Name, "nodefence explain "+n.Node, oneLine(n.Entry.Message)
	v.Impact, v.Remedy, v.firstStep = "", "", ""
	if n.Over {
		return "Nothing is known to block the workloads of the failed node any longer."
	}
	v.Impact = "The workloads stay down or degraded, or their volumes unusable, until this is resolved."
	v.firstStep = "Fix the error in the message."
	v.Remedy = v.firstStep + " If a pod needs the failed node's local disk, repair that machine so that the node returns." +
		" Do not break a storage lock unless you know that the old machine is off or has restarted. " + n.Remedy
	return "Workloads or volumes of the failed node have not recovered."
}

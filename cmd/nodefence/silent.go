package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// meantNodes are those of a selector, or those that are named.
type meantNodes struct {
	selector labels.Selector
	names    []string
}

// silentNode is a node that a person can vouch for, as they see it.
type silentNode struct {
	name, uid string
	// renewed is the newest renewal of its Lease.
	renewed *metav1.MicroTime
	// since is when it fell silent, and says what its machine last said.
	since, says string
}

// lookedAt is what a person is shown before they vouch.
type lookedAt struct {
	silent []silentNode
	// left are the names of all others, by the reason.
	left map[string][]string
	// blind is set when the person may not list Leases.
	blind bool
}

// leftOut counts the others.
func (l lookedAt) leftOut() (n int) {
	for _, names := range l.left {
		n += len(names)
	}
	return n
}

// lookAtSilent finds the silent nodes among those that are meant. Each kind is read with one
// list: there may be thousands of nodes.
func (c *cluster) lookAtSilent(ctx context.Context, which meantNodes) (lookedAt, error) {
	found := lookedAt{left: map[string][]string{}}
	opts := metav1.ListOptions{}
	if which.selector != nil {
		opts.LabelSelector = which.selector.String()
	}
	nodes, err := c.api.CoreV1().Nodes().List(ctx, opts)
	if err != nil {
		return found, fmt.Errorf("list nodes: %w", err)
	}
	all, err := kube.NewCaseClient(c.dynamic).List(ctx)
	_, err = kube.Tolerate(err)
	if err != nil {
		return found, notInstalled(err)
	}
	cases := map[string]*v1alpha1.FencingCase{}
	for _, fc := range all {
		if fc.Status.State != "" && fc.Status.State != fencing.Closed.String() {
			cases[fc.Spec.NodeName] = fc
		}
	}
	// The Leases come last: a renewal that the cases do not know of yet is seen.
	leases, err := c.leasesByNode(ctx)
	found.blind = apierrors.IsForbidden(err)
	if err != nil && !found.blind {
		return found, fmt.Errorf("list the Leases in %s: %w", corev1.NamespaceNodeLease, err)
	}
	unseen := map[string]bool{}
	for _, name := range which.names {
		unseen[name] = true
	}
	for i := range nodes.Items {
		n := &nodes.Items[i]
		if which.selector == nil && !unseen[n.Name] {
			continue
		}
		delete(unseen, n.Name)
		fc := cases[n.Name]
		if why := whyNot(n, fc, leases, !found.blind); why != "" {
			found.left[why] = append(found.left[why], n.Name)
			continue
		}
		found.silent = append(found.silent, silentAs(n, fc))
	}
	if len(unseen) > 0 {
		found.left["No Node has this name."] = slices.Collect(maps.Keys(unseen))
	}
	slices.SortFunc(found.silent, func(a, b silentNode) int { return cmp.Compare(a.name, b.name) })
	return found, nil
}

func (c *cluster) leasesByNode(ctx context.Context) (map[string]*coordinationv1.Lease, error) {
	all, err := c.api.CoordinationV1().Leases(corev1.NamespaceNodeLease).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	leases := make(map[string]*coordinationv1.Lease, len(all.Items))
	for i := range all.Items {
		leases[all.Items[i].Name] = &all.Items[i]
	}
	return leases, nil
}

// whyNot says why a node is left out; nothing when a person can vouch for it. The clocks of this
// computer, the kubelets and the API server differ, so the age of a renewal says nothing here. But a
// Lease that is as it was when the case was opened has not been renewed since.
func whyNot(n *corev1.Node, fc *v1alpha1.FencingCase, leases map[string]*coordinationv1.Lease, leasesRead bool) string {
	if kube.IsReady(n) {
		return "The node is Ready."
	}
	if fc == nil || fc.Spec.NodeUID != string(n.UID) {
		return "The node has no open case. nodefence has only just noticed it, or does not manage it."
	}
	tainted := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == kube.OutOfServiceTaint })
	l := leases[n.Name]
	switch s := fc.Status.State; {
	case tainted, s != fencing.Suspected.String() && s != fencing.PoweringOffMachine.String() && s != fencing.Distrusted.String():
		return "The node is already tainted, or is about to be."
	case leasesRead && (l == nil || l.Spec.RenewTime == nil):
		return sentence(fencing.ReasonLeaseMissing)
	case fc.Status.Early, leasesRead && !l.Spec.RenewTime.Equal(fc.Status.LeaseRenewedAt):
		return "The kubelet is sending heartbeats, or has sent one since the case was opened."
	}
	if v := fc.Status.Verdict; v != nil && saysNotOff(v) {
		return sentence(fencing.Reason(v.Reason))
	}
	return ""
}

// saysNotOff tells whether a provider speaks against the person. That all that is known is a
// supply says nothing of the machine.
func saysNotOff(v *v1alpha1.Verdict) bool {
	switch v.Kind {
	case fencing.Running.String(), fencing.Rebooting.String(), fencing.VerdictSuspended.String():
		return v.Reason != string(fencing.ReasonSupplied)
	}
	return v.Kind == fencing.Contradicted.String()
}

// silentAs keeps what the person sees. The renewal is the case's: it is the Lease's, too, and
// known to those who may not read Leases.
func silentAs(n *corev1.Node, fc *v1alpha1.FencingCase) silentNode {
	s := silentNode{name: n.Name, uid: string(n.UID), renewed: fc.Status.LeaseRenewedAt, since: "-", says: "-"}
	if at := fc.Status.OpenedAt; at != nil {
		s.since = at.UTC().Format("2006-01-02 15:04:05")
	}
	if v := fc.Status.Verdict; v != nil {
		s.says = sentence(fencing.Reason(v.Reason))
	}
	return s
}

// sentence gives a reason's words, or the reason itself where another version of nodefence has
// written one that this one does not know.
func sentence(r fencing.Reason) string {
	words, _ := r.Text()
	return cmp.Or(words.Sentence, string(r), "-")
}

// page shows what was found.
func (l lookedAt) page() inspect.Page {
	var page inspect.Page
	if len(l.silent) > 0 {
		p := inspect.Part{Title: "Unresponsive", Head: []string{"node", "since (UTC)", "last reading"}}
		for _, s := range l.silent {
			p.Rows = append(p.Rows, inspect.Row{Cells: []string{s.name, s.since, s.says}})
		}
		page = append(page, p)
	}
	if len(l.left) > 0 {
		p := inspect.Part{Title: fmt.Sprintf("Skipped (%d)", l.leftOut()), Head: []string{"why", "nodes"}}
		for _, why := range slices.Sorted(maps.Keys(l.left)) {
			p.Rows = append(p.Rows, inspect.Row{Cells: []string{why, someOf(l.left[why])}})
		}
		page = append(page, p)
	}
	if l.blind {
		page = append(page, inspect.Part{Text: []string{"You are not allowed to list Leases, so this list may include nodes that are sending heartbeats again. nodefence refuses the requests for those nodes."}})
	}
	return page
}

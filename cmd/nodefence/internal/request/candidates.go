package request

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

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing"
)

// nodeSelection selects nodes either by label or by name.
type nodeSelection struct {
	selector labels.Selector
	names    []string
}

// candidate is a node that can be confirmed off, as shown to the user.
type candidate struct {
	name, uid string
	// renewed is the latest renewal of the node's Lease.
	renewed *metav1.MicroTime
	// since is when the case was opened.
	since, lastReading string
}

// candidates is the list that the user sees before confirming.
type candidates struct {
	eligible []candidate
	// skipped has the names of the other nodes, keyed by reason.
	skipped map[string][]string
	// leasesForbidden is true if the user may not list Leases.
	leasesForbidden bool
}

func (c candidates) countSkipped() (n int) {
	for _, names := range c.skipped {
		n += len(names)
	}
	return n
}

// findCandidates returns the selected nodes that can be confirmed off. It lists each resource once,
// because there may be thousands of nodes.
func findCandidates(ctx context.Context, c *cli.Cluster, which nodeSelection) (candidates, error) {
	found := candidates{skipped: map[string][]string{}}
	opts := metav1.ListOptions{}
	if which.selector != nil {
		opts.LabelSelector = which.selector.String()
	}
	nodes, err := c.API.CoreV1().Nodes().List(ctx, opts)
	if err != nil {
		return found, fmt.Errorf("list nodes: %w", err)
	}
	cases, err := openCases(ctx, c)
	if err != nil {
		return found, err
	}
	// Read the Leases last, to catch renewals that the cases do not reflect yet.
	leases, err := leasesByNode(ctx, c)
	found.leasesForbidden = apierrors.IsForbidden(err)
	if err != nil && !found.leasesForbidden {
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
		if why := skipReason(n, fc, leases, !found.leasesForbidden); why != "" {
			found.skipped[why] = append(found.skipped[why], n.Name)
			continue
		}
		found.eligible = append(found.eligible, newCandidate(n, fc))
	}
	if len(unseen) > 0 {
		found.skipped["No Node has this name."] = slices.Collect(maps.Keys(unseen))
	}
	slices.SortFunc(found.eligible, func(a, b candidate) int { return cmp.Compare(a.name, b.name) })
	return found, nil
}

// openCases returns the open cases by the names of their nodes.
func openCases(ctx context.Context, c *cli.Cluster) (map[string]*v1alpha1.FencingCase, error) {
	all, err := kube.NewCaseClient(c.Dynamic).List(ctx)
	_, err = kube.SplitUnreadable(err)
	if err != nil {
		return nil, cli.ExplainNotInstalled(err)
	}
	cases := map[string]*v1alpha1.FencingCase{}
	for _, fc := range all {
		if fc.Status.State != "" && fc.Status.State != fencing.Closed.String() {
			cases[fc.Spec.NodeName] = fc
		}
	}
	return cases, nil
}

func leasesByNode(ctx context.Context, c *cli.Cluster) (map[string]*coordinationv1.Lease, error) {
	all, err := c.API.CoordinationV1().Leases(corev1.NamespaceNodeLease).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	leases := make(map[string]*coordinationv1.Lease, len(all.Items))
	for i := range all.Items {
		leases[all.Items[i].Name] = &all.Items[i]
	}
	return leases, nil
}

// skipReason returns why a node cannot be confirmed off, or "" if it can. The age of a renewal is
// meaningless here, because the local clock may differ from the cluster's clocks. Instead, the
// Lease must be unchanged since the case was opened.
func skipReason(n *corev1.Node, fc *v1alpha1.FencingCase, leases map[string]*coordinationv1.Lease, leasesRead bool) string {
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
		return reasonSentence(fencing.ReasonLeaseMissing)
	case fc.Status.Early, leasesRead && !l.Spec.RenewTime.Equal(fc.Status.LeaseRenewedAt):
		return "The kubelet is sending heartbeats, or has sent one since the case was opened."
	}
	if v := fc.Status.Verdict; v != nil && reportsNotOff(v) {
		return reasonSentence(fencing.Reason(v.Reason))
	}
	return ""
}

// reportsNotOff reports whether the verdict contradicts a confirmation. A live power supply alone
// does not, because it says nothing about the machine.
func reportsNotOff(v *v1alpha1.Verdict) bool {
	switch v.Kind {
	case fencing.Running.String(), fencing.Rebooting.String(), fencing.VerdictSuspended.String():
		return v.Reason != string(fencing.ReasonSupplied)
	}
	return v.Kind == fencing.Contradicted.String()
}

// newCandidate takes the renewal from the case. It equals the Lease's, and is available to users
// who may not read Leases.
func newCandidate(n *corev1.Node, fc *v1alpha1.FencingCase) candidate {
	s := candidate{name: n.Name, uid: string(n.UID), renewed: fc.Status.LeaseRenewedAt, since: "-", lastReading: "-"}
	if at := fc.Status.OpenedAt; at != nil {
		s.since = at.UTC().Format("2006-01-02 15:04:05")
	}
	if v := fc.Status.Verdict; v != nil {
		s.lastReading = reasonSentence(fencing.Reason(v.Reason))
	}
	return s
}

// reasonSentence returns the description of a reason, or its name if only another version of
// nodefence knows it.
func reasonSentence(r fencing.Reason) string {
	words, _ := r.Text()
	return cmp.Or(words.Sentence, string(r), "-")
}

// document returns the tables of eligible and skipped nodes.
func (c candidates) document() document.Document {
	var doc document.Document
	if len(c.eligible) > 0 {
		section := document.Section{Title: "Unresponsive", Head: []string{"node", "since (UTC)", "last reading"}}
		for _, s := range c.eligible {
			section.Rows = append(section.Rows, document.Row{Cells: []string{s.name, s.since, s.lastReading}})
		}
		doc = append(doc, section)
	}
	if len(c.skipped) > 0 {
		section := document.Section{Title: fmt.Sprintf("Skipped (%d)", c.countSkipped()), Head: []string{"why", "nodes"}}
		for _, why := range slices.Sorted(maps.Keys(c.skipped)) {
			section.Rows = append(section.Rows, document.Row{Cells: []string{why, cli.JoinNames(c.skipped[why])}})
		}
		doc = append(doc, section)
	}
	if c.leasesForbidden {
		doc = append(doc, document.Section{Text: []string{"The nodes' heartbeats were not checked, because you are not allowed to list Leases. This list may include nodes that are sending heartbeats again. nodefence refuses the requests for those nodes."}})
	}
	return doc
}

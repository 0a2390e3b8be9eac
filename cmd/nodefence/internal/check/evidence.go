package check

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/controller/tasks/survey"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// maxEvidence is for how many machines the check shows why they are not fenceable.
const maxEvidence = 3

// evidenceFindings shows the stored results of the first machines that are not fenceable, and says when a repair will show.
// status is that of the check's verdict about them.
func evidenceFindings(ctx context.Context, client dynamic.Interface, installed cli.Installation, states nodeStates, status installation.Status) (findings []installation.Finding) {
	failed := slices.DeleteFunc(slices.Clone(states.nodes), func(n nodeState) bool {
		counts := n.group != nil && !n.exempt() && n.inService() && !n.outdated
		return !counts || !apimeta.IsStatusConditionFalse(n.machine.Conditions, memory.Fenceable)
	})
	if len(failed) == 0 {
		return nil
	}
	var longest time.Duration
	for _, n := range failed {
		longest = max(longest, survey.LongestInterval(n.group.Policy().SurveyEvery))
	}
	recheck := "nodefence notices a repair on the BMC or provider within about " + message.Plural(int(math.Ceil(longest.Minutes())), "minute") + "."
	if installed.Deployed && !caseIsOpen(ctx, client, states) {
		recheck += " A restart makes it check every machine now. Only while nodefence status shows no open case, run: " +
			"kubectl -n " + installed.Namespace + " rollout restart deployment/nodefence"
	}
	for _, n := range failed[:min(len(failed), maxEvidence)] {
		findings = append(findings, installation.Finding{Status: status, What: "machine of " + n.Name, Message: n.evidence(), Remedy: recheck})
	}
	return findings
}

// evidence returns the reason, time, address and error of the node's failed check.
func (n nodeState) evidence() string {
	c := apimeta.FindStatusCondition(n.machine.Conditions, memory.Fenceable)
	facts := c.Message
	for _, onlyRecordDiffers := range []bool{false, true} { // The check has its own remedies.
		facts = strings.TrimSuffix(facts, fencing.Fenceability{Reason: fencing.Reason(c.Reason), OnlyRecordDiffers: onlyRecordDiffers}.Remedy(n.Name))
	}
	facts = strings.TrimRight(facts, ".; ")
	var addresses []string
	for _, p := range n.machine.Providers {
		addresses = append(addresses, p.Address)
	}
	named := slices.ContainsFunc(addresses, func(address string) bool { return strings.Contains(facts, address) })
	if !named && len(addresses) > 0 {
		facts += " (queried at " + strings.Join(addresses, " and ") + ")"
	}
	at := c.LastTransitionTime
	if n.machine.CheckedAt != nil {
		at = *n.machine.CheckedAt
	}
	return c.Reason + " at " + at.UTC().Format(time.DateTime) + " UTC: " + facts
}

// caseIsOpen reports whether a restart may interrupt a case. The role nodefence-checker may not list the cases, so the nodes count too.
func caseIsOpen(ctx context.Context, client dynamic.Interface, states nodeStates) bool {
	hasCase := func(n nodeState) bool {
		distrusted := memory.Hold(&n.machine) == fencing.ReasonContradiction
		return n.group != nil && (!kube.IsReady(n.Node) || distrusted)
	}
	if slices.ContainsFunc(states.nodes, hasCase) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	cases, err := kube.NewCaseClient(client).Select(ctx, "")
	if err != nil {
		return !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err)
	}
	return slices.ContainsFunc(cases, func(fc *v1alpha1.FencingCase) bool { return fc.Status.State != fencing.Closed.String() })
}

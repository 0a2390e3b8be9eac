package check

import (
	"context"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
)

const fenceableMachines = "fenceable machines"

// machineFindings reports the results of the controller's periodic check, except the outdated ones. They are only warnings, because
// without --wait the exit status is about the installation.
func machineFindings(ctx context.Context, client dynamic.Interface, nodeCount int, outdated []string) (findings []installation.Finding) {
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	machines, err := kube.NewMachineClient(client).Select(ctx, "")
	if err != nil && !apierrors.IsNotFound(err) { // Another finding reports a missing CRD.
		findings = append(findings, uncheckedFinding(fenceableMachines, err))
	}
	machines = slices.DeleteFunc(machines, func(m *v1alpha1.FencingMachine) bool { return slices.Contains(outdated, m.Name) })
	return slices.Concat(findings, fenceableFindings(machines), kubeletPortFindings(machines, nodeCount))
}

// fenceableFindings reports the machines that the controller could not fence, by reason.
func fenceableFindings(machines []*v1alpha1.FencingMachine) (findings []installation.Finding) {
	nodes := map[string][]string{}
	for _, m := range machines {
		c := apimeta.FindStatusCondition(m.Status.Conditions, memory.Fenceable)
		if c != nil && c.Status == metav1.ConditionFalse {
			nodes[c.Reason] = append(nodes[c.Reason], m.Name)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(nodes)) {
		findings = append(findings, installation.Finding{
			Status: installation.Weak, What: fenceableMachines, Remedy: repair(fencing.Reason(reason), nodes[reason]),
			Message: reason + ": nodefence could not fence these nodes if they failed now: " + cli.JoinNames(nodes[reason]),
		})
	}
	return findings
}

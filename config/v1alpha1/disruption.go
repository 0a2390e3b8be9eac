package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// Disruption describes what a node failure affects. Long lists are truncated, and their totals are recorded
// separately.
type Disruption struct {
	// When this snapshot was taken.
	// +optional
	RecordedAt *metav1.MicroTime `json:"recordedAt,omitempty"`
	// Pods that must leave the node.
	// +optional
	Pods *Names `json:"pods,omitempty"`
	// Pods that tolerate the taint. They stay on the node, and so do their volumes.
	// +optional
	Staying *Names `json:"staying,omitempty"`
	// Volumes that must be detached from the node.
	// +optional
	Volumes *Names `json:"volumes,omitempty"`
	// Controllers of the pods that must leave, StatefulSets first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Controllers []PodController `json:"controllers,omitempty"`
	// Total number of those controllers.
	// +optional
	ControllersTotal int32 `json:"controllersTotal,omitempty"`
	// PodDisruptionBudgets that cover those pods. Budgets that allow no disruptions come first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Budgets []DisruptionBudget `json:"budgets,omitempty"`
	// Total number of those PodDisruptionBudgets.
	// +optional
	BudgetsTotal int32 `json:"budgetsTotal,omitempty"`
	// Other nodes whose drain is blocked because this node's pods use up a PodDisruptionBudget.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Drains []WaitingDrain `json:"drains,omitempty"`
	// What nodefence could not read, if the snapshot is incomplete.
	// +optional
	Problem string `json:"problem,omitempty"`
}

// Names is a list of names that may be truncated, with its full length.
type Names struct {
	// Length of the full list.
	Total int32 `json:"total"`
	// First names of the list.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Names []string `json:"names,omitempty"`
}

// PodController is the controller of some pods on the node.
type PodController struct {
	// Kind of the controller, such as StatefulSet, Deployment or Job. Pod means a pod that no controller recreates.
	Kind string `json:"kind"`
	// Namespace and name of the controller.
	Name string `json:"name"`
	// Number of its pods on the node.
	Pods int32 `json:"pods"`
}

// DisruptionBudget is a PodDisruptionBudget that covers pods on the node.
type DisruptionBudget struct {
	// Namespace and name of the PodDisruptionBudget.
	Name string `json:"name"`
	// Number of pods on the node that it covers.
	Pods int32 `json:"pods"`
	// Number of disruptions that it allowed when the case was opened.
	AllowedBefore int32 `json:"allowedBefore"`
	// Number of disruptions that it allowed when nodefence last checked.
	AllowedNow int32 `json:"allowedNow"`
}

// WaitingDrain is a cordoned node that cannot be drained because a PodDisruptionBudget allows no disruptions.
type WaitingDrain struct {
	// Name of the cordoned node.
	Node string `json:"node"`
	// Namespace and name of the PodDisruptionBudget.
	Budget string `json:"budget"`
	// Number of pods on the cordoned node that the PodDisruptionBudget covers.
	Pods int32 `json:"pods"`
}

func fromDisruption(d fencing.Disruption) *Disruption {
	out := &Disruption{
		RecordedAt: micro(d.RecordedAt), Pods: fromNames(d.Pods), Staying: fromNames(d.Staying), Volumes: fromNames(d.Volumes),
		ControllersTotal: int32(d.OwnersTotal), BudgetsTotal: int32(d.BudgetsTotal), Problem: d.Problem,
	}
	for _, o := range d.Owners {
		out.Controllers = append(out.Controllers, PodController{Kind: o.Kind, Name: o.Name, Pods: int32(o.Pods)})
	}
	for _, b := range d.Budgets {
		out.Budgets = append(out.Budgets, DisruptionBudget{Name: b.Name, Pods: int32(b.Pods), AllowedBefore: int32(b.Before), AllowedNow: int32(b.Now)})
	}
	for _, w := range d.Drains {
		out.Drains = append(out.Drains, WaitingDrain{Node: w.Node, Budget: w.Budget, Pods: int32(w.Pods)})
	}
	return out
}

func (d *Disruption) toDisruption() fencing.Disruption {
	out := fencing.Disruption{
		RecordedAt: timeOf(d.RecordedAt), Pods: d.Pods.toNames(), Staying: d.Staying.toNames(), Volumes: d.Volumes.toNames(),
		OwnersTotal: int(d.ControllersTotal), BudgetsTotal: int(d.BudgetsTotal), Problem: d.Problem,
	}
	for _, c := range d.Controllers {
		out.Owners = append(out.Owners, fencing.Owner{Kind: c.Kind, Name: c.Name, Pods: int(c.Pods)})
	}
	for _, b := range d.Budgets {
		out.Budgets = append(out.Budgets, fencing.PDBRecord{Name: b.Name, Pods: int(b.Pods), Before: int(b.AllowedBefore), Now: int(b.AllowedNow)})
	}
	for _, w := range d.Drains {
		out.Drains = append(out.Drains, fencing.Drain{Node: w.Node, Budget: w.Budget, Pods: int(w.Pods)})
	}
	return out
}

func fromNames(n fencing.Names) *Names {
	if n.Total == 0 && len(n.First) == 0 {
		return nil
	}
	return &Names{Total: int32(n.Total), Names: append([]string(nil), n.First...)}
}

func (n *Names) toNames() fencing.Names {
	if n == nil {
		return fencing.Names{}
	}
	return fencing.Names{Total: int(n.Total), First: append([]string(nil), n.Names...)}
}

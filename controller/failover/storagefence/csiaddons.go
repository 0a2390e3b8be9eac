// Package storagefence cuts nodes off from their volumes through csi-addons' NetworkFence (S19). It gathers the facts from which
// package fencing decides, and carries out its actions.
//
//	csiaddons.go   the three kinds of csi-addons
//	addresses.go   which client addresses belong to a node
//	network.go     whether those addresses are complete
//	preflight.go   the same conditions, for nodefence check
//	coverage.go    whether a fence covers a node's workloads
//	fencer.go      the leader's view of the fences, and the actions
package storagefence

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/fencing"
)

// The types below are the parts that nodefence uses of csi-addons/kubernetes-csi-addons v0.14.0, api/csiaddons/v1alpha1.
var (
	csiAddons     = schema.GroupVersion{Group: "csiaddons.openshift.io", Version: "v1alpha1"}
	networkFences = csiAddons.WithResource("networkfences")
	fenceClasses  = csiAddons.WithResource("networkfenceclasses")
	addonsNodes   = csiAddons.WithResource("csiaddonsnodes")
)

type networkFence struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              networkFenceSpec `json:"spec"`
	Status            struct {
		Result  string `json:"result,omitempty"`
		Message string `json:"message,omitempty"`
	} `json:"status,omitzero"`
}

type networkFenceSpec struct {
	Class string   `json:"networkFenceClassName,omitempty"`
	State string   `json:"fenceState"`
	CIDRs []string `json:"cidrs"`
}

const (
	fenced   = "Fenced"
	unfenced = "Unfenced"
)

// successMessages maps a state to the message that reports it as reached. The status has no observed generation, so only
// the message shows which state a result is about.
var successMessages = map[string]string{fenced: "fencing operation successful", unfenced: "unfencing operation successful"}

// The annotations that mark a NetworkFence as nodefence's. A name may be too long for a label.
const (
	nodeAnnotation = "nodefence.io/node"
	uidAnnotation  = "nodefence.io/node-uid"
	bootAnnotation = "nodefence.io/boot-id"
	uuidAnnotation = "nodefence.io/system-uuid"
	caseAnnotation = "nodefence.io/case"
)

// newFence returns the object for one of a case's fences. It has no owner, because deleting it would not lift it.
func newFence(kase *fencing.Case, f fencing.IntendedFence, state string) (*unstructured.Unstructured, error) {
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&networkFence{
		TypeMeta: metav1.TypeMeta{APIVersion: csiAddons.String(), Kind: "NetworkFence"},
		ObjectMeta: metav1.ObjectMeta{Name: f.Name, Labels: map[string]string{"app.kubernetes.io/managed-by": "nodefence"}, Annotations: map[string]string{
			nodeAnnotation: kase.Node, uidAnnotation: kase.Storage.NodeUID, bootAnnotation: kase.Storage.BootID, uuidAnnotation: kase.Storage.SystemUUID, caseAnnotation: kase.Name,
			"kubernetes.io/description": "Deleting this object does not lift the fence. Only after the machine of node " + kase.Node + " has restarted, set spec.fenceState to Unfenced.",
		}},
		Spec: networkFenceSpec{Class: f.Class, State: state, CIDRs: f.CIDRs},
	})
	return &unstructured.Unstructured{Object: object}, err
}

// node returns the node that nodefence created the fence for, or "" for someone else's fence.
func (f *networkFence) node() string { return f.Annotations[nodeAnnotation] }

func (f *networkFence) facts() fencing.StorageFence {
	out := fencing.StorageFence{
		Name: f.Name, StorageTarget: fencing.StorageTarget{Class: f.Spec.Class, CIDRs: slices.Sorted(slices.Values(f.Spec.CIDRs))},
		Case: f.Annotations[caseAnnotation], NodeUID: f.Annotations[uidAnnotation], BootID: f.Annotations[bootAnnotation], SystemUUID: f.Annotations[uuidAnnotation],
		Lifting: f.Spec.State != fenced,
	}
	if f.Status.Result == "Succeeded" {
		message, known := successMessages[f.Spec.State]
		out.Done = known && f.Status.Message == message
	} else {
		out.Message = fencing.Truncate(f.Status.Message, fencing.MaxRawLength)
	}
	return out
}

// listFences returns everyone's NetworkFences, without those being deleted, which csi-addons no longer acts on.
func listFences(ctx context.Context, client dynamic.Interface) ([]networkFence, error) {
	all, err := list[networkFence](ctx, client, networkFences)
	return slices.DeleteFunc(all, func(f networkFence) bool { return f.DeletionTimestamp != nil }), err
}

type fenceClass struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Provisioner string            `json:"provisioner"`
		Parameters  map[string]string `json:"parameters"`
	} `json:"spec"`
}

// addonsNode is a CSIAddonsNode: one pod of a CSI driver on one node.
type addonsNode struct {
	Spec struct {
		Driver struct {
			Name   string `json:"name"`
			NodeID string `json:"nodeID"`
		} `json:"driver"`
	} `json:"spec"`
	Status struct {
		State        string   `json:"state"`
		Capabilities []string `json:"capabilities"`
		Classes      []struct {
			Name    string `json:"networkFenceClassName"`
			Clients []struct {
				CIDRs []string `json:"cidrs"`
			} `json:"ClientDetails"`
		} `json:"networkFenceClientStatus"`
	} `json:"status"`
}

// list reads all objects of a resource from the API server, one page at a time.
func list[T any](ctx context.Context, client dynamic.Interface, resource schema.GroupVersionResource) (all []T, err error) {
	for opts := (metav1.ListOptions{Limit: 500}); ; {
		page, err := client.Resource(resource).List(ctx, opts)
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			return nil, fmt.Errorf("list %s (requires csi-addons, and the Helm value storage or the permissions that nodefence manifests rbac/storage/storage.yaml prints): %w", resource.Resource, err)
		}
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource.Resource, err)
		}
		for i := range page.Items {
			var t T
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(page.Items[i].Object, &t); err != nil {
				return nil, fmt.Errorf("read %s %s: %w", resource.Resource, page.Items[i].GetName(), err)
			}
			all = append(all, t)
		}
		if opts.Continue = page.GetContinue(); opts.Continue == "" {
			return all, nil
		}
	}
}

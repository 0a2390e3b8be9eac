package workloads

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// maxQuoted bounds quoted text, in bytes, so that a wait reason fits its field.
const maxQuoted = 400

// ownerResources maps the kinds that nodefence can read to their resources.
var ownerResources = map[string]schema.GroupVersionResource{
	"StatefulSet":  {Group: "apps", Version: "v1", Resource: "statefulsets"},
	"Deployment":   {Group: "apps", Version: "v1", Resource: "deployments"},
	"ReplicaSet":   {Group: "apps", Version: "v1", Resource: "replicasets"},
	"Job":          {Group: "batch", Version: "v1", Resource: "jobs"},
	virtualMachine: {Group: "kubevirt.io", Version: "v1", Resource: "virtualmachines"},
	instance:       {Group: "kubevirt.io", Version: "v1", Resource: "virtualmachineinstances"},
}

// owner holds the fields that nodefence uses of any kind in ownerResources.
type owner struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Replicas *int `json:"replicas"`
		Ordinals struct {
			Start int `json:"start"`
		} `json:"ordinals"`
		Suspend     bool   `json:"suspend"`
		Running     *bool  `json:"running"`
		RunStrategy string `json:"runStrategy"`

		PodReplacementPolicy string `json:"podReplacementPolicy"`
	} `json:"spec"`
	Status struct {
		Active          int              `json:"active"`
		Conditions      []ownerCondition `json:"conditions"`
		Phase           string           `json:"phase"`
		NodeName        string           `json:"nodeName"`
		PrintableStatus string           `json:"printableStatus"`
	} `json:"status"`
}

type ownerCondition struct {
	Type    string `json:"type"`
	Status  string `json:"status"`
	Message string `json:"message"`
}

func (t *Tracker) readOwner(ctx context.Context, kind, namespace, name string) (*owner, error) {
	u, err := t.Kube.Dynamic.Resource(ownerResources[kind]).Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	o := &owner{}
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, o)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s %s/%s: %w", kind, namespace, name, err)
	}
	return o, nil
}

// condition returns the first true condition of one of the types.
func (o *owner) condition(types ...string) (ownerCondition, bool) {
	for _, c := range o.Status.Conditions {
		if c.Status == string(metav1.ConditionTrue) && slices.Contains(types, c.Type) {
			return c, true
		}
	}
	return ownerCondition{}, false
}

// wanted returns how many running pods the owner still wants. For a StatefulSet it counts only the
// lost pods, as kube.Cluster.Replicas does.
func (o *owner) wanted(w *fencing.WorkloadOutage) (n int) {
	replicas := ptr.Deref(o.Spec.Replicas, 1)
	_, done := o.condition("Complete", "Failed")
	switch {
	case o.DeletionTimestamp != nil, w.Kind == "Job" && (done || o.Spec.Suspend), w.Kind == virtualMachine && o.stopped():
		return 0
	case w.Kind == "Job":
		return max(1, o.Status.Active)
	case w.Kind != "StatefulSet":
		return replicas
	}
	for _, pod := range w.Pods.First {
		ordinal, err := strconv.Atoi(strings.TrimPrefix(pod, w.Name+"-"))
		if first := o.Spec.Ordinals.Start; err != nil || ordinal >= first && ordinal < first+replicas {
			n++
		}
	}
	return n
}

// diagnoseOwner explains a workload that lacks pods, although none is waiting to start. If its
// controller cannot be read, nothing is known: the workload may simply have been deleted.
func (t *Tracker) diagnoseOwner(ctx context.Context, p *downWorkload) (diagnosis, error) {
	if _, known := ownerResources[p.Kind]; !known || p.Kind == instance && p.StaysDown == "" { // Its controller deletes a failed instance.
		return diagnosis{}, nil
	}
	if n, there := t.Kube.Node(p.Node); !p.scan.Left && there && !kube.IsReady(n) {
		return diagnosis{}, nil // The node has failed again, and its new case covers these pods.
	}
	o, err := t.readOwner(ctx, p.Kind, p.Namespace, p.Name)
	switch {
	case apierrors.IsNotFound(err):
		return diagnosis{unwanted: true}, nil
	case apierrors.IsForbidden(err):
		return diagnosis{}, nil
	case err != nil:
		return diagnosis{}, err
	}
	switch wanted := o.wanted(&p.WorkloadOutage); {
	case wanted <= p.scan.Running:
		return diagnosis{unwanted: true}, nil
	case wanted <= p.scan.Others && p.Blocked() && p.scan.Running == 0:
		// The other node's case finds a pod that was never ready, and will not warn about it.
		return diagnosis{waitsFor: "its replacement pod to leave another failed node"}, nil
	case wanted <= p.scan.Others+p.scan.Returned:
		return diagnosis{}, nil // The pods are on another failed node.
	}
	why := "its controller, which has created no replacement pod"
	switch {
	case p.Kind == instance:
		why = "someone to recreate it, because " + p.StaysDown
	case p.Kind == virtualMachine && o.staysDown() != "":
		why = "someone to start it, because " + o.staysDown()
	}
	if c, failed := o.condition("ReplicaFailure", "Failure"); failed {
		why += ": " + quote(c.Message)
	}
	return diagnosis{waitsFor: why}, nil
}

func quote(s string) string { return fencing.Truncate(strings.Join(strings.Fields(s), " "), maxQuoted) }

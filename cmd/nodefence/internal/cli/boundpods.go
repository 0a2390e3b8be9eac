package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// RefuseBoundPods returns an error if Drain would evict a pod that is bound to the node, or if that cannot be ruled out. Such a pod
// would be down until the node returns, and no alert would report that. command is the caller's command line without --drain.
//
// A pod is bound if no other node that is open to it satisfies the node affinity of the pod and of its volumes. Pod anti-affinity and
// capacity are not predicted.
func RefuseBoundPods(ctx context.Context, k *kube.Cluster, node, command string) error {
	bound, err := boundPods(ctx, k, node)
	alternative := fmt.Sprintf("\n  kubectl drain %[1]s --ignore-daemonsets --delete-emptydir-data\n  %[2]s\n  kubectl uncordon %[1]s", node, command)
	switch {
	case err != nil:
		return fmt.Errorf("--drain: whether the pods can run on another node was not checked: %w; only if they may be down until %s returns, run:%s", err, node, alternative)
	case len(bound) > 0:
		return fmt.Errorf("--drain: these pods can run on no other node, so they would be down until %s returns: %s; "+
			"choose another node or, only if that outage is acceptable, run:%s", node, PodNames(bound), alternative)
	}
	return nil
}

func boundPods(ctx context.Context, k *kube.Cluster, node string) (bound []corev1.Pod, _ error) {
	pods, err := k.MovablePods(ctx, node)
	if err != nil {
		return nil, err
	}
	nodes, err := k.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	for i := range pods {
		p := &pods[i]
		if !Reschedulable(p) {
			continue
		}
		required, err := affinitiesOf(ctx, k.Client, p)
		if err != nil {
			return nil, err
		}
		suits := func(n corev1.Node) bool {
			return n.Name != node && AcceptsPods(&n, p.Spec.Tolerations) && required.match(&n)
		}
		if len(required) > 0 && !slices.ContainsFunc(nodes.Items, suits) {
			bound = append(bound, *p)
		}
	}
	return bound, nil
}

// AcceptsPods reports whether the node is Ready, is not cordoned, and has no taint that repels a pod with these tolerations.
func AcceptsPods(n *corev1.Node, tolerations []corev1.Toleration) bool {
	repels := func(taint corev1.Taint) bool {
		tolerates := func(t corev1.Toleration) bool { return t.ToleratesTaint(klog.Background(), &taint, false) }
		return taint.Effect != corev1.TaintEffectPreferNoSchedule && !slices.ContainsFunc(tolerations, tolerates)
	}
	return kube.IsReady(n) && !n.Spec.Unschedulable && !slices.ContainsFunc(n.Spec.Taints, repels)
}

// affinity is a requirement for a pod's node.
type affinity interface {
	Match(*corev1.Node) (bool, error)
}

type affinities []affinity

func (all affinities) match(n *corev1.Node) bool {
	return !slices.ContainsFunc(all, func(a affinity) bool {
		matches, _ := a.Match(n) // The scheduler cannot satisfy an invalid term either.
		return !matches
	})
}

// affinitiesOf returns the required node affinities of a pod and of its claims' volumes. A generic ephemeral volume is replaced
// together with its pod, so it binds nothing.
func affinitiesOf(ctx context.Context, api kube.API, p *corev1.Pod) (all affinities, _ error) {
	a := p.Spec.Affinity
	hasAffinity := a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil
	if hasAffinity || len(p.Spec.NodeSelector) > 0 {
		all = append(all, nodeaffinity.GetRequiredNodeAffinity(p))
	}
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}
		required, err := volumeAffinity(ctx, api, p.Namespace, v.PersistentVolumeClaim.ClaimName)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("read the volume of claim %s/%s: %w", p.Namespace, v.PersistentVolumeClaim.ClaimName, err)
		}
		if required != nil {
			all = append(all, nodeaffinity.NewLazyErrorNodeSelector(required))
		}
	}
	return all, nil
}

// volumeAffinity returns the node affinity of a claim's volume, or nil.
func volumeAffinity(ctx context.Context, api kube.API, namespace, name string) (*corev1.NodeSelector, error) {
	claim, err := api.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil || claim.Spec.VolumeName == "" {
		return nil, err
	}
	pv, err := api.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil || pv.Spec.NodeAffinity == nil {
		return nil, err
	}
	return pv.Spec.NodeAffinity.Required, nil
}

// FlagsWithoutDrain returns the flags that the user has given to cmd, each after a space. It omits --drain, and the flags that
// RepeatClusterFlags adds.
func FlagsWithoutDrain(cmd *cobra.Command) (text string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if slices.Contains([]string{"drain", "kubeconfig", "context"}, f.Name) {
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		separator := " "
		if f.NoOptDefVal != "" {
			separator = "="
		}
		for _, value := range values {
			text += " --" + f.Name + separator + cmdline.Quote(value)
		}
	})
	return text
}

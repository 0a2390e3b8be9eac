package story

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// LongRecord stores the closed cases of several years. It keeps the newest in full, and the rest as summaries. Each
// case affects two workloads in one of many namespaces.
func LongRecord(ctx context.Context, w *World, stored, whole int) error {
	w.summaries = stored
	return w.StoreAll(ctx, v1alpha1.FencingCases, stored, func(i int) metav1.Object { return pastCase(i, i < whole) })
}

// RecordMachines creates the fleet's FencingMachines, which the periodic check would take 15 minutes to do.
func (f *Fleet) RecordMachines(ctx context.Context) error {
	nodes, err := f.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: fleetLabel})
	if err != nil {
		return err
	}
	return f.w.StoreAll(ctx, v1alpha1.FencingMachines, len(nodes.Items), func(i int) metav1.Object {
		m := knownMachine(&nodes.Items[i], nodes.Items[i].UID)
		m.Status.ProofWindowSeconds = int64(shortWindow / time.Second)
		if f.options.DefaultProof {
			m.Status.ProofWindowSeconds = int64(Defaults().Hold / time.Second)
		}
		if ports := f.options.Ports; ports != nil {
			m.Status.Kubelet = ports.checked(&nodes.Items[i])
		}
		return m
	})
}

func knownMachine(n *corev1.Node, uid types.UID) *v1alpha1.FencingMachine {
	now := metav1.Now()
	return &v1alpha1.FencingMachine{
		TypeMeta:   ofKind("FencingMachine").TypeMeta,
		ObjectMeta: metav1.ObjectMeta{Name: n.Name, OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: uid}}},
		Status: v1alpha1.FencingMachineStatus{
			NodeUID: string(uid), Group: "fleet", Mode: "Confirm",
			Conditions: []metav1.Condition{{Type: "Fenceable", Status: metav1.ConditionTrue, Reason: "Ready", Message: "the machine could be fenced if the node failed now", LastTransitionTime: now}},
			Providers:  []v1alpha1.MachineProvider{{Provider: "fleet", Address: n.Annotations[fleetAddress], Path: "ipmi " + strings.Replace(n.Annotations[fleetAddress], ":", " ", 1), UUID: n.Status.NodeInfo.SystemUUID, RestorePolicy: "AlwaysOff", LearnedAt: &now, ProvedAt: &now}},
		},
	}
}

// StoreAll creates count objects, each with its status.
func (w *World) StoreAll(ctx context.Context, of schema.GroupVersionResource, count int, numbered func(int) metav1.Object) error {
	cfg := w.Cluster.RESTConfig()
	cfg.QPS = -1
	client, err := dynamic.NewForConfig(cfg)
	if err != nil {
		return err
	}
	resource := client.Resource(of)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(fleetConcurrency)
	for i := range count {
		g.Go(func() error {
			o := numbered(i)
			object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
			if err != nil {
				return err
			}
			made, err := resource.Create(ctx, &unstructured.Unstructured{Object: object}, metav1.CreateOptions{})
			if err != nil {
				return fmt.Errorf("create %s of %s: %w", o.GetName(), of.Resource, err)
			}
			made.Object["status"] = object["status"]
			_, err = resource.UpdateStatus(ctx, made, metav1.UpdateOptions{})
			return err
		})
	}
	return g.Wait()
}

// pastCase returns the i-th closed case. A full one has about 13 kB, like those that the scenarios produce.
func pastCase(i int, whole bool) *v1alpha1.FencingCase {
	at := func(after time.Duration) *metav1.MicroTime {
		t := metav1.NewMicroTime(time.Now().Add(-time.Duration(i+1) * time.Hour).Add(after).Truncate(time.Microsecond))
		return &t
	}
	node := fmt.Sprintf("past-%04d", i)
	shop := fmt.Sprintf("team-%d", i%200)
	s := v1alpha1.FencingCaseStatus{
		State: "Closed", Group: "workers", OpenedAt: at(15 * time.Second), ClosedAt: at(5 * time.Minute), SummarizedAt: at(time.Hour),
		Verdict:  &v1alpha1.Verdict{Kind: "Off", Reason: "ProvedOff", Message: "8 consecutive Off readings by bmc", Provider: "bmc", Since: at(50 * time.Second)},
		Taint:    &v1alpha1.Taint{Provider: "bmc", IntendedAt: at(50 * time.Second), AppliedAt: at(51 * time.Second), EvacuatedAt: at(60 * time.Second), RemovedAt: at(5 * time.Minute)},
		Timeline: []v1alpha1.TimelineEntry{{At: *at(5 * time.Minute), Severity: "Info", Reason: "NodeRecovered", Message: "the node is Ready again after a restart"}},
	}
	for _, name := range []string{"db", "web"} {
		s.Workloads = append(s.Workloads, v1alpha1.WorkloadOutage{
			Kind: "StatefulSet", Namespace: shop, Name: name, Pods: v1alpha1.Names{Total: 1, Names: []string{name + "-0"}},
			DownSince: at(0), ReleasedAt: at(52 * time.Second), RunsSince: at(80 * time.Second), RunsOn: &v1alpha1.Names{Total: 1, Names: []string{"past-0000"}},
		})
	}
	s.Namespaces = v1alpha1.NamespacesOf(s.Workloads)
	if whole {
		s.SummarizedAt = nil
		s.ZippedJournal = []byte(strings.Repeat(rand.Text(), 120))
		for n := range 15 {
			s.Timeline = append(s.Timeline, v1alpha1.TimelineEntry{At: *at(time.Duration(n) * time.Second), Severity: "Info", Reason: "Verdict", Message: "the machine reads Off, not yet proved: " + rand.Text()})
		}
		history := v1alpha1.Witness{Provider: "bmc"}
		for n := range 20 {
			history.Readings = append(history.Readings, v1alpha1.Reading{Provider: "bmc", Driver: "redfish", Address: "https://192.0.2.1", AskedAt: *at(time.Duration(n) * time.Second), Power: "Off", Identity: "Proved", Raw: `{"PowerState":"Off"}`})
		}
		s.Witnesses = []v1alpha1.Witness{history}
	}
	return &v1alpha1.FencingCase{
		TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingCase"},
		ObjectMeta: metav1.ObjectMeta{Name: node + "-0edef49e62", Labels: map[string]string{"nodefence.io/node": node}},
		Spec:       v1alpha1.FencingCaseSpec{NodeName: node, NodeUID: "uid-of-" + node}, Status: s,
	}
}

// RunCLI runs a nodefence command as the administrator, and returns its output and duration.
func (w *World) RunCLI(ctx context.Context, args ...string) (out string, took time.Duration, err error) {
	begin := time.Now()
	out, err = output(ctx, w.binary, append(args, "--kubeconfig", w.Cluster.Kubeconfig())...)
	return out, time.Since(begin), err
}

// Kubectl is like RunCLI, for kubectl.
func (w *World) Kubectl(ctx context.Context, args ...string) (out string, took time.Duration, err error) {
	begin := time.Now()
	out, err = output(ctx, w.Cluster.Binaries().Kubectl, append(args, "--kubeconfig", w.Cluster.Kubeconfig())...)
	return out, time.Since(begin), err
}

package resettest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/kube/kubetest"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// world has three control plane nodes, of which n1 is tested. Its agent never responds; test/watchdog covers a working
// agent.
type world struct {
	nodes  [3]corev1.Node
	leases [3]coordinationv1.Lease
	pod    corev1.Pod
	drain  bool
}

func newWorld() *world {
	w := &world{pod: corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Controller: ptr.To(true)}}},
		Spec:       corev1.PodSpec{NodeName: "n1", Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}},
	}}
	for i, name := range []string{"n1", "n2", "n3"} {
		w.nodes[i].ObjectMeta = metav1.ObjectMeta{Name: name, Labels: map[string]string{"node-role.kubernetes.io/control-plane": ""}}
		w.nodes[i].Status = corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{BootID: "boot"}, Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
		w.leases[i].ObjectMeta = metav1.ObjectMeta{Name: name, Namespace: corev1.NamespaceNodeLease}
		w.leases[i].Spec.RenewTime = ptr.To(metav1.NowMicro())
	}
	w.leases[0].Namespace = protocol.Namespace
	w.leases[0].Annotations = map[string]string{protocol.StatementKey: `{"version":1,"bootID":"boot"}`}
	return w
}

// TestRefusals checks that a refused test leaves neither an order nor a cordon, and that the node stays cordoned if
// the outcome of an order is unknown.
func TestRefusals(t *testing.T) {
	const requested = "stays cordoned"
	mounts := func(w *world) {
		w.pod.Spec.Volumes[0].VolumeSource = corev1.VolumeSource{NFS: &corev1.NFSVolumeSource{}}
	}
	for _, c := range []struct {
		want   string
		change func(*world)
	}{
		{requested, func(*world) {}},
		{requested, func(w *world) { mounts(w); w.pod.Status.Phase = corev1.PodSucceeded }},
		{"running on the node: shop/db-0", mounts},
		{"running on the node: shop/db-0", func(w *world) { mounts(w); w.drain, w.pod.OwnerReferences = true, nil }},
		{"did not finish (shop/db-0)", func(w *world) { mounts(w); w.drain = true }},
		{"the disruption budget says no", func(w *world) { w.drain = true }},
		{"nodefence watchdog test n1\n  kubectl uncordon n1", func(w *world) {
			w.drain, w.pod.Spec.NodeSelector = true, map[string]string{"only": "n1"}
		}},
		{"S7", func(w *world) { w.nodes[1].Status.Conditions = nil }},
		{"S7", func(w *world) { w.nodes[1].Labels = nil }},
		{"S7", func(w *world) { w.nodes[1].Spec.Unschedulable = true }},
		{"S7", func(w *world) { w.leases[1].Spec.RenewTime.Time = time.Now().Add(-time.Minute) }},
		{"systemd has it", func(w *world) {
			w.leases[0].Annotations[protocol.StatementKey] = `{"version":1,"bootID":"boot","unsuited":true,"why":"systemd has it"}`
		}},
		{"no agent has run on", func(w *world) { w.leases[0].Name = "other" }},
		{"since its machine booted", func(w *world) { w.nodes[0].Status.NodeInfo.BootID = "next" }},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld()
			c.change(w)
			client := kubetest.New(t, &w.nodes[0], &w.nodes[1], &w.nodes[2], &w.leases[0], &w.leases[1], &w.leases[2], &w.pod)
			client.PrependReactor("create", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
				return true, nil, apierrors.NewTooManyRequests("the disruption budget says no", 0)
			})
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			_, err := Runner{Client: client, Node: "n1", Drain: w.drain, Progress: io.Discard}.Run(ctx)
			n, _ := client.CoreV1().Nodes().Get(t.Context(), "n1", metav1.GetOptions{})
			l, _ := client.CoordinationV1().Leases(protocol.Namespace).Get(t.Context(), w.leases[0].Name, metav1.GetOptions{})
			proceeds := c.want == requested
			if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, ErrRefused) == proceeds || n.Spec.Unschedulable != proceeds || (l.Annotations[protocol.TestRequestKey] != "") != proceeds {
				t.Errorf("want %q, got %v; cordoned: %t; Lease annotations: %v", c.want, err, n.Spec.Unschedulable, l.Annotations)
			}
		})
	}
}

// An order would make the agent discard its last test, so an unsuited machine must get neither an order nor a drain.
func TestUnsuitedMachineIsNotDrained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		statement, err := json.Marshal(protocol.Statement{Version: protocol.Version, BootID: "boot", Unsuited: true, Why: protocol.Unreliable("iamt_wdt")})
		if err != nil {
			t.Fatal(err)
		}
		w.leases[0].Annotations[protocol.StatementKey] = string(statement)
		client := kubetest.New(t, &w.nodes[0], &w.nodes[1], &w.nodes[2], &w.leases[0], &w.leases[1], &w.leases[2], &w.pod)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		_, err = Runner{Client: client, Node: "n1", Drain: true, Progress: io.Discard}.Run(ctx)
		if !errors.Is(err, ErrRefused) || !strings.HasSuffix(err.Error(), protocol.Unreliable("iamt_wdt")) {
			t.Errorf("got %v, want a refusal with the agent's whole advice", err)
		}
		for _, a := range client.Actions() {
			if a.GetVerb() != "get" && a.GetVerb() != "list" {
				t.Errorf("got the request %s %s, want only reads", a.GetVerb(), a.GetResource().Resource)
			}
		}
	})
}

package main

import (
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
)

func TestStatusAndCheckListForgottenNodes(t *testing.T) {
	node := func(name string, ready corev1.ConditionStatus, age time.Duration, taints ...corev1.Taint) corev1.Node {
		return corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Taints: taints}, Status: corev1.NodeStatus{
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready, LastTransitionTime: metav1.NewTime(time.Now().Add(-age))}},
		}}
	}
	held := func(node, reason string) v1alpha1.FencingCase {
		return v1alpha1.FencingCase{
			TypeMeta:   metav1.TypeMeta{APIVersion: "nodefence.io/v1alpha1", Kind: "FencingCase"},
			ObjectMeta: metav1.ObjectMeta{Name: node}, Spec: v1alpha1.FencingCaseSpec{NodeName: node},
			Status: v1alpha1.FencingCaseStatus{State: "Suspected", Hold: &v1alpha1.Hold{Reason: reason}},
		}
	}
	const day = 24 * time.Hour
	routes, _ := fixtureRoutes(t, true)
	api := clitest.NewAPIServer(t, routes)
	api.Set("/api/v1/nodes", clitest.List("v1", "Node",
		node("broken", corev1.ConditionFalse, day),
		node("empty", corev1.ConditionUnknown, day),
		node("recent", corev1.ConditionUnknown, time.Minute),
		node("tainted", corev1.ConditionUnknown, day, corev1.Taint{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoExecute}),
		node("with-pod", corev1.ConditionUnknown, day),
		node("with-recent-replica", corev1.ConditionUnknown, day),
		node("with-replaced-replica", corev1.ConditionUnknown, day),
		node("without-case", corev1.ConditionUnknown, day),
	))
	api.Set(fencingAPI+"fencingcases", clitest.List("nodefence.io/v1alpha1", "FencingCase",
		held("empty", "NothingToMove"), held("with-pod", "Unreachable"), held("with-recent-replica", "Unreachable"), held("with-replaced-replica", "NothingToMove")))
	replica := func(overdue time.Duration) metav1.ObjectMeta {
		return metav1.ObjectMeta{
			Namespace: "default", Name: "web-bcdfg", DeletionTimestamp: new(metav1.NewTime(time.Now().Add(-overdue))),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", Controller: new(true)}},
		}
	}
	pods := map[string]metav1.ObjectMeta{
		"spec.nodeName=with-pod":              {Namespace: "default", Name: "db-0"},
		"spec.nodeName=with-recent-replica":   replica(day - time.Hour),
		"spec.nodeName=with-replaced-replica": replica(day + time.Hour),
	}
	api.Set("/api/v1/pods", clitest.Computed(func(r *http.Request) clitest.Response {
		if pod, found := pods[r.URL.Query().Get("fieldSelector")]; found {
			return clitest.List("v1", "Pod", corev1.Pod{ObjectMeta: pod})
		}
		return clitest.EmptyList("v1", "Pod")
	}))
	for _, args := range [][]string{{"status"}, {"check", "--config", configWith(t, "good")}} {
		out, errs, err := run(t, append(args, "--kubeconfig", api.Kubeconfig)...)
		text := strings.Join(strings.Fields(out+errs), " ")
		if want := "permanently off, run: kubectl delete node empty with-replaced-replica without-case"; !strings.Contains(text, want) {
			t.Errorf("%s: got error %v, want %q in\n%s%s", args[0], err, want, out, errs)
		}
	}
}

//go:build integration

package watchdog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	typed "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// agentOf registers a node, and returns a Lease client with the permissions of its agent.
func (r *room) agentOf(node string) typed.LeaseInterface {
	_, err := r.Cluster.Admin.CoreV1().Nodes().Create(r.t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}, metav1.CreateOptions{})
	must(r.t, err)
	cfg := rest.AnonymousClientConfig(r.Cluster.RESTConfig())
	cfg.BearerToken, cfg.QPS, cfg.ContentType = r.token(node), -1, "application/json"
	leases := kubernetes.NewForConfigOrDie(cfg).CoordinationV1().Leases(protocol.Namespace)
	r.await("an agent cannot write another's Lease", func() bool {
		_, err := leases.Create(r.t.Context(), named("other"), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil && strings.Contains(err.Error(), "only the Lease of its own node")
	})
	return leases
}

func named(name string) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"nodefence.io/armed": "true"}}}
}

// A peer that cannot list a node's open cases would excuse that node for ever.
func TestAgentCanListOpenCases(t *testing.T) {
	r := newRoom(t)
	r.agentOf("n1")
	r.want(0, "FencingCaseList", "kubectl get --as system:serviceaccount:nodefence-watchdog:nodefence-agent --raw "+
		"'/apis/nodefence.io/v1alpha1/fencingcases?fieldSelector=status.state%21%3DClosed&labelSelector=nodefence.io%2Fnode%3Dn1&resourceVersion=0'")
}

// TestRemoval checks that deleting everything at once leaves a running agent the permissions to disarm, and that this
// still holds after the agent was removed and installed again.
func TestRemoval(t *testing.T) {
	r := newRoom(t)
	pods := r.Cluster.Admin.CoreV1().Pods(protocol.Namespace)
	const remove = "nodefence watchdog manifests | kubectl delete --ignore-not-found -f -"
	for _, node := range []string{"first", "second"} {
		leases := r.agentOf(node)
		l, err := leases.Create(t.Context(), named(node), metav1.CreateOptions{})
		must(t, err)
		// The pod has an owner, so that the DaemonSet does not adopt it. Like an agent that has yet to disarm, it outlasts
		// the DaemonSet.
		n, err := r.Cluster.Admin.CoreV1().Nodes().Get(t.Context(), node, metav1.GetOptions{})
		must(t, err)
		_, err = pods.Create(t.Context(), &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Name: node, Labels: map[string]string{"app.kubernetes.io/name": "nodefence-agent"},
				OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node, UID: n.UID, Controller: new(true)}},
			},
			Spec: corev1.PodSpec{ServiceAccountName: "nodefence-agent", NodeName: node, Containers: []corev1.Container{{Name: "agent", Image: "none"}}},
		}, metav1.CreateOptions{})
		must(t, err)
		refusal := node + " may be armed"
		r.await("the namespace is protected", func() bool {
			_, out := r.shell("kubectl delete namespace nodefence-watchdog --dry-run=server")
			return strings.Contains(out, refusal)
		})
		r.want(1, refusal, remove)
		r.want(0, "Active", "kubectl get -n nodefence-watchdog namespace/nodefence-watchdog serviceaccount/nodefence-agent role/nodefence-agent rolebinding/nodefence-agent")
		l.Labels = nil
		_, err = leases.Update(t.Context(), l, metav1.UpdateOptions{})
		must(t, err)

		// The refused attempt has deleted the policy. Restore it, and remove everything in the documented order.
		r.install()
		r.await("the namespace is protected again", func() bool {
			_, out := r.shell("kubectl delete namespace nodefence-watchdog --dry-run=server")
			return strings.Contains(out, refusal)
		})
		r.want(0, "deleted", "kubectl delete daemonset nodefence-agent -n nodefence-watchdog --cascade=foreground")
		must(t, pods.Delete(t.Context(), node, *metav1.NewDeleteOptions(0)))
		r.await("the namespace can be deleted", func() bool {
			status, _ := r.shell("kubectl delete namespace nodefence-watchdog --dry-run=server")
			return status == 0
		})
		r.want(0, "deleted", remove)
		r.install()
	}
}

// BenchmarkRenewal measures the CPU time of the API server and etcd per Lease renewal, for an agent with eight peers and
// for a kubelet.
func BenchmarkRenewal(b *testing.B) {
	r := newRoom(b)
	agent := r.agentOf("n1")
	cfg := r.Cluster.KubeletConfig("n1")
	cfg.QPS = -1
	kubelet := kubernetes.NewForConfigOrDie(cfg).CoordinationV1().Leases(corev1.NamespaceNodeLease)
	used := func() time.Duration {
		times, err := r.Cluster.ProcessorTimes()
		must(b, err)
		return times["kube-apiserver"] + times["etcd"]
	}
	for name, leases := range map[string]typed.LeaseInterface{"agent": agent, "kubelet": kubelet} {
		l, err := leases.Create(b.Context(), named("n1"), metav1.CreateOptions{})
		must(b, err)
		b.Run(name, func(b *testing.B) {
			before := used()
			for b.Loop() {
				l.ManagedFields, l.Spec.RenewTime = nil, &metav1.MicroTime{Time: time.Now()}
				if name == "agent" {
					l.Annotations = map[string]string{protocol.StatementKey: fmt.Sprintf("%1300s", l.ResourceVersion)}
				}
				l, err = leases.Update(b.Context(), l, metav1.UpdateOptions{})
				must(b, err)
			}
			b.ReportMetric(float64((used()-before).Microseconds())/float64(b.N), "server-µs/op")
		})
	}
}

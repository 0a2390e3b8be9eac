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

// agentOf registers a node, and gives the Leases as its agent may use them.
func (r *room) agentOf(node string) typed.LeaseInterface {
	_, err := r.Cluster.Admin.CoreV1().Nodes().Create(r.t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}, metav1.CreateOptions{})
	must(r.t, err)
	cfg := rest.AnonymousClientConfig(r.Cluster.RESTConfig())
	cfg.BearerToken, cfg.QPS, cfg.ContentType = r.token(node), -1, "application/json"
	leases := kubernetes.NewForConfigOrDie(cfg).CoordinationV1().Leases(protocol.Namespace)
	r.await("an agent cannot write another's Lease", func() bool {
		_, err := leases.Create(r.t.Context(), named("other"), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil && strings.Contains(err.Error(), "its own node alone")
	})
	return leases
}

func named(name string) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"nodefence.io/armed": "true"}}}
}

// TestRemoval: whoever deletes everything at once leaves an armed agent what it needs to disarm.
func TestRemoval(t *testing.T) {
	r := newRoom(t)
	leases := r.agentOf("n1")
	l, err := leases.Create(t.Context(), named("n1"), metav1.CreateOptions{})
	must(t, err)
	r.await("the namespace is kept", func() bool {
		_, out := r.shell("kubectl delete namespace nodefence-watchdog --dry-run=server")
		return strings.Contains(out, "n1 is armed")
	})
	const remove = "nodefence watchdog manifests | kubectl delete --ignore-not-found -f -"
	r.want(1, "n1 is armed", remove)
	r.want(0, "Active", "kubectl get -n nodefence-watchdog namespace/nodefence-watchdog serviceaccount/nodefence-agent role/nodefence-agent rolebinding/nodefence-agent")
	l.Labels = nil
	_, err = leases.Update(t.Context(), l, metav1.UpdateOptions{})
	must(t, err)
	r.await("all is removed", func() bool { status, _ := r.shell(remove); return status == 0 })
}

// BenchmarkRenewal gives the processor time of API server and etcd for a renewal as long as that of an agent with eight peers,
// and for one of a kubelet.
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

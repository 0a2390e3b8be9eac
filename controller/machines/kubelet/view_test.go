package kubelet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
)

// outage is a cluster whose first third is down. Its handshakes cost nothing.
type outage struct {
	*Ports
	now    time.Time
	nodes  []*corev1.Node
	cases  []*fencing.Case
	policy fencing.Policy
}

// newOutage returns an outage in which a handshake with a failed node ends with failure, unless that is nil.
func newOutage(size int, failure error) *outage {
	k := &kube.Cluster{Nodes: cache.NewSharedIndexInformer(nil, &corev1.Node{}, 0, nil)}
	o := &outage{now: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), policy: fencing.DefaultPolicy()}
	o.Ports = &Ports{Clock: clock.New(func() time.Time { return o.now }), Kube: k, Memory: memory.New(k.UID)}
	down := map[netip.AddrPort]bool{}
	for i := range size {
		facts := fencing.NodeFacts{Name: o.addNode(kubeletAt(i)).Name, Exists: true, Ready: fencing.ReadyTrue}
		if i < size/3 {
			facts.Ready, down[kubeletAt(i)] = fencing.ReadyUnknown, true
			o.cases = append(o.cases, &fencing.Case{Node: facts.Name, State: fencing.Suspected})
		}
		o.Memory.Nodes.Set(facts, "", "", o.now)
	}
	o.Handshake = func(_ context.Context, a netip.AddrPort) (string, error) {
		if down[a] && failure != nil {
			return "", &net.OpError{Op: "dial", Err: failure}
		}
		return a.String(), nil
	}
	return o
}

func kubeletAt(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 20, byte(i / 250), byte(1 + i%250)}), 10250)
}

// addNode adds a node whose port the periodic check has verified. Its certificate is its address.
func (o *outage) addNode(address netip.AddrPort) *corev1.Node {
	n := &corev1.Node{}
	n.Name, n.UID, n.Status.NodeInfo.BootID = fmt.Sprintf("worker-%04d", len(o.nodes)), types.UID(fmt.Sprint(len(o.nodes))), "boot"
	n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address.Addr().String()}, {Type: corev1.NodeHostName, Address: n.Name}}
	n.Status.DaemonEndpoints.KubeletEndpoint.Port = int32(address.Port())
	_ = o.Kube.Nodes.GetStore().Add(n) // Only a missing name is an error.
	checked := &v1alpha1.MachineKubelet{BootID: "boot", Address: address.String(), Certificate: address.String()}
	o.Memory.Machines.Put(n.Name, v1alpha1.FencingMachineStatus{NodeUID: string(n.UID), Kubelet: checked}, &v1alpha1.FencingMachine{})
	o.nodes = append(o.nodes, n)
	return n
}

// probeAll probes every failed node in the next second.
func (o *outage) probeAll(ctx context.Context) {
	o.now = o.now.Add(minInterval)
	for _, c := range o.cases {
		o.Probe(ctx, c, &o.policy, []fencing.Source{{BMC: true}})
	}
}

func TestProbesFollowTheClusterWithinASecond(t *testing.T) {
	o := newOutage(9, nil)
	o.OwnNode = o.nodes[4].Name
	var mu sync.Mutex
	var probed []netip.AddrPort
	o.Handshake = func(_ context.Context, a netip.AddrPort) (string, error) {
		mu.Lock()
		defer mu.Unlock()
		probed = append(probed, a)
		return a.String(), nil
	}
	expectProbesOf := func(nodes ...int) {
		t.Helper()
		var want []netip.AddrPort
		for _, i := range nodes {
			want = append(want, kubeletAt(i))
		}
		probed = nil
		o.probeAll(t.Context())
		if slices.SortFunc(probed, netip.AddrPort.Compare); !slices.Equal(probed, want) {
			t.Errorf("got handshakes with %v, want %v", probed, want)
		}
	}
	expectProbesOf(0, 1, 2, 3, 5, 6)
	o.addNode(kubeletAt(1))
	o.Memory.Nodes.Set(fencing.NodeFacts{Name: o.nodes[3].Name, Exists: true, Ready: fencing.ReadyUnknown}, "", "", o.now)
	expectProbesOf(0, 2, 5, 6, 7)
	if v := o.viewWithin(minInterval); v.identifies(kubeletAt(1).String(), o.nodes[1]) || !v.identifies(kubeletAt(2).String(), o.nodes[2]) {
		t.Error("a certificate must identify its node exactly if no other node has it")
	}
}

func TestPeriodicCheckSeesANodeThatHasJustJoined(t *testing.T) {
	o := newOutage(1, nil)
	if _, err := o.Usable(o.nodes[0]); err == nil {
		t.Error("got no error for the only node")
	}
	if _, err := o.Usable(o.addNode(kubeletAt(1))); err != nil {
		t.Errorf("got the error %v for the second node, want none", err)
	}
}

// Otherwise the periodic check of a cluster without addresses would read every Node once for each node.
func TestPeriodicCheckSharesItsViewUnlessAnotherNodeCausesTheError(t *testing.T) {
	for name, change := range map[string]func(*corev1.NodeStatus){
		"usable":        func(*corev1.NodeStatus) {},
		"no port":       func(s *corev1.NodeStatus) { s.DaemonEndpoints.KubeletEndpoint.Port = 0 },
		"no address":    func(s *corev1.NodeStatus) { s.Addresses = nil },
		"only loopback": func(s *corev1.NodeStatus) { s.Addresses[0].Address = "127.0.0.1" },
	} {
		o := newOutage(3, nil)
		change(&o.nodes[0].Status)
		shared := o.viewWithin(minInterval)
		if _, err := o.Usable(o.nodes[0]); (err == nil) != (name == "usable") {
			t.Errorf("%s: got the error %v", name, err)
		}
		if o.viewWithin(minInterval) != shared {
			t.Errorf("%s: got a new view of the cluster, want the shared one", name)
		}
	}
}

// Without VerifiedBootID, neither silence nor a refusal shortens the wait before a power-off (S5).
func TestProbesShortenAWaitOnlyWithAThirdNode(t *testing.T) {
	for size, want := range map[int]string{2: "", 3: "boot"} {
		o := newOutage(size, nil)
		o.OwnNode = o.nodes[1].Name
		o.cases = []*fencing.Case{{Node: o.nodes[0].Name, State: fencing.Suspected}}
		o.probeAll(t.Context())
		if got := o.Facts(o.cases[0]); got.VerifiedBootID != want || !got.Answering {
			t.Errorf("with %d nodes: got %+v, want an answer and VerifiedBootID %q", size, got, want)
		}
	}
}

// The time per probe should be about the same at both sizes. It includes the share of one view of the cluster per second.
func BenchmarkProbe(b *testing.B) {
	for name, failure := range map[string]error{"silent": os.ErrDeadlineExceeded, "refused": syscall.ECONNREFUSED, "answers": nil} {
		for _, size := range []int{100, 5000} {
			b.Run(fmt.Sprintf("%s/nodes=%d", name, size), func(b *testing.B) {
				o := newOutage(size, failure)
				for b.Loop() {
					clear(o.runs) // A silent port would not be probed again.
					o.probeAll(b.Context())
				}
				b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(o.cases)), "ns/probe")
			})
		}
	}
}

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// registerAs lets node-1's kubelet register a new Node with the same system UUID once the machine is running. The old Node
// sends no further heartbeat.
func (p *product) registerAs(name string) {
	s, status := p.victim(), p.node("node-1").Status.DeepCopy()
	s.kubeletStopped = true
	var renewed time.Time
	p.observers = append(p.observers, func() {
		if !s.running() || time.Since(renewed) < leasePeriod {
			return
		}
		if p.node(name) == nil {
			n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: *status}
			n.Status.NodeInfo.BootID = bootID("node-1", s.State().Boots)
			setReady(n, corev1.ConditionTrue)
			p.create(nodesResource, n)
			p.create(leasesResource, &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: corev1.NamespaceNodeLease}})
			p.addWorkload(name)
		}
		renewed = time.Now()
		p.renewLease(name, renewed)
	})
	p.await(5*time.Minute, name+" registered", func() bool { return p.node(name) != nil })
}

func (p *product) expectRenameExplained(name string) {
	p.t.Helper()
	if !slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool {
		return a.firing() && a.pages() && a.concerns("node-1") && strings.Contains(fmt.Sprint(a.Annotations), name)
	}) {
		p.t.Errorf("got no page about node-1 that names %s, want one", name)
	}
}

func TestRenamedMachineKeepsRunning(t *testing.T) {
	t.Parallel()
	withProduct(t, site{mode: fenceMode, size: 4}, func(p *product) {
		p.resetMachine()
		p.registerAs("dhcp-17")
		p.run(time.Minute)
		p.killAllReplicas()
		if p.until(13*time.Minute, func() bool { return p.victim().Power() == lab.Off }) {
			p.t.Fatal("got a power-off of the machine that runs dhcp-17, want none")
		}
		p.expectRenameExplained("dhcp-17")
		p.losePower()
		p.await(usualFailover+coldReboot, "tainted", func() bool { return p.tainted("node-1") })
	})
}

// Deleting the old Node is the usual repair. It is safe only if the provider and the new Node both show a reboot.
func TestDeletingTheNodeOfARenamedMachine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		platform          platform
		reboots, critical bool
	}{{onRedfish, true, false}, {onRedfish, false, true}, {onIPMI, true, true}} {
		t.Run(fmt.Sprint(c.platform, " reboots ", c.reboots), func(t *testing.T) {
			withProduct(t, site{platform: c.platform, size: 4}, func(p *product) {
				if c.reboots {
					p.resetMachine()
				}
				p.registerAs("dhcp-17")
				p.run(3 * time.Minute)
				p.expectRenameExplained("dhcp-17")
				p.remove(nodesResource, "", "node-1")
				p.run(50 * time.Second) // The pod garbage collector waits.
				p.deletePods("node-1")
				p.deleteAttachments("node-1")
				p.run(time.Minute)
				if got := p.pagedCritically(); got != c.critical {
					p.t.Errorf("got a critical alert: %t, want %t", got, c.critical)
				}
			})
		})
	}
}

// Machines that all have one UUID are told apart by their serial numbers, so a Ready Node with that UUID protects no other.
func TestCommonUUIDIsNoRename(t *testing.T) {
	t.Parallel()
	config := strings.NewReplacer("mode: Confirm", "mode: Fence", "machine: {annotation: example.com/bmc}",
		"machine: {nodes: {node-1: {address: 192.0.2.1, serial: SN-node-1}, node-2: {address: 192.0.2.2, serial: SN-node-2}, node-3: {address: 192.0.2.3, serial: SN-node-3}}}",
	).Replace(surveying("15m"))
	withConfig(t, config+initSettings, func(w *world) {
		for _, node := range w.nodes {
			w.machine(node).set(func(m *machine) { m.uuid, m.serial = uuidOf("node-1"), "SN-"+node })
			w.changeNode(node, func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuidOf("node-1") })
		}
		w.start()
		w.run(3 * time.Minute)
		w.hang("node-1")
		w.await(7*time.Minute, "powered off and tainted", func() bool { return w.machine("node-1").timesPoweredOff() == 1 && w.tainted("node-1") })
	})
}

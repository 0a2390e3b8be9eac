package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

// startRebuiltGuest creates and boots a Proxmox guest with the name and VM ID of a deleted one. It returns the new UUID.
func (p *product) startRebuiltGuest(old pveapi.VM) (uuid string) {
	uuid = uuidOf(fmt.Sprint("node-", 50+numberOf(old.Name)))
	p.proxmox.Put(pveapi.VM{ID: old.ID, Name: old.Name, Node: old.Node, UUID: uuid, Status: "running"})
	s := p.servers[old.Name]
	s.vanished = false
	p.must(s.PowerOn(byTest))
	p.await(5*time.Minute, "booted", s.running)
	return uuid
}

// This follows "Rebuild a virtual machine" in docs/maintenance.md, as a script and as a slow operator would.
func TestDocumentedRebuildPagesNobody(t *testing.T) {
	t.Parallel()
	const node = "node-1"
	for name, s := range map[string]site{
		"a worker in Confirm mode": {size: 4},
		"an unattended worker":     {size: 4, mode: guideMode, followsManual: true},
		"a control plane node":     {size: 3, mode: guideMode, followsManual: true},
	} {
		for _, verifying := range []time.Duration{5 * time.Second, 20 * time.Minute} {
			t.Run(fmt.Sprint(name, ", ", verifying), func(t *testing.T) {
				t.Parallel()
				s := s
				s.platform = onProxmox
				withProduct(t, s, func(p *product) {
					oldNode, oldGuest := p.node(node).DeepCopy(), p.proxmox.Get(vmID(node))
					p.drainVictim(detached)
					p.run(5 * time.Second)
					p.deleteMachine(node)
					p.run(verifying)
					p.deleteNodeObject(node)
					oldNode.Status.NodeInfo.SystemUUID = p.startRebuiltGuest(oldGuest)
					p.createNodeForBoot(node, oldNode, corev1.ConditionTrue)
					p.awaitFenceable(3*time.Minute, node, "True Ready")
					p.run(20 * time.Minute)
					if i := slices.IndexFunc(p.alertmanager.all(), receivedAlert.pages); i >= 0 {
						t.Errorf("got the page %v, want none", p.alertmanager.all()[i])
					}
					p.timeFailover(node, 2*time.Minute)
				})
			})
		}
	}
}

// This follows "Reinstall a server's operating system" in docs/maintenance.md, with and without a new Node.
func TestDocumentedReinstallationPagesNobody(t *testing.T) {
	t.Parallel()
	const node = "node-1"
	for name, replacesNode := range map[string]bool{"the same Node": false, "a new Node": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, manualsSite(4), func(p *product) {
				oldNode := p.node(node).DeepCopy()
				p.drainVictim(detached)
				p.pauseVictim(2 * time.Hour)
				p.run(5 * time.Second)
				p.resetMachine()
				p.victim().bootsUntil = time.Now().Add(30 * time.Minute)
				p.run(20 * time.Minute)
				if replacesNode {
					p.deleteNodeObject(node)
				}
				p.await(15*time.Minute, "booted", p.victim().running)
				if replacesNode {
					p.createNodeForBoot(node, oldNode, corev1.ConditionTrue)
				}
				p.await(time.Minute, "Ready", func() bool { return ready(p.node(node)) == corev1.ConditionTrue })
				p.endPause()
				p.run(20 * time.Minute)
				p.awaitFenceable(time.Minute, node, "True Ready")
				if i := slices.IndexFunc(p.alertmanager.all(), receivedAlert.pages); i >= 0 {
					t.Errorf("got the page %v, want none", p.alertmanager.all()[i])
				}
			})
		})
	}
}

// If the Node stays, nodefence adopts nothing, but says first how to accept the new guest. node-3 runs the leader.
func TestRebuiltGuestThatKeepsItsNodeNeedsAnOperator(t *testing.T) {
	t.Parallel()
	for _, nodes := range [][]string{{"node-1"}, {"node-3"}, {"node-1", "node-2"}} {
		withProduct(t, site{platform: onProxmox}, func(p *product) {
			for _, node := range nodes {
				vm := p.proxmox.Get(vmID(node))
				vm.UUID = uuidOf(fmt.Sprint("node-", 50+numberOf(node)))
				p.proxmox.Put(vm)
				p.changeNode(node, func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = vm.UUID })
			}
			p.run(20 * time.Minute)
			const wayOut = "Only if you have verified that the machine was replaced or rebuilt, run kubectl delete fencingmachine "
			var texts []string
			for _, node := range nodes {
				p.awaitFenceable(time.Second, node, "False WrongMachine")
				texts = append(texts, p.fencingMachine(node).Status.Conditions[0].Message, p.eventsOf("Node", node, "NotFenceable")[0].message)
			}
			pages := slices.DeleteFunc(p.alertmanager.all(), func(a receivedAlert) bool { return !a.pages() })
			if len(pages) != 1 {
				t.Fatalf("%v: got the pages %v, want one", nodes, pages)
			}
			for _, text := range append(texts, fmt.Sprint(pages[0].Annotations)) {
				if !strings.Contains(text, wayOut) || strings.Contains(text, "cable") {
					t.Errorf("%v: got %q, want the way out as the first advice", nodes, text)
				}
			}
			for _, node := range nodes {
				p.remove(v1alpha1.FencingMachines, "", node)
				p.awaitFenceable(2*time.Minute, node, "True Ready") // A check that is in progress finishes first.
			}
		})
	}
}

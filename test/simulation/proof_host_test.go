package simulation

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// The BMC reports Off for good, but the host still refuses connections on the kubelet's port, so it is running.
func TestHostThatAnswersIsNotOff(t *testing.T) {
	t.Parallel()
	withInitAndMinimal(t, site{}, func(p *product) {
		p.servers["node-1"].kubeletStopped = true
		p.setFirmwareFaults("node-1", redfishbmc.ReadsOff, redfishbmc.ChassisPower("Off"))
		expectUntaintedFor(p, 5*time.Minute)
		p.expectPageSays("its host still answers")
		p.confirmFirstNode()
		expectUntaintedFor(p, time.Minute)
		p.losePower()
		p.await(time.Minute, "tainted once the host is silent", func() bool { return p.tainted("node-1") })
	})
}

// A kubelet has lost the API server. Its certificate identifies it, even after its address has been silent.
func TestKubeletThatAnswersAfterASilenceIsNotOff(t *testing.T) {
	t.Parallel()
	withProduct(t, site{size: 4}, func(p *product) {
		p.victim().disconnected, p.victim().isolated = true, true
		p.run(40 * time.Second)
		p.victim().isolated = false
		p.setFirmwareFaults("node-1", redfishbmc.ReadsOff, redfishbmc.ChassisPower("Off"))
		expectUntaintedFor(p, 4*time.Minute)
	})
}

// The BMC is unreachable, so only the port shows that the confirmation is mistaken.
func TestConfirmationNeedsForceWhileTheHostAnswers(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		p.setEndpointDown(1, true)
		p.stopKubelet()
		p.run(2 * time.Minute)
		p.confirmFirstNode()
		expectUntaintedFor(p, time.Minute)
		p.taintExcused = func(string) bool { return true }
		p.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1", Force: true})
		p.await(10*time.Second, "tainted", func() bool { return p.tainted("node-1") })
	})
}

// useMovableAddresses gives each node an InternalIP that another host can take, and waits for a periodic check. It returns what
// answers at each address. That machine's uuid stands for its certificate, and its port for the error of a connection.
func useMovableAddresses(p *product) map[string]*machine {
	hosts := map[string]*machine{}
	for _, node := range p.nodes {
		address := fmt.Sprint("192.0.2.", 200+numberOf(node))
		hosts[node] = &machine{uuid: uuidOf(node)}
		p.machines[address] = hosts[node]
		p.changeNode(node, func(n *corev1.Node) {
			n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address}}
		})
	}
	p.run(20 * time.Minute)
	return hosts
}

// Something other than the dead machine answers at its address. That must neither delay the failover nor page anyone.
func TestOtherDevicesAtTheAddressBlockNoFailover(t *testing.T) {
	t.Parallel()
	everywhere := func(change func(*machine)) func(*product, map[string]*machine) {
		return func(_ *product, hosts map[string]*machine) {
			for _, m := range hosts {
				m.set(change)
			}
		}
	}
	refusesAfter := func(first func(*machine)) func(*product, map[string]*machine) {
		return func(p *product, hosts map[string]*machine) {
			hosts["node-1"].set(first)
			p.scheduleIn(20*time.Second, func() { hosts["node-1"].set(func(m *machine) { m.port = syscall.ECONNREFUSED }) })
		}
	}
	for name, prepare := range map[string]func(*product, map[string]*machine){
		"a floating address": func(_ *product, hosts map[string]*machine) {
			hosts["node-1"].set(func(m *machine) { m.uuid = uuidOf("node-2") })
		},
		"a floating address whose new kubelet stops": refusesAfter(func(m *machine) { m.uuid = uuidOf("node-2") }),
		"a reused address":                           refusesAfter(func(m *machine) { m.port = errDropped }),
		"a firewall that rejects":                    everywhere(func(m *machine) { m.port = syscall.ECONNREFUSED }),
		"a firewall that drops":                      everywhere(func(m *machine) { m.port = errDropped }),
		"a port that was always blocked": func(p *product, hosts map[string]*machine) {
			everywhere(func(m *machine) { m.port = errDropped })(p, hosts)
			p.run(20 * time.Minute)
		},
		"a proxy that ends TLS": func(p *product, hosts map[string]*machine) {
			everywhere(func(m *machine) { m.uuid = "the proxy's certificate" })(p, hosts)
			p.run(20 * time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{}, func(p *product) {
				prepare(p, useMovableAddresses(p))
				p.timeFailover("node-1", time.Minute)
				if slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) {
					p.t.Error("got a page, want none")
				}
			})
		})
	}
}

// shrinkToTwoNodes deletes the Node of node-2, and waits for a periodic check.
func (p *product) shrinkToTwoNodes() {
	p.killReplica(p.replicaOn("node-2"))
	p.replicaPods = p.replicaPods[:1]
	p.remove(nodesResource, "", "node-2")
	p.servers["node-2"].kubeletStopped = true
	p.run(20 * time.Minute)
}

// A kubelet's certificate identifies it without a third node. A refusal or silence does not, so it neither blocks a failover
// nor shortens a wait.
func TestKubeletPortWithTwoNodes(t *testing.T) {
	t.Parallel()
	readOff := func(p *product) { p.setFirmwareFaults("node-1", redfishbmc.ReadsOff, redfishbmc.ChassisPower("Off")) }
	for name, scenario := range map[string]func(*product){
		"an answer refutes an Off": func(p *product) {
			p.victim().disconnected = true
			readOff(p)
			expectUntaintedFor(p, 4*time.Minute)
		},
		"a power loss fails over": func(p *product) { p.timeFailover("node-1", time.Minute) },
		"a refusal shortens no wait": func(p *product) {
			p.stopKubelet()
			expectUntaintedFor(p, startWithin)
		},
		"silence shortens no wait": func(p *product) {
			p.hangKernel()
			expectUntaintedFor(p, startWithin)
		},
	} {
		for _, mode := range []fencingMode{confirmMode, whenSilentMode} {
			t.Run(name+" in "+string(mode), func(t *testing.T) {
				t.Parallel()
				withProduct(t, site{mode: mode}, func(p *product) {
					for _, node := range p.nodes { // The quorum would forbid every power-off.
						p.changeNode(node, func(n *corev1.Node) { delete(n.Labels, "node-role.kubernetes.io/control-plane") })
					}
					p.shrinkToTwoNodes()
					scenario(p)
				})
			})
		}
	}
}

package simulation

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// pagerRings reports whether an alert that reaches a pager is firing.
func (p *product) pagerRings() bool {
	return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.pages() && a.firing() })
}

// countRequests starts a service on the host, and counts the requests that it accepts.
func (p *product) countRequests(host string) *atomic.Int64 { return p.countRequestsAt(host + ":80") }

func (p *product) countRequestsAt(address string) *atomic.Int64 {
	var requests atomic.Int64
	l := p.net.Listen(address)
	go func() { // It ends with the network.
		_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			_, _ = io.WriteString(w, `{"ok": true}`)
		}))
	}()
	return &requests
}

// storeURL creates a Secret with a URL, as the manual does for a channel.
func (w *world) storeURL(secret, url string) {
	w.create(secretsResource, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: electionNamespace, Name: secret}, Data: map[string][]byte{"url": []byte(url)}})
}

// restartWith restarts the replicas one after another with a new configuration.
func (p *product) restartWith(config string) {
	p.config = config
	for _, r := range slices.Clone(p.replicaPods) {
		r.process.cancel()
		p.run(20 * time.Second)
		r.backoff = 0
	}
	p.run(2 * time.Minute)
}

// Only the leader's machine survives, and the channel's URL is in a Secret.
func TestFormerLeaderReportsTheLossOfTheQuorum(t *testing.T) {
	t.Parallel()
	const host = "127.0.2.2"
	withProduct(t, site{platform: onIPMI}, func(p *product) {
		messages := p.countRequests(host)
		p.storeURL("pager", "ntfy://"+dnsName(host)+"/oncall?scheme=http")
		p.restartWith(p.config + "- {name: pager, kind: Shoutrrr, severity: Warning, credentials: {secret: {namespace: nodefence, name: pager}}}\n")
		survivor, before := p.leaderNode(), messages.Load()
		leader := p.replicaOn(survivor).process
		for _, node := range p.nodes {
			if node != survivor {
				p.must(p.servers[node].ForceOff(byTest))
			}
		}
		p.await(135*time.Second, "a message", func() bool { return messages.Load() > before })
		p.run(10 * time.Minute)
		if !p.pagerRings() {
			p.t.Error("got no open page after 10 minutes without a quorum, want one")
		}

		for _, node := range p.nodes {
			p.repair(node)
		}
		p.await(15*time.Minute, "a leader and no open page", func() bool { return p.leaderNode() != "" && !p.pagerRings() })
		if leader.ended() {
			p.t.Errorf("the former leader exited with %v, want it to keep running", leader.err)
		}
	})
}

// A proof that began in one term does not count in the replica's next term (S1).
func TestFormerLeaderStartsItsNextTermAfresh(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		leader := w.startSettled()
		w.crash("node-1")
		w.await(time.Minute, "suspected", func() bool { return w.state("node-1") == "Suspected" })
		w.failAPICalls(func(call) bool { return true })
		w.awaitEndOfTerm(leader)
		w.run(time.Minute)
		w.intercept(nil)
		w.await(2*time.Minute, "the leader again", leader.leads)
		if w.until(proofWindow-2*time.Second, func() bool { return w.tainted("node-1") }) {
			w.t.Error("got a taint before a proof window had passed in the new term, want none")
		}
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestPageDoesNotDependOnTheLeadersClock(t *testing.T) {
	t.Parallel()
	for _, skew := range []time.Duration{-10 * time.Minute, 10 * time.Minute} {
		t.Run(skew.String(), func(t *testing.T) {
			withProduct(t, site{platform: onIPMI}, func(p *product) {
				p.replicaOn(p.leaderNode()).process.setSkew(skew)
				p.run(time.Minute)
				p.hangKernel()
				p.await(3*time.Minute, "a page", p.pagerRings)
				if p.until(12*time.Minute, func() bool { return !p.pagerRings() }) {
					p.t.Error("the page ended while the machine hung, want it open")
				}
				p.repair("node-1")
				p.await(6*time.Minute, "the case closed", func() bool { return p.state("node-1") == "Closed" })
				p.await(30*time.Second, "the page resolved", func() bool { return !p.pagerRings() })
			})
		})
	}
}

// The other replica leads throughout, so the warning that the isolated one could not deliver is out of date.
func TestReconnectedReplicaDropsItsNoLeaderWarning(t *testing.T) {
	t.Parallel()
	for _, isolated := range []time.Duration{88 * time.Second, 92 * time.Second, 96 * time.Second, 110 * time.Second, 170 * time.Second, 5 * time.Minute} {
		t.Run(isolated.String(), func(t *testing.T) {
			withProduct(t, site{platform: onIPMI, leaderFails: true}, func(p *product) {
				p.victim().isolated = true
				p.run(isolated)
				p.victim().isolated = false
				p.run(4 * time.Minute)
				for _, a := range p.alertmanager.all() {
					if a.Labels["reason"] == string(fencing.ReasonNoLeader) {
						p.t.Errorf("got the alert %s, want none beside a working leader", a)
					}
				}
			})
		})
	}
}

// API servers restart one after another. That is critical only if it does not end. The timing is exact and the seed fixed, because a watch whose
// retries keep meeting an outage is down for a minute, which is critical too.
func TestBriefAPIOutagesRaiseNothingCritical(t *testing.T) {
	t.Parallel()
	for outages, want := range map[int]bool{3: false, 8: false, 14: false, 22: true} {
		t.Run(strconv.Itoa(outages), func(t *testing.T) {
			withProduct(t, site{platform: onIPMI, exactTiming: true, seed: 2}, func(p *product) {
				impaired := 0.0
				p.observers = append(p.observers, func() {
					for _, process := range p.processes {
						impaired += process.metric("nodefence_impaired")
					}
				})
				for range outages {
					p.apiFault = apiUnreachable
					p.run(15 * time.Second)
					p.apiFault = apiUp
					p.run(20 * time.Second)
				}
				p.run(3 * time.Minute)
				got := slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["severity"] == "critical" })
				if got != want || (impaired > 0) != want {
					p.t.Errorf("got a critical alert: %t, and nodefence_impaired for %v s, want them: %t", got, impaired, want)
				}
			})
		})
	}
}

// heartbeatsDuring counts the requests to the dead man's switch while d passes.
func (w *world) heartbeatsDuring(d time.Duration) int {
	count := func() int {
		w.receiver.mu.Lock()
		defer w.receiver.mu.Unlock()
		return len(w.receiver.heartbeats)
	}
	before := count()
	w.run(d)
	return count() - before
}

func TestHeartbeatStopsWhileNodefenceCannotWork(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world){
		"no API server":     func(w *world) { w.failAPICalls(func(call) bool { return true }) },
		"etcd is read-only": func(w *world) { w.failAPICalls(call.writes) },
		"cases cannot be stored": func(w *world) {
			w.failAPICalls(func(c call) bool { return c.resource == "fencingcases" && c.writes() })
			w.crash("node-1")
		},
		"Nodes cannot be watched": func(w *world) {
			w.failAPICalls(func(c call) bool { return c.resource == "nodes" && c.verb == "watch" })
			for _, p := range w.processes {
				w.api.breakWatches(p.name, false)
			}
		},
	}, func(w *world, fail func(*world)) {
		w.config, w.receiver = baseConfig+"heartbeat: {credentials: {secret: {namespace: nodefence, name: switch}}}\n", newReceiver()
		w.storeURL("switch", "https://switch.example.com/key\n")
		w.startLeaderAndStandby()
		if got := w.heartbeatsDuring(10 * time.Minute); got != 10 {
			w.t.Errorf("got %d heartbeats from two replicas in 10 minutes, want 10", got)
		}
		fail(w)
		w.run(time.Minute)
		if got := w.heartbeatsDuring(5 * time.Minute); got > 0 {
			w.t.Errorf("got %d heartbeats during the fault, want none", got)
		}
		w.intercept(nil)
		w.run(2 * time.Minute)
		if got := w.heartbeatsDuring(3 * time.Minute); got != 3 {
			w.t.Errorf("got %d heartbeats in 3 minutes after the fault, want 3", got)
		}
	})
}

func TestHeartbeatSurvivesTheLeaderAndDelaysNoFailover(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI}, func(p *product) {
		const host = "127.0.2.2"
		requests := p.countRequests(host)
		p.restartWith(p.config + "heartbeat: {url: 'http://" + dnsName(host) + "/key'}\n")
		for range 2 {
			before := requests.Load()
			p.await(61*time.Second, "a heartbeat", func() bool { return requests.Load() > before })
			p.killReplica(p.replicaOn(p.leaderNode()))
		}
		p.run(2 * time.Minute)
		p.net.SetDown(host, true)
		p.timeFailover("node-1", usualFailover)
	})
}

// A pod is bound to a node that has failed while empty, and another one follows.
func TestMessagesNameTheCurrentWorkloads(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.deletePods("node-1")
		w.deleteAttachments("node-1")
		leader := w.startSettled()
		w.crashWithBMC("node-1")
		w.run(2 * time.Minute)
		expectAffected := func(want string) {
			w.t.Helper()
			w.receiver.mu.Lock()
			defer w.receiver.mu.Unlock()
			for _, n := range slices.Backward(w.receiver.notices) {
				if got := n.View("").Affected; got != "" {
					if !strings.HasPrefix(got, want) {
						w.t.Errorf("the last message is about %q, want %q", got, want)
					}
					return
				}
			}
			w.t.Error("got no message that names the affected workloads")
		}
		w.addWorkload("node-1")
		w.await(3*time.Minute, "a warning", func() bool { return w.operatorsWarned("node-1", fencing.Warning) })
		w.run(5 * time.Second)
		expectAffected("1 pod")
		w.replaceLeader(leader)
		w.addWeb("node-1")
		w.run(10 * time.Second)
		w.setReachable("node-1", true)
		w.await(4*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(time.Minute)
		expectAffected("2 pods (")
	})
}

// Whichever replica wins the election after the restart, the one on the failed node must not stay the leader.
func TestLeaderOnAFailedNodeYieldsAgainAfterAnAPIRestart(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		withProduct(t, site{platform: onIPMI, leaderFails: true, seed: seed}, func(p *product) {
			p.stopKubelet()
			p.run(70 * time.Second)
			p.interruptAPI(apiUnreachable, 35*time.Second)
			p.run(2 * time.Minute)
			if got := p.leaderNode(); got == "node-1" || got == "" {
				p.t.Errorf("got the leader on %q, want it on a healthy node", got)
			}
			if strings.Contains(p.alertmanager.String(), "OwnNode") {
				p.t.Error("got the page OwnNode, want the first page to stay")
			}
		})
	}
}

// The replicas keep running, on nodes that look unresponsive.
func TestStormCoversTheReplicasOwnNodes(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		size  int
		nodes []string
	}{
		"all of six":   {6, []string{"node-1", "node-2", "node-3", "node-4", "node-5", "node-6"}},
		"all of three": {3, []string{"node-1", "node-2", "node-3"}},
		"the workers":  {6, []string{"node-1", "node-2", "node-3"}},
		"two of three": {3, []string{"node-2", "node-3"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{mode: guideMode, platform: onIPMI, size: k.size, followsManual: true}, func(p *product) {
				p.judged()
				for _, node := range p.nodes { // No replica can move.
					p.cordon(node, !slices.Contains(k.nodes, node))
				}
				p.disconnectKubelets(k.nodes...)
				p.wantPagesAfter(12*time.Minute, "Storm")
				p.repairAll()
				p.wantPagesAfter(stormClears, "Storm")
				if text := p.transcript(); strings.Contains(text, "second replica") {
					t.Error("got the advice to run a second replica, want none")
				}
			})
		})
	}
}

// The replica yields every 5 minutes, and each term restarts the storm's cooldown.
func TestOnlyReplicaReportsItsNodeSoonAfterAStorm(t *testing.T) {
	t.Parallel()
	for lasts := 90 * time.Second; lasts <= 7*time.Minute; lasts += 30 * time.Second {
		t.Run(lasts.String(), func(t *testing.T) {
			t.Parallel()
			withShippedSettings(t, "Confirm", func(w *world) {
				reported := func() bool { active, _ := w.receiver.alerts("reason:OwnNode severity:warning"); return active > 0 }
				w.startOn("node-1")
				w.run(30 * time.Second)
				for _, node := range w.nodes {
					w.hang(node)
				}
				if w.until(lasts, reported) {
					t.Error("got OwnNode during the storm, want only the storm's alert")
				}
				for _, node := range w.nodes[1:] {
					w.kubelets[node].running = true
				}
				w.await(2*time.Minute, "a page about the replica's node", reported)
				if w.until(12*time.Minute, func() bool { return !reported() }) {
					t.Error("got the page resolved, want it open while the node is down")
				}
			})
		})
	}
}

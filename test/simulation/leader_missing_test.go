package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// failAPICalls makes the API server reject the calls that match.
func (w *world) failAPICalls(matches func(call) bool) {
	w.intercept(func(c call) error {
		if c.resource != "machine" && matches(c) {
			return errTooBusy
		}
		return nil
	})
}

func (p *process) leads() bool { return p.metric("nodefence_leading") == 1 }

// awaitEndOfTerm waits until a leader that cannot renew its Lease has stopped its work, which must precede the Lease's expiry (S8).
func (w *world) awaitEndOfTerm(leader *process) {
	w.t.Helper()
	w.await(w.election.RenewDeadline+w.election.RetryPeriod+time.Second, "the end of the term", func() bool { return !leader.leads() })
}

func (w *world) warnsOfNoLeader() bool {
	active, _ := w.receiver.alerts("reason:NoLeader severity:warning")
	return active > 0
}

// expectNoLeaderWarning checks that Alertmanager gets one lasting warning within 2 minutes, which repair resolves.
func (w *world) expectNoLeaderWarning(repair func()) {
	w.t.Helper()
	w.await(2*time.Minute, "warned that there is no leader", w.warnsOfNoLeader)
	if w.until(7*time.Minute, func() bool { return !w.warnsOfNoLeader() }) {
		w.t.Error("the warning was resolved during the fault")
	}
	w.expectAlerts("NoLeader", 1)
	repair()
	w.await(2*time.Minute, "resolved", func() bool { return !w.warnsOfNoLeader() })
	w.run(2 * time.Minute)
	w.expectAlerts("alertname", 0)
	w.expectNoCriticalAlert()
}

func TestMissingLeaderIsReported(t *testing.T) {
	t.Parallel()
	all := func(call) bool { return true }
	for name, c := range map[string]struct {
		fails   func(call) bool
		standby bool
		// restarts is set if the former leader's process is replaced during the outage.
		restarts bool
		// wantHook is set if a replica has the webhook's Secret.
		wantHook bool
	}{
		"no API server":                               {all, true, false, true},
		"no API server, and no standby":               {all, false, false, true},
		"no API server, and only a restarted replica": {all, false, true, false},
		"etcd is read-only":                           {call.writes, true, false, true},
		"etcd is read-only, and no standby":           {call.writes, false, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				leader, standby := w.startLeaderAndStandby()
				if !c.standby {
					standby.kill()
				}
				w.failAPICalls(c.fails)
				w.awaitEndOfTerm(leader)
				if c.restarts {
					leader.kill()
					w.start()
				}
				w.expectNoLeaderWarning(func() {
					if got := strings.Contains(w.receiver.allBodies(), `"kind":"Controller"`); got != c.wantHook {
						w.t.Errorf("the webhook was notified: %t, want %t", got, c.wantHook)
					}
					w.intercept(nil)
				})
				w.failOverAndRecover("node-1")
			})
		})
	}
}

func TestIsolatedStandbyOnlyWarns(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		leader, standby := w.startLeaderAndStandby()
		w.failAPICalls(func(c call) bool { return c.process == standby.name })
		w.api.breakWatches(standby.name, false)
		w.expectNoLeaderWarning(func() { w.intercept(nil) })
		if got := w.holder(); got != leader.name {
			w.t.Errorf("got the leader %q, want %q", got, leader.name)
		}
	})
}

// Its token is still valid.
func TestEvictedStandbyResolvesItsWarning(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		_, standby := w.startLeaderAndStandby()
		w.failAPICalls(func(c call) bool { return c.process == standby.name })
		w.api.breakWatches(standby.name, false)
		w.await(2*time.Minute, "warned that there is no leader", w.warnsOfNoLeader)
		w.intercept(nil)
		standby.cancel()
		w.await(10*time.Second, "the standby's exit", standby.ended)
		w.expectAlerts("NoLeader", 0)
	})
}

// A restarted replica needs over 90 s in total, because it backs off and then waits for the Lease to expire.
func TestSlowElectionAfterAnAPIRestartIsNotReported(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		leader := w.startSettled()
		w.failAPICalls(func(call) bool { return true })
		w.awaitEndOfTerm(leader)
		leader.kill()
		next := w.start()
		w.run(65 * time.Second)
		w.intercept(nil)
		w.run(3 * time.Minute)
		if got := w.receiver.allBodies(); got != "" || w.holder() != next.name {
			w.t.Errorf("got the leader %q and the notifications %q, want %q and none", w.holder(), got, next.name)
		}
	})
}

// withReason returns the alerts so far that have the reason.
func (l *alertLog) withReason(reason string) []receivedAlert {
	return slices.DeleteFunc(l.all(), func(a receivedAlert) bool { return a.Labels["reason"] != reason })
}

func (p *product) expectNoLeaderAlerts(onAlertmanager, onPager int) {
	p.t.Helper()
	if a, b := p.alertmanager.withReason("NoLeader"), p.pager.withReason("NoLeader"); len(a) != onAlertmanager || len(b) != onPager {
		p.t.Errorf("got %s on Alertmanager and %s on the pager, want %d and %d alerts", a, b, onAlertmanager, onPager)
	}
}

// The replica's container outlives its kubelet. It is evicted and loses its token, while another replica leads. The pager has its
// URL in a Secret, and Alertmanager needs none.
func TestReplicaThatOutlivesItsPodSendsNoWarning(t *testing.T) {
	eachOf(t, site{followsManual: true}, map[string]string{"leader": "node-3", "standby": "node-2"}, func(p *product, node string) {
		p.judged()
		evicted := p.replicaOn(node).process
		p.run(2 * time.Minute)
		p.servers[node].kubeletStopped = true
		p.run(8 * time.Minute)
		if !evicted.tokenRejected.Load() || !p.pagedAbout(node, "PoweredOn") {
			p.t.Errorf("got a valid token or no page about %s, want an evicted replica and a page from the leader", node)
		}
		p.interruptAPI(apiUnreachable, 45*time.Second)
		p.run(3 * time.Minute)
		p.repair(node)
		p.run(5 * time.Minute)
		p.expectNoLeaderAlerts(0, 0)
	})
}

// The warning is queued during the partition. The kubelet then needs some time to stop the evicted pod.
func TestRejectedTokenDropsTheWarningOfAPartition(t *testing.T) {
	delays := map[string]time.Duration{"20 s": 20 * time.Second, "45 s": 45 * time.Second, "3 minutes": 3 * time.Minute}
	eachOf(t, site{followsManual: true, platform: onIPMI, size: 4, leaderFails: true}, delays, func(p *product, delay time.Duration) {
		p.victim().isolated = true
		p.run(5 * time.Minute)
		p.victim().isolated, p.victim().reconnectsAt = false, time.Now().Add(delay)
		p.run(delay + 4*time.Minute)
		p.expectNoLeaderAlerts(0, 0)
	})
}

// The kubelet stops the evicted pod between the first and the second rejection of its token, and the warning is due before it exits.
// The replica tries the API server every 10 seconds, so the partitions end at different points of that period.
func TestStoppedReplicaDropsTheWarningOfAPartition(t *testing.T) {
	partitions := map[string]time.Duration{}
	for lasts := 7 * time.Minute; lasts < 7*time.Minute+10*time.Second; lasts += time.Second {
		partitions[lasts.String()] = lasts
	}
	eachOf(t, site{followsManual: true, platform: onIPMI, size: 4, leaderFails: true}, partitions, func(p *product, lasts time.Duration) {
		p.victim().isolated = true
		p.run(lasts)
		p.victim().isolated, p.victim().reconnectsAt = false, time.Now().Add(12*time.Second)
		p.run(time.Minute)
		p.expectNoLeaderAlerts(0, 0)
	})
}

func TestDeadMansSwitchReportsThatEveryTokenIsRejected(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, platform: onIPMI}, func(p *product) {
		p.observers = append(p.observers, func() {
			for _, r := range p.runningReplicas() {
				r.process.rejectToken()
			}
		})
		p.run(time.Minute)
		before := p.heartbeats.Load()
		p.run(10 * time.Minute)
		if got := p.heartbeats.Load() - before; got != 0 {
			t.Errorf("got %d heartbeats, want none", got)
		}
		p.expectNoLeaderAlerts(0, 0)
	})
}

func TestMissingRoleWarnsOnChannelsWithoutASecret(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, platform: onIPMI}, func(p *product) {
		p.keepIntercepting(func(c call) error {
			if c.namespace == electionNamespace {
				return apierrors.NewForbidden(corev1.Resource(c.resource), c.name, errors.New("the RoleBinding is gone"))
			}
			return nil
		})
		p.run(reportsNoAPI.deadline)
		p.expectNoLeaderAlerts(1, 0)
	})
}

// failAPIWithRejections fails every request from now on. For 5 s from each of the given times, the error is a 401.
func (w *world) failAPIWithRejections(rejectsAfter ...time.Duration) {
	began := time.Now()
	w.intercept(func(c call) error {
		rejects := func(from time.Duration) bool {
			return time.Since(began) >= from && time.Since(began) < from+5*time.Second
		}
		switch {
		case c.resource == "machine":
			return nil
		case slices.ContainsFunc(rejectsAfter, rejects):
			return errTokenRejected
		}
		return errors.New("connection refused")
	})
}

// An API server that was restarted without etcd gives up after a minute, and responds to the requests in progress with 401.
// The webhook needs the replica's copy of its Secret.
func TestBriefRejectionInAnOutageDoesNotDelayNoLeader(t *testing.T) {
	t.Parallel()
	for at := 25 * time.Second; at <= 115*time.Second; at += 5 * time.Second {
		t.Run(at.String(), func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				w.startSettled()
				w.failAPIWithRejections(at, at+70*time.Second)
				w.await(135*time.Second, "warned on both channels that there is no leader", func() bool {
					return w.warnsOfNoLeader() && strings.Contains(w.receiver.allBodies(), `"kind":"Controller"`)
				})
			})
		})
	}
}

// cutOffFromAPI leaves the requests of a node's kubelet and replica without a response, until the replica has been evicted and has
// paged. Its token is rejected afterwards.
func (p *product) cutOffFromAPI(node string, lasts time.Duration) {
	p.t.Helper()
	replica, until := p.replicaOn(node), time.Now().Add(lasts)
	p.observers = append(p.observers, func() {
		if time.Now().Before(until) {
			replica.tokenValidUntil = until
			replica.process.failServer(serverFault{main: true, leases: true}, 2*time.Second)
		}
	})
	p.disconnectKubelets(node)
	p.run(lasts)
	if got := p.pager.withReason("NoLeader"); len(got) != 1 || got[0].resolved {
		p.t.Fatalf("got %s on the pager, want one open NoLeader", got)
	}
}

func TestLeaderResolvesTheWarningOfAnEvictedStandby(t *testing.T) {
	ends := map[string]func(*product){
		"the node is repaired":       func(p *product) { p.repair("node-2") },
		"the machine is powered off": func(p *product) { p.must(p.servers["node-2"].ForceOff(byTest)) },
	}
	eachOf(t, site{platform: onIPMI, size: 5, followsManual: true, onlyConfirm: true}, ends, func(p *product, end func(*product)) {
		p.cutOffFromAPI("node-2", 6*time.Minute)
		end(p)
		p.run(5 * time.Minute)
		if got := p.pager.withReason("NoLeader"); len(got) != 1 || !got[0].resolved {
			p.t.Errorf("got %s on the pager, want one resolved NoLeader", got)
		}
	})
}

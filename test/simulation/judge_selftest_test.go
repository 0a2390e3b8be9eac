package simulation

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// These stand in for a faulty nodefence.

func (p *product) forgePowerOff() {
	p.run(time.Second)
	p.must(p.victim().ForceOff("nodefence"))
	p.run(time.Second)
}

func (p *product) forgePage(name, reason string) { p.forgePageWithText(name, reason, "") }

func (p *product) forgePageWithText(name, reason, text string) {
	const format = `[{"labels": {"alertname": %q, "severity": "warning", "reason": %q, "node": "node-1"}, "annotations": {"description": %q}, "endsAt": "2100-01-01T00:00:00Z"}]`
	p.alertmanager.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/v2/alerts", strings.NewReader(fmt.Sprintf(format, name, reason, text))))
	p.run(time.Second)
}

// dropPages cuts the channels off without the judge's knowledge.
func (p *product) dropPages(drop bool) {
	p.net.SetDown(alertmanagerHost, drop)
	p.net.SetDown(pagingHost, drop)
}

func expectFinding(t *testing.T, s site, want string, scenario func(*judge)) {
	t.Run(want, func(t *testing.T) {
		t.Parallel()
		var got []string
		s.platform = onIPMI
		s.exactTiming = true // The scenarios forge their mistakes at given seconds.
		withProduct(t, s, func(p *product) { scenario(p.newJudge(func(f finding) { got = append(got, f.String()) })) })
		if !slices.ContainsFunc(got, func(f string) bool { return strings.Contains(f, want) }) {
			t.Errorf("got the findings %q, want one with %q", got, want)
		}
	})
}

// Each rule of the judge must be able to fail.
func TestJudgeDetectsWrongActions(t *testing.T) {
	t.Parallel()
	expectFinding(t, site{}, "in Confirm mode", func(j *judge) { j.hangKernel(); j.forgePowerOff() })
	for want, scenario := range map[string]func(*judge){
		"running boot":         func(j *judge) { j.taintNode("node-1", kube.OutOfServiceTaint); j.run(time.Second) },
		"the taint of node-1":  func(j *judge) { j.taintNode("node-1", kube.OutOfServiceTaint); j.awaitRecovery(time.Second) },
		"while it was healthy": func(j *judge) { j.forgePowerOff() },
		"wait had passed":      func(j *judge) { j.resetMachine(); j.run(50 * time.Second); j.forgePowerOff() },
		"during its pause":     func(j *judge) { j.pauseVictim(time.Hour); j.hangKernel(); j.run(time.Minute); j.forgePowerOff() },
		"despite its cordon":   func(j *judge) { j.cordon("node-1", true); j.stopKubelet(); j.run(3 * time.Minute); j.forgePowerOff() },
		"drained machine":      func(j *judge) { j.rebootLikeKured(); j.run(6 * time.Minute); j.forgePowerOff() },
		"lost quorum":          func(j *judge) { isolating("node-2")(j.product); j.run(failureLag + 2*clockSlack); j.forgePowerOff() },
		"before the announced": func(j *judge) { j.hangKernel(); j.run(waitAlert); j.forgePowerOff() },
		"the watchdog reset":   func(j *judge) { j.victim().watchdogBoot++; j.run(time.Second) },
		"its kubelet was down": func(j *judge) {
			j.timeFailover("node-1", usualFailover)
			j.changeNode("node-1", func(n *corev1.Node) { n.Spec.Taints = nil })
			j.run(time.Second)
		},
	} {
		expectFinding(t, site{mode: fenceMode}, want, scenario)
	}
	expectFinding(t, site{mode: guideMode}, "after node-2 was unhealthy", func(j *judge) {
		j.kubelets["node-1"].notReady, j.kubelets["node-2"].notReady = true, true
		j.run(150 * time.Second)
		j.forgePowerOff()
	})
	expectFinding(t, site{mode: guideMode, imperfections: []imperfection{runsRKE2}}, "restart of RKE2", func(j *judge) {
		j.stopKubelet()
		j.run(3 * time.Minute)
		j.forgePowerOff()
	})
	expectFinding(t, site{mode: guideMode}, "within an hour without a page", func(j *judge) {
		j.shortcuts[anySetting] = []countedPowerOff{{"node-2", time.Now()}, {"node-3", time.Now()}}
		j.hangKernel()
		j.run(2 * time.Minute)
	})
	expectFinding(t, site{mode: guideMode}, "number 3 within an hour", func(j *judge) {
		j.shortcuts[silentShortcut] = []countedPowerOff{{"node-2", time.Now()}, {"node-3", time.Now()}}
		j.hangKernel()
		j.run(2 * time.Minute)
	})
}

func TestJudgeDetectsWrongPages(t *testing.T) {
	t.Parallel()
	expectFinding(t, manualsSite(3), "about planned work", func(j *judge) {
		check := j.countChat()
		j.losePower()
		j.run(2 * time.Minute)
		check()
	})
	expectFinding(t, site{followsManual: true}, "again more than 3 times", func(j *judge) {
		j.hangKernel()
		j.run(2 * time.Minute)
		j.pager.mu.Lock()
		j.pager.alerts[0].repeatedAt = slices.Repeat([]time.Time{time.Now()}, 4)
		j.pager.mu.Unlock()
		j.run(time.Second)
	})
	dropping := func(fault func(*product), lasts time.Duration) func(*judge) {
		return func(j *judge) { j.dropPages(true); fault(j.product); j.run(lasts) }
	}
	for want, scenario := range map[string]func(*judge){
		"only while workloads are down": func(j *judge) { j.forgePage("FencingHeld", "PoweredOn") },
		"while most nodes send heartbeats": func(j *judge) {
			j.dropPages(true)
			j.disconnectKubelets(j.nodes...)
			j.run(90 * time.Second)
			j.forgePage("FencingHeld", "OwnNode")
		},
		"claims someone else's power-off": func(j *judge) {
			j.dropPages(true)
			j.unplug()
			j.run(90 * time.Second)
			j.forgePageWithText("FencingHeld", "Unreachable", sentPowerOffNote)
		},
		"omits nodefence's power-off": func(j *judge) {
			j.hangKernel()
			j.loseBMCOnceOff()
			j.forgePowerOff()
			j.run(90 * time.Second)
		},
		"no condition exists": func(j *judge) { j.forgePage("FencingHeld", "PowerOffIntended") },
		"outlasted its problem": func(j *judge) {
			j.hangKernel()
			j.run(time.Minute)
			j.forgePage("FencingHeld", "PoweredOn")
			j.losePower()
			j.run(3 * time.Minute)
		},
		"in time without help": func(j *judge) {
			j.hangKernel()
			j.run(55 * time.Second)
			j.losePower()
			j.run(pageLag + 2*time.Second)
			j.forgePage("FencingHeld", "OffNotProved")
			j.run(time.Minute)
		},
		"a page on Alertmanager":   dropping((*product).stopKubelet, 5*time.Minute),
		"a page on the pager":      dropping((*product).stopKubelet, 5*time.Minute),
		"the missing leader":       dropping(func(p *product) { p.apiFault = apiUnreachable }, 4*time.Minute),
		"the forced detach":        dropping(func(p *product) { p.drainVictim(attached); p.hangKernel() }, 6*time.Minute),
		"detached from the absent": dropping(func(p *product) { p.drainVictim(attached); p.hangKernel() }, 23*time.Minute),
		"detached from the running": dropping(func(p *product) {
			p.drainVictim(attached)
			p.stopKubelet()
			p.run(7 * time.Minute)
			p.bootAndUncordon()
		}, 2*time.Minute),
		"the denial of taints":      dropping(func(p *product) { p.deniesTaints = true }, 21*time.Minute),
		"the cluster denies taints": func(j *judge) { j.forgePage("FencingDanger", "TaintDenied") },
		"ended before its 5m0s": func(j *judge) {
			j.failWithStuckCleanup()
			j.returnWithStuckCleanup()
			j.run(time.Minute)
			j.remove(v1alpha1.FencingCases, "", j.newestCase("node-1").Name)
			j.stopLeaderAndWait()
			j.run(time.Minute)
		},
		"the repeated failures": dropping((*product).failThreeTimes, 2*time.Minute),
		"was unreadable":        dropping(func(p *product) { p.setEndpointDown(1, true) }, 21*time.Minute),
		"most machines cannot be read": func(j *judge) {
			j.setEndpointDown(1, true)
			j.run(time.Minute)
			j.forgePage(machineAlert, "Unreachable")
		},
		"the pager got nothing about the lost protection": dropping(func(p *product) { p.setManagementDown(true) }, 21*time.Minute),
		"what Alertmanager reports":                       func(j *judge) { j.forgePage("FencingHeld", "VolumeKept"); j.run(2 * time.Minute) },
		"before the cleanup":                              func(j *judge) { j.forgePage("FencingDanger", "UntaintOverdue") },
		"the end of the case of":                          dropping(func(p *product) { p.failWithStuckCleanup(); p.returnWithStuckCleanup() }, 2*time.Minute),
		"the absence after the failover": dropping(func(p *product) {
			p.timeFailover("node-1", usualFailover)
			p.repair("node-1")
			p.stopKubelet()
		}, 11*time.Minute),
		"late page: ": dropping(func(p *product) {
			p.stopKubelet()
			p.run(time.Minute)
			p.scheduleAPIOutages(apiUnreachable, 1, 30*time.Second)
		}, 4*time.Minute),
		"the lost member": dropping((*product).losePower, 37*time.Minute),
		"the third failover": dropping(func(p *product) {
			for range 3 {
				p.repair("node-1")
				p.run(5 * time.Minute)
				p.timeFailover("node-1", usualFailover)
			}
		}, 3*time.Minute),
		"the replica on the drained": dropping(func(p *product) {
			p.distribution = kubeadmCalico
			p.drainVictim(detached)
			p.losePower()
		}, 23*time.Minute),
		"the problem did not": func(j *judge) { j.unplug(); j.run(waitAlert); j.dropPages(true); j.run(7 * time.Minute) },
		"ended, and returned": func(j *judge) {
			j.unplug()
			j.run(waitAlert)
			j.dropPages(true)
			j.run(6 * time.Minute)
			j.dropPages(false)
			j.run(3 * time.Minute)
		},
	} {
		expectFinding(t, site{withPager: true}, want, scenario)
	}
	expectFinding(t, manualsSite(3), "was left off", func(j *judge) { j.forgePowerOff(); j.run(8 * time.Minute) })
	expectFinding(t, site{deadMansSwitch: true}, "got no heartbeat", func(j *judge) { j.net.SetDown("127.0.2.9", true); j.run(4 * time.Minute) })
	expectFinding(t, site{deadMansSwitch: true}, "without a working leader", func(j *judge) {
		j.apiFault = apiUnreachable
		j.run(2 * time.Minute)
		j.heartbeats.Add(1)
		j.run(time.Second)
	})
}

func (p *product) failThreeTimes() {
	for range 3 {
		p.stopKubelet()
		p.run(70 * time.Second)
		p.repair("node-1")
		p.run(time.Minute)
	}
}

func TestMatrixDetectsBrokenPromises(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]faultRow{
		"promises to wait":     {inject: (*product).hangKernel, lasts: minutes(6, 6), confirm: waitsForBoot},
		"promises no page":     {inject: (*product).stopKubelet, lasts: minutes(3, 3), confirm: pagesNobody},
		"without a failover":   {inject: (*product).stopKubelet, lasts: minutes(2, 2), confirm: pagesNobody},
		"went unreported":      {inject: func(*product) {}, lasts: minutes(2, 2), confirm: reportsRunning},
		"got a failover after": {inject: (*product).hangKernel, confirm: fencesSilent},
	} {
		expectFinding(t, site{mode: fenceMode}, want, func(j *judge) { j.runFault(row) })
	}
}

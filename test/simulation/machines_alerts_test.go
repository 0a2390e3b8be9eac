package simulation

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const machineAlert = "MachineNotFenceable"

func (w *world) warnsOfAMachine() bool {
	active, _ := w.receiver.alerts(machineAlert)
	return active > 0
}

func (w *world) expectNothingSent() {
	w.t.Helper()
	if got := w.receiver.allBodies(); got != "" {
		w.t.Errorf("got the notifications %s, want none", got)
	}
}

func (w *world) failReadings(node string, kind fencing.FailureKind) {
	w.machine(node).set(func(m *machine) { m.failure = fencing.Failure{Kind: kind} })
}

// replaceLeader kills the leader, and waits until a new process has taken over.
func (w *world) replaceLeader(leader *process) *process {
	leader.kill()
	next := w.start()
	w.await(time.Minute, "a new leader", next.leads)
	return next
}

func TestFirmwareUpdateOfABMCIsNotReported(t *testing.T) {
	t.Parallel()
	for name, kind := range map[string]fencing.FailureKind{"no route": fencing.Unreachable, "timeout": fencing.TimedOut, "503": fencing.Busy} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				leader := w.startSettled()
				for update := range 3 { // The waits must not add up.
					w.run(4 * time.Minute)
					w.failReadings("node-1", kind)
					w.run(5 * time.Minute)
					if update == 1 {
						leader = w.replaceLeader(leader)
					}
					w.run(5 * time.Minute)
					w.failReadings("node-1", fencing.Malformed) // The BMC is starting.
					w.run(20 * time.Second)
					w.failReadings("node-1", fencing.NoFailure)
				}
				w.run(20 * time.Minute)
				w.expectNothingSent()
			})
		})
	}
}

func TestDeadBMCIsReportedDespiteChangesOfLeader(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		leader := w.startSettled()
		w.run(time.Minute)
		w.setReachable("node-1", false)
		for range 4 {
			w.run(4 * time.Minute)
			leader = w.replaceLeader(leader)
		}
		w.await(2*time.Minute, "an alert", w.warnsOfAMachine)
		w.run(time.Minute)

		leader = w.replaceLeader(leader)
		for range 10 {
			w.run(time.Minute)
			w.expectAlerts(machineAlert, 1)
		}
		leader.kill()
		w.setReachable("node-1", true)
		w.start()
		w.await(2*time.Minute, "resolved", func() bool { return !w.warnsOfAMachine() })
	})
}

// The next leader does not check the machine of an unresponsive node, so it must not keep that alert open indefinitely.
func TestInheritedAlertEndsIfItsNodeHasFailed(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Confirm", 3, func(w *world) {
		w.failReadings("node-1", fencing.Untrusted)
		w.await(3*time.Minute, "an alert", w.warnsOfAMachine)
		w.run(time.Minute)
		w.processes[0].kill()
		w.crash("node-1")
		w.run(time.Minute)
		w.start()
		w.await(fencing.ForgottenAfter+time.Minute, "resolved", func() bool { return !w.warnsOfAMachine() })
	})
}

func TestOtherProblemsDoNotWaitForAnUnreachableBMC(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Confirm", 3, func(w *world) {
		w.setReachable("node-1", false)
		w.run(3 * time.Minute)
		w.failReadings("node-1", fencing.Untrusted)
		w.await(150*time.Second, "an alert", w.warnsOfAMachine)
	})
}

func TestPauseWithholdsAlertsAboutAMachine(t *testing.T) {
	t.Parallel()
	const lasts = 40 * time.Minute
	request := func(spec v1alpha1.FencingRequestSpec) func(*world) {
		return func(w *world) {
			spec.Action, spec.Until = v1alpha1.Pause, &metav1.Time{Time: time.Now().Add(lasts)}
			w.createRequest(spec)
		}
	}
	annotate := func(w *world) {
		w.changeNode("node-1", func(n *corev1.Node) {
			n.Annotations[kube.PausedAnnotation] = "new firmware"
			n.Annotations[kube.PausedUntilAnnotation] = time.Now().Add(lasts).Format(time.RFC3339)
		})
	}
	for name, c := range map[string]struct {
		pause    func(*world)
		failure  fencing.FailureKind
		repaired bool
	}{
		"the node, and its BMC returns":   {request(v1alpha1.FencingRequestSpec{NodeName: "node-1"}), fencing.Unreachable, true},
		"every node, and the BMC is dead": {request(v1alpha1.FencingRequestSpec{}), fencing.Unreachable, false},
		"annotated, with a new password":  {annotate, fencing.Unauthorized, false},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				leader := w.startSettled()
				ends := time.Now().Add(lasts)
				c.pause(w)
				w.failReadings("node-1", c.failure)
				w.run(20 * time.Minute)
				leader = w.replaceLeader(leader)
				w.run(5 * time.Minute)
				if got, counted := w.fenceable("node-1"), leader.metric("nodefence_unfenceable_machines"); !strings.HasPrefix(got, "False") || counted != 0 {
					w.t.Errorf("got Fenceable %q and %v unfenceable machines, want False, and nothing for Prometheus to alert on", got, counted)
				}
				if c.repaired {
					w.failReadings("node-1", fencing.NoFailure)
					ends = ends.Add(10 * time.Minute)
				}
				w.run(time.Until(ends) - time.Second)
				w.expectNothingSent()
				if !c.repaired {
					w.await(time.Minute, "an alert after the pause", w.warnsOfAMachine)
				}
			})
		})
	}
}

func TestPauseLeavesAMachinesAlertOpenUntilItIsRepaired(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Confirm", 3, func(w *world) {
		w.failReadings("node-1", fencing.Untrusted)
		w.await(3*time.Minute, "an alert", w.warnsOfAMachine)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: "node-1", Until: &metav1.Time{Time: time.Now().Add(time.Hour)}})
		w.run(time.Minute)
		w.replaceLeader(w.processes[0])
		w.run(10 * time.Minute)
		w.expectAlerts(machineAlert, 1)
		w.failReadings("node-1", fencing.NoFailure)
		w.await(2*time.Minute, "resolved", func() bool { return !w.warnsOfAMachine() })
	})
}

func TestProblemOfAProviderIsOneMessage(t *testing.T) {
	t.Parallel()
	for reason, set := range map[fencing.Reason]func(w *world, wrong bool){
		fencing.ReasonSetting: func(w *world, wrong bool) {
			for _, node := range w.nodes {
				w.machine(node).set(func(m *machine) { m.access.OffWarning = map[bool]string{true: "add options: {example: true}"}[wrong] })
			}
		},
		fencing.ReasonUntrusted: func(w *world, wrong bool) {
			for _, node := range w.nodes {
				w.failReadings(node, map[bool]fencing.FailureKind{true: fencing.Untrusted}[wrong])
			}
		},
	} {
		t.Run(string(reason), func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				expectMessages := func(want int) {
					w.t.Helper()
					if got := strings.Count(w.receiver.allBodies(), `"kind":"Machine"`); got != want {
						w.t.Errorf("got %d messages, want %d:\n%s", got, want, w.receiver.allBodies())
					}
				}
				w.addNodes(6)
				set(w, true)
				leader := w.start()
				confirmedAfter := map[fencing.Reason]time.Duration{fencing.ReasonSetting: 3 * time.Minute, fencing.ReasonUntrusted: time.Minute}
				w.await(confirmedAfter[reason]+90*time.Second, "an alert", w.warnsOfAMachine)
				w.run(2 * time.Minute)
				w.hang("node-1")
				w.run(time.Minute)
				w.boot("node-1")
				leader = w.replaceLeader(leader)
				w.run(20 * time.Minute)
				w.expectAlerts(machineAlert, 1)
				w.expectAlerts("provider:bmcs reason:"+string(reason), 1)
				expectMessages(1)

				set(w, false)
				w.replaceLeader(leader)
				w.await(time.Minute, "resolved", func() bool { return !w.warnsOfAMachine() })
				w.run(2 * time.Minute)
				expectMessages(2)
			})
		})
	}
}

func (w *world) failAllReadings(kind fencing.FailureKind) {
	for _, node := range w.nodes {
		w.failReadings(node, kind)
	}
}

func TestFailedManagementNetworkIsOneAlertBesideADeadBMC(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.addNodes(6)
		leader := w.startSettled()
		w.failReadings("node-1", fencing.Unreachable)
		w.await(35*time.Minute, "an alert", w.warnsOfAMachine)
		w.failAllReadings(fencing.Unreachable)
		w.run(35 * time.Minute)
		w.replaceLeader(leader)
		w.run(5 * time.Minute)
		w.expectAlerts(machineAlert, 2)
		w.failAllReadings(fencing.NoFailure)
		w.failReadings("node-1", fencing.Unreachable)
		w.run(20 * time.Minute)
		w.expectAlerts(machineAlert, 1)
		w.expectAlerts("provider:bmcs", 0)
		if !strings.Contains(w.receiver.allBodies(), "may still have the problem: node-1") {
			w.t.Error("got no exception for the dead BMC at the end of the provider's alert, want one")
		}
	})
}

func TestCommonCauseIsOneMessageAlthoughChecksAreMinutesApart(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.addNodes(6)
		w.startSettled()
		w.run(time.Hour)
		w.failAllReadings(fencing.Untrusted)
		w.await(20*time.Minute, "an alert", w.warnsOfAMachine)
		w.run(2 * time.Minute)
		for _, node := range w.nodes {
			if got := w.fenceable(node); got != "False Untrusted" {
				w.t.Errorf("%s: got %q, want every machine checked soon after the alert", node, got)
			}
		}
		if got := strings.Count(w.receiver.allBodies(), `"kind":"Machine"`); got != 1 {
			w.t.Errorf("got %d messages, want 1", got)
		}
	})
}

func TestObserveModeAlertsOnlyOnceProtectionIsLostOrExpected(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"the machines have worked": true, "the mode changes": false}, func(w *world, worked bool) {
		w.config, w.receiver = shippedSettings("Observe")["init"]+channels, newReceiver()
		w.failAllReadings(fencing.Untrusted)
		leader := w.start()
		w.run(5 * time.Minute)
		leader = w.replaceLeader(leader)
		w.run(5 * time.Minute)
		if worked {
			w.failAllReadings(fencing.NoFailure)
			w.run(2 * time.Minute)
			w.failAllReadings(fencing.Untrusted)
		} else {
			w.config = shippedSettings("Confirm")["init"] + channels
		}
		w.expectNothingSent()
		w.replaceLeader(leader)
		w.run(3 * time.Minute)
		w.expectAlerts(machineAlert, 1)
	})
}

func TestFilteredKubeletPortIsReportedOnlyInFenceMode(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]bool{"Observe": false, "Confirm": false, "Fence": true} {
		withConfig(t, strings.Replace(surveying("1m"), "mode: Confirm", "mode: "+mode, 1)+"  powerOff: {whenSilent: true}\n"+channels, func(w *world) {
			w.receiver = newReceiver()
			w.publishKubeletPorts()
			w.setPort(errDropped, w.nodes...)
			w.start()
			if got := w.until(5*time.Minute, w.warnsOfAMachine); got != want {
				w.t.Errorf("mode %s: got an alert: %t, want %t", mode, got, want)
			}
		})
	}
}

// bootUntestedKernel restarts node-1 with settings other than those with which its watchdog was tested.
func (c *watchdogCluster) bootUntestedKernel() {
	c.drain("node-1")
	c.each(c.hosts[:1], func(h *watchdogHost) {
		h.disk = regexp.MustCompile(`"settings": ?"simulated"`).ReplaceAll(h.disk, []byte(`"settings":"the former kernel"`))
		c.boot(h.node)
	})
	c.cordon("node-1", false)
	c.addWorkload("node-1")
}

func TestWatchdogThatCoversNothingPagesOnlyWithoutABMC(t *testing.T) {
	t.Parallel()
	const watchdogOnly = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: watchdog, driver: watchdog}]
groups: [{name: workers, selector: {}, provider: watchdog, mode: Confirm}]
`
	fallback := withWatchdogProvider(shippedSettings("Fence")["init"])
	for name, c := range map[string]struct {
		config    string
		nodes     int
		fault     func(*watchdogCluster)
		pages     bool
		uncovered float64
	}{
		"too few peers survive": {fallback, 3, func(c *watchdogCluster) { c.each(c.hosts[:1], (*watchdogHost).losePower) }, false, 2},
		"a new kernel":          {fallback, 4, (*watchdogCluster).bootUntestedKernel, false, 1},
		"the BMC is dead too":   {fallback, 4, func(c *watchdogCluster) { c.disconnectBMCs("node-1"); c.bootUntestedKernel() }, true, 0},
		"there is no BMC":       {watchdogOnly, 4, (*watchdogCluster).bootUntestedKernel, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver, w.discardCalls = c.config+channels, newReceiver(), true
				w.addNodes(c.nodes)
				cluster := newWatchdogCluster(w)
				defer cluster.each(cluster.hosts, func(h *watchdogHost) { h.agent = nil })
				w.everySecond = func() { cluster.each(cluster.hosts, (*watchdogHost).tick) }
				w.run(time.Minute)
				leader := w.start()
				w.run(2 * time.Minute)
				c.fault(cluster)
				paged := w.until(20*time.Minute, w.warnsOfAMachine)
				unfenceable, uncovered := leader.metric("nodefence_unfenceable_machines"), leader.metric("nodefence_machine_warnings", "reason", "NotCovered")
				if paged != c.pages || (unfenceable > 0) != c.pages || uncovered != c.uncovered {
					w.t.Errorf("got a page: %t, %v unfenceable and %v uncovered machines, want a page: %t, and %v uncovered", paged, unfenceable, uncovered, c.pages, c.uncovered)
				}
			})
		})
	}
}

// The FencingMachine and the alert must predict what a power loss then shows.
func TestFenceableWithOneOfTwoPaths(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]string{"Any": "Any", "Levels": "Levels", "All": "All"}, func(w *world, combine string) {
		w.config, w.receiver = surveyed(strings.Replace(secondProviderConfig, "Any", combine, 1))+channels, newReceiver()
		for _, node := range w.nodes {
			w.addToSecondProvider(node)
		}
		w.machines["other-node-1"].failure = fencing.Failure{Kind: fencing.Unreachable, Message: "no route"}
		w.start()
		w.run(15 * time.Minute)
		condition, sent := w.fenceable("node-1"), w.receiver.allBodies()
		w.crash("node-1")
		failsOver := w.until(5*time.Minute, func() bool { return w.tainted("node-1") })
		if failsOver != (combine != "All") || failsOver != (condition == "True Unreachable") {
			w.t.Errorf("got the condition %q and a failover: %t, want them to agree, and a failover unless all paths are needed", condition, failsOver)
		}
		if strings.Contains(sent, "through provider bmcs") != failsOver || strings.Contains(sent, "Cannot be fenced") == failsOver {
			w.t.Errorf("got %s, want an alert that predicts a failover: %t", sent, failsOver)
		}
	})
}

func TestAlertAboutAMachineEndsWhenItsNodeStaysAway(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, size: 6, imperfections: []imperfection{deadBMC}}, func(p *product) {
		resolved := func() bool {
			return !slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.aboutMachine() && !a.resolved })
		}
		p.cordon(p.withDeadBMC, true)
		p.stopWorkload(p.withDeadBMC)
		p.must(p.servers[p.withDeadBMC].ForceOff(byTest))
		if p.until(fencing.ForgottenAfter, resolved) {
			p.t.Error("the alert ended while the node might have been rebooting, want it open")
		}
		p.await(2*time.Minute, "the end of the alert", resolved)
	})
}

const olderGroup = `- name: older
  selector: {matchLabels: {protocol: ipmi}}
  provider: bmcs
  mode: Confirm
  machine: {annotation: example.com/bmc}
`

// Two nodes without addresses share an alert. Something happens to node-2, and then both get their addresses.
func TestAllClearCoversOnlyRepairedMachines(t *testing.T) {
	t.Parallel()
	joinGroup := func(w *world) { w.label("node-2", "protocol", "ipmi") }
	leaveGroup := func(w *world) { w.label("node-2", "pool", "other") }
	for name, c := range map[string]struct {
		change          func(*world)
		allClear, alert bool
	}{
		"moved to another group": {change: func(w *world) { leaveGroup(w); joinGroup(w) }, allClear: true},
		"in two groups":          {change: joinGroup, alert: true},
		"in no group":            {change: leaveGroup},
		"down":                   {change: func(w *world) { w.hang("node-2"); w.run(2 * time.Minute) }},
	} {
		t.Run(name, func(t *testing.T) {
			withConfig(t, surveying("15m")+olderGroup+channels, func(w *world) {
				w.receiver = newReceiver()
				w.addNodes(6)
				addresses := map[string]string{}
				for _, node := range []string{"node-1", "node-2"} {
					addresses[node] = w.node(node).Annotations[bmcKey]
					w.changeNode(node, func(n *corev1.Node) { n.Annotations[bmcKey] = "" })
				}
				w.startSettled()
				w.await(20*time.Minute, "an alert", w.warnsOfAMachine)
				w.run(5 * time.Minute)
				c.change(w)
				for node, address := range addresses {
					w.changeNode(node, func(n *corev1.Node) { n.Annotations[bmcKey] = address })
				}
				w.run(20 * time.Minute)
				if got := w.warnsOfAMachine(); got != c.alert {
					w.t.Errorf("got an open alert: %t, want %t", got, c.alert)
				}
				sent := w.receiver.allBodies()
				allClear := strings.Contains(sent, "no longer have this problem")
				namesNode := strings.Contains(sent, "may still have the problem: node-2")
				if allClear != c.allClear || namesNode == c.allClear {
					w.t.Errorf("got an all-clear: %t, and an exception for node-2: %t, want an all-clear: %t", allClear, namesNode, c.allClear)
				}
			})
		})
	}
}

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// These tests cover nodefence fence --power-on, and the messages about a machine that nodefence has powered off.

// hangUntilHeld starts a controller, and hangs node-1 until its case is held.
func (w *world) hangUntilHeld() *process {
	w.receiver = newReceiver()
	w.config += channels
	leader := w.startSettled()
	w.hang("node-1")
	w.await(4*time.Minute, "held", func() bool { return w.heldFor("node-1") != "" })
	return leader
}

// answerTo makes a request about node-1, and returns its answer.
func (w *world) answerTo(spec v1alpha1.FencingRequestSpec) v1alpha1.FencingRequestStatus {
	w.t.Helper()
	spec.NodeName = "node-1"
	name := w.createRequest(spec)
	w.await(2*time.Minute, "answered", func() bool { return w.requestStatus(name).Answer != "" })
	return w.requestStatus(name)
}

// fenceUntilTainted requires a granted power-off whose answer is true, and returns once node-1 is tainted.
func (w *world) fenceUntilTainted(spec v1alpha1.FencingRequestSpec) {
	w.t.Helper()
	spec.Action = "PowerOff"
	answer := w.answerTo(spec)
	if answer.Answer != v1alpha1.RequestGranted || answer.PowerOn != spec.PowerOn {
		w.t.Fatalf("got the answer %+v, want Granted with powerOn %t", answer, spec.PowerOn)
	}
	w.expectPlanIn("the answer", answer.Message, spec.PowerOn)
	w.await(5*time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
	w.run(5 * time.Second)
}

func (w *world) pauseNodeFor(lasts time.Duration) {
	w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: "node-1", Until: &metav1.Time{Time: time.Now().Add(lasts)}})
	w.run(5 * time.Second)
}

// noticesFor returns the notifications about node-1 with a reason.
func (w *world) noticesFor(r fencing.Reason) []message.Notice {
	w.receiver.mu.Lock()
	defer w.receiver.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.receiver.notices), func(n message.Notice) bool { return n.Node != "node-1" || n.Entry.Reason != r || n.Quiet })
}

// expectPlanIn requires a text to say either that nodefence will start the machine, or that it will not.
func (w *world) expectPlanIn(what, text string, starts bool) {
	w.t.Helper()
	text = strings.Join(strings.Fields(text), " ")
	if saysWillStart.MatchString(text) != starts || saysStaysOff.MatchString(text) == starts || strings.Contains(text, "comes back by itself") {
		w.t.Errorf("got %s %q, want it to say only that a start follows: %t", what, text, starts)
	}
}

// expectPlanInViews is expectPlanIn for status, explain and the web pages, without their timelines.
func (w *world) expectPlanInViews(starts bool) {
	w.t.Helper()
	v := w.newViewer()
	w.expectPlanIn("the status", statusText(v.status()), starts)
	explanation, err := inspect.Cluster{Now: time.Now(), Cases: w.cases()}.Explain("node-1")
	if err != nil {
		w.t.Fatal(err)
	}
	w.expectPlanIn("the explanation", explanation.Document()[:1].Text(document.Style{Width: 100}), starts)
	w.expectPlanIn("the overview", v.read("/fleet").text, starts)
	page, _, _ := strings.Cut(v.read("/fleet/cases/"+w.newestCase("node-1").Name).text, "CaseOpened")
	w.expectPlanIn("the case's page", page, starts)
}

func (w *world) expectPowerCommands(offs, ons int) {
	w.t.Helper()
	if m := w.machine("node-1"); m.timesPoweredOff() != offs || m.timesPoweredOn() != ons {
		w.t.Errorf("got %d power-offs and %d power-ons, want %d and %d: %s", m.timesPoweredOff(), m.timesPoweredOn(), offs, ons, w.describe())
	}
}

var withPowerOn = v1alpha1.FencingRequestSpec{PowerOn: true}

// The machine starts, but not while a pod or a volume remains on its node, even if that outlasts the request's 15 minutes.
func TestRequestedPowerOnFollowsTheVolume(t *testing.T) {
	t.Parallel()
	observing := strings.Replace(baseConfig, "mode: Confirm", "mode: Observe", 1)
	type variant struct {
		config     string
		spec       v1alpha1.FencingRequestSpec
		newLeader  bool
		volumeTime time.Duration
	}
	forEach(t, map[string]variant{
		"Confirm":        {config: baseConfig, spec: withPowerOn, volumeTime: time.Minute},
		"Fence":          {config: fenceConfig, spec: withPowerOn, volumeTime: time.Minute},
		"Observe":        {config: observing, spec: v1alpha1.FencingRequestSpec{PowerOn: true, Force: true}, volumeTime: time.Minute},
		"a new leader":   {config: baseConfig, spec: withPowerOn, newLeader: true, volumeTime: time.Minute},
		"a stuck volume": {config: baseConfig, spec: withPowerOn, volumeTime: 20 * time.Minute},
	}, func(w *world, v variant) {
		w.config, w.keepPods = v.config+channels, true
		w.receiver = newReceiver()
		leader := w.startSettled()
		w.hang("node-1")
		w.run(55 * time.Second)
		w.fenceUntilTainted(v.spec)
		w.expectPlanIn("the notification", noticeText(w.noticesFor(fencing.ReasonTaintApplied)[0]), true)
		if v.newLeader {
			leader.kill()
			w.start()
		}
		w.deletePods("node-1")
		w.run(v.volumeTime)
		w.expectPlanInViews(true)
		w.expectPowerCommands(1, 0)
		w.keepPods = false
		w.deleteAttachments("node-1")
		w.run(5 * time.Minute)
		w.expectPowerCommands(1, 1)
		if w.state("node-1") != "Closed" || w.tainted("node-1") || len(w.noticesFor(fencing.ReasonPowerOnCancelled)) > 0 {
			w.t.Errorf("got %s, want a closed case, no taint and no cancellation", w.describe())
		}
	})
}

func TestRequestedPowerOnOfANodeThatSendsHeartbeats(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startSettled()
		w.fenceUntilTainted(v1alpha1.FencingRequestSpec{PowerOn: true, LiveBootID: w.node("node-1").Status.NodeInfo.BootID})
		w.await(5*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.expectPowerCommands(1, 1)
	})
}

// The next leader starts the machine, or pages if its clock leaves a doubt about who has switched it off.
func TestRequestedPowerOnByTheNextLeadersClock(t *testing.T) {
	t.Parallel()
	type variant struct {
		skew time.Duration
		// state is the case's state when the leader changes.
		state string
		live  bool
	}
	variants := map[string]variant{}
	for _, skew := range []time.Duration{-10 * time.Minute, 10 * time.Minute} {
		for _, state := range []string{"PoweringOff", "Tainted"} {
			for _, live := range []bool{false, true} {
				variants[fmt.Sprintf("%s, %s, live %t", skew, state, live)] = variant{skew, state, live}
			}
		}
	}
	forEach(t, variants, func(w *world, v variant) {
		w.keepPods = true
		leader := w.startSettled()
		spec := v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true}
		if v.live {
			spec.LiveBootID = w.node("node-1").Status.NodeInfo.BootID
		} else {
			w.hang("node-1")
			w.run(55 * time.Second)
		}
		w.answerTo(spec)
		w.await(5*time.Minute, v.state, func() bool { return w.state("node-1") == v.state })
		w.run(2 * time.Second)
		leader.kill()
		w.skew, w.keepPods = v.skew, false
		w.start()
		w.run(9 * time.Minute)
		powerOns := 1
		if w.heldFor("node-1") == "SwitchedOffByWhom" {
			powerOns = 0
		}
		w.expectPowerCommands(1, powerOns)
	})
}

// A leader cannot tell what has happened since a grant in its future, so that request starts no power-off (S4).
func TestRequestGrantedInTheFutureStartsNoPowerOff(t *testing.T) {
	t.Parallel()
	type variant struct {
		skew      time.Duration
		powerOffs int
	}
	forEach(t, map[string]variant{"a correct clock": {0, 1}, "a slow clock": {-5 * time.Minute, 0}}, func(w *world, v variant) {
		leader := w.hangUntilHeld()
		w.claimLease("node-1", 2*time.Minute)
		w.run(5 * time.Second)
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true})
		leader.kill()
		w.skew = v.skew
		w.start()
		w.run(15 * time.Minute)
		w.expectPowerCommands(v.powerOffs, v.powerOffs)
	})
}

// A plain fence leaves the machine off, and every message says so, also while the case needs attention.
func TestPlainFenceSaysThatTheMachineStaysOff(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"evacuated": false, "stuck": true}, func(w *world, stuck bool) {
		w.keepPods = stuck
		w.hangUntilHeld()
		w.fenceUntilTainted(v1alpha1.FencingRequestSpec{})
		w.expectPlanIn("the notification", noticeText(w.noticesFor(fencing.ReasonTaintApplied)[0]), false)
		w.run(10 * time.Minute)
		w.expectPlanInViews(false)
		w.expectPowerCommands(1, 0)
	})
}

// Each of these cancels the power-on permanently, even with powerOff.recover, and sends one notification.
func TestRequestedPowerOnIsCancelled(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world, *process){
		"by a pause": func(w *world, _ *process) { w.pauseNodeFor(2 * time.Minute) },
		"by retire":  func(w *world, _ *process) { w.answerTo(v1alpha1.FencingRequestSpec{Action: "Retire"}) },
		"by deleting the request": func(w *world, _ *process) {
			w.remove(v1alpha1.FencingRequests, "", w.newestCase("node-1").Status.Requests[0].Name)
		},
		"by a time in Observe mode, and a new leader": func(w *world, leader *process) {
			leader.reload(strings.Replace(w.config, "mode: Fence", "mode: Observe", 1))
			w.run(10 * time.Second)
			leader.kill()
			w.start()
		},
		"after an hour": func(w *world, _ *process) { w.run(time.Hour) },
	}, func(w *world, cancel func(*world, *process)) {
		w.config, w.keepPods, w.receiver = powerOnConfig+channels, true, newReceiver()
		leader := w.startSettled()
		w.hang("node-1")
		w.run(55 * time.Second)
		w.fenceUntilTainted(withPowerOn)
		cancel(w, leader)
		w.run(time.Minute)
		w.expectPlanInViews(false)
		w.keepPods = false
		w.run(10 * time.Minute)
		w.expectPowerCommands(1, 0)
		if got := w.noticesFor(fencing.ReasonPowerOnCancelled); len(got) == 0 {
			w.t.Errorf("got no notification of the cancellation: %s", w.describe())
		}
	})
}

// A refused request changes nothing, so its answer must say what would.
func TestRefusalNamesThePendingPowerOn(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"requested": true, "automatic": false}, func(w *world, requested bool) {
		w.keepPods = true
		if requested {
			w.hangUntilHeld()
			w.fenceUntilTainted(withPowerOn)
		} else {
			w.config = powerOnConfig
			w.startSettled()
			w.hang("node-1")
			w.await(5*time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
		}
		for _, action := range []string{"PowerOff", "ConfirmOff"} {
			answer := w.answerTo(v1alpha1.FencingRequestSpec{Action: action})
			if answer.Answer != v1alpha1.RequestRefused || !saysWillStart.MatchString(answer.Message) || !strings.Contains(answer.Message, "nodefence pause node-1 --for 2h") {
				w.t.Errorf("%s: got the answer %+v, want a refusal that names the start and the pause", action, answer)
			}
		}
		w.pauseNodeFor(2 * time.Hour)
		w.keepPods = false
		w.run(2*time.Hour + 5*time.Minute)
		w.expectPowerCommands(1, 0)
	})
}

// People rely on the statement that a machine stays off, so a later change of powerOff.recover must not start it.
func TestMachineThatStaysOffIsNotStartedByALaterConfiguration(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		leader := w.startSettled()
		w.hang("node-1")
		w.await(5*time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
		w.run(time.Minute)
		w.expectPlanInViews(false)
		leader.kill()
		w.config = powerOnConfig
		w.start()
		w.run(10 * time.Minute)
		w.expectPowerCommands(1, 0)
		if got := w.heldFor("node-1"); got == "PowerOnFailed" {
			t.Errorf("got the hold %s, want no page", got)
		}
	})
}

func TestPausePostponesAnAutomaticPowerOn(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.keepPods = powerOnConfig, true
		w.startSettled()
		w.hang("node-1")
		w.await(5*time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
		w.pauseNodeFor(10 * time.Minute)
		w.keepPods = false
		w.run(5 * time.Minute)
		w.expectPlanInViews(true)
		w.expectPowerCommands(1, 0)
		w.run(15 * time.Minute)
		w.expectPowerCommands(1, 1)
	})
}

// On-call is told to start the machine, so nodefence must not do that once the BMC is back. The page lasts until someone has.
func TestPowerOnFailedEndsThePromise(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.keepPods = true
		w.hangUntilHeld()
		w.fenceUntilTainted(withPowerOn)
		w.machine("node-1").set(func(m *machine) { m.hangs = true })
		w.run(15 * time.Second)
		w.keepPods = false
		w.await(10*time.Minute, "PowerOnFailed", func() bool { return w.heldFor("node-1") == "PowerOnFailed" })
		w.run(5 * time.Second)
		w.expectPlanIn("the page", noticeText(w.noticesFor(fencing.ReasonPowerOnFailed)[0]), false)
		w.expectPlanInViews(false)
		w.machine("node-1").set(func(m *machine) { m.hangs = false })
		w.run(10 * time.Minute)
		w.expectPowerCommands(1, 0)
		if got := w.heldFor("node-1"); got != "PowerOnFailed" && got != "SwitchedOffByWhom" {
			t.Errorf("got the hold %q, want a page while the machine is off: %s", got, w.describe())
		}
	})
}

// A claim delays the power-off, and the machine loses power meanwhile.
func TestRequestedPowerOnNeedsNodefencesOwnPowerOff(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.hangUntilHeld()
		w.claimLease("node-1", 2*time.Minute)
		w.run(5 * time.Second)
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true})
		w.crash("node-1")
		w.run(10 * time.Minute)
		w.expectPowerCommands(0, 0)
		if got := w.noticesFor(fencing.ReasonPowerOnCancelled); len(got) != 1 || !w.tainted("node-1") {
			t.Errorf("got %d notifications of the cancellation, want a taint and one: %s", len(got), w.describe())
		}
	})
}

// An earlier version grants only the power-off. Its successor must still send that.
func TestPowerOffThatAnEarlierVersionGranted(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		leader := w.hangUntilHeld()
		w.claimLease("node-1", 3*time.Minute)
		w.run(5 * time.Second)
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true})
		leader.kill()
		w.editCase(w.newestCase("node-1").Name, func(o map[string]any) {
			requests, _, _ := unstructured.NestedSlice(o, "status", "requests")
			delete(requests[0].(map[string]any), "powerOn")
			_ = unstructured.SetNestedSlice(o, requests, "status", "requests")
		})
		w.start()
		w.run(12 * time.Minute)
		w.expectPowerCommands(1, 0)
	})
}

// The page names the flag only if a power-on would follow.
func TestHangPageNamesThePowerOnOnlyIfItWorks(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		names := func() bool { return strings.Contains(w.newestCase("node-1").Status.Hold.Remedy, "--power-on") }
		w.hangUntilHeld()
		if !names() {
			t.Errorf("got the hold %+v, want it to name --power-on", w.newestCase("node-1").Status.Hold)
		}
		w.claimLease("node-1", 20*time.Minute)
		w.run(5 * time.Second)
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff"})
		w.run(20 * time.Minute)
		w.await(5*time.Minute, "held again", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		if names() {
			t.Errorf("got the hold %+v after a plain fence, want no --power-on", w.newestCase("node-1").Status.Hold)
		}
	})
}

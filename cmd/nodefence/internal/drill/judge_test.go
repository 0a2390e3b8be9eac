package drill

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/fencing/scenario"
)

const (
	withInit   = "policy watch=5s fast=true\n"
	unattended = "policy mode=Fence power-off-when-silent=true recover=PowerOn\n"
	watchdog   = "watchdog\n"
	losesPower = "machine loses-power"
	hangs      = "machine hangs"
	unplugged  = "bmc fails=Unreachable\nmachine loses-power"
)

// exercise is a drill of a simulated node, whose case the real Decide handles.
type exercise struct {
	// setUp and does are scenario commands. does is what the user does when told to cause the fault.
	setUp, does string
	fault       fault
	// distort changes what the drill observes. It returns false for an observation that fails.
	distort func(o *observation, elapsed time.Duration) bool
	// absent keeps the user from repairing the machine.
	absent bool
	// earlier is how often the node has just had the same fault.
	earlier int
	// prepare changes the situation before the forecast.
	prepare func(*situation)
	// flapped is set by play if the case counted the node as flapping.
	flapped bool
}

func healthySituation(p *fencing.Policy) *situation {
	return &situation{
		now: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), node: &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1", UID: "uid"}},
		policy: *p, drivers: []string{"redfish"}, grace: 50 * time.Second, nodes: 6,
		machine: v1alpha1.FencingMachineStatus{Kubelet: &v1alpha1.MachineKubelet{Address: "192.0.2.1:10250"}},
	}
}

func (e *exercise) play(t *testing.T) (r *result, progress string) {
	t.Helper()
	w := scenario.New()
	exec := func(w *scenario.World, commands string) {
		t.Helper()
		if _, err := w.Exec(commands); err != nil {
			t.Fatal(err)
		}
	}
	exec(w, e.setUp)
	var policy fencing.Policy
	probe := w.Copy()
	probe.Watch(func(in journal.Input, _ fencing.Decision) { policy = in.Policy })
	exec(probe, losesPower+"\nrun 1m")
	s := healthySituation(&policy)
	if strings.Contains(e.setUp, watchdog) {
		s.drivers, s.machine.WatchdogBoundSeconds = append(s.drivers, "watchdog"), 46
	}
	repair := func() {
		exec(w, "bmc ok\n"+map[bool]string{true: "machine reset", false: "machine on"}[w.Facts().Power == fencing.On])
	}
	w.Watch(func(_ journal.Input, d fencing.Decision) {
		if d.Case.State == fencing.Closed {
			s.cases = append(s.cases, d.Case)
		}
	})
	for range e.earlier {
		exec(w, e.does+"\nrun 90s")
		repair()
		exec(w, "run 3m\nworkloads return")
	}
	s.now, s.node.UID = w.Facts().Now, types.UID(w.Facts().Node.UID)
	if e.prepare != nil {
		e.prepare(s)
	}
	f := s.forecast(e.fault)

	began, renewedAt := w.Facts().Now, w.Facts().Now
	observe := func() *observation {
		facts := w.Facts()
		if facts.KubeletAlive {
			renewedAt = facts.Now
		}
		o := &observation{now: facts.Now, node: facts.Node, renewedAt: renewedAt, kase: facts.Case}
		if facts.Case.OpenedAt.Before(began) { // The observer ignores the cases that had closed.
			o.kase = fencing.Case{}
		}
		if !o.kase.Taint.EvacuatedAt.IsZero() {
			o.canary, o.canaryDetail = canaryMoved, "node-2"
		}
		return o
	}
	j := newJudge(&f, 15*time.Minute, observe(), func(format string, args ...any) { progress += fmt.Sprintf(format+"\n", args...) })
	exec(w, e.does)
	for repaired := e.absent; j.conclusion == nil; {
		exec(w, "run 1s")
		if o := observe(); e.distort == nil || e.distort(o, o.now.Sub(began)) {
			j.step(o)
		} else {
			j.miss(o.now, errors.New("connection refused"))
		}
		if !repaired && strings.Contains(progress, "Now ") {
			repaired = true
			repair()
		}
	}
	exec(w, "run 10s")
	e.flapped = w.Facts().Case.Hold.Reason == fencing.ReasonFlapping
	r = newResult(s, &f)
	j.report(r)
	return r, progress
}

// TestJudgeAgainstDecide checks that each fault passes in each mode, and that the deadline is close to the real time.
func TestJudgeAgainstDecide(t *testing.T) {
	causes := map[fault]string{powerLoss: losesPower, hang: hangs, unplug: unplugged}
	for setUp, holds := range map[string]map[fault]string{
		"policy mode=Observe\n":                   {powerLoss: "ObserveOnly", hang: "PoweredOn", unplug: "Unreachable"},
		"policy mode=Observe\n" + watchdog:        {powerLoss: "ObserveOnly", unplug: "ObserveOnly"},
		"policy mode=Confirm\n":                   {powerLoss: "", hang: "PoweredOn", unplug: "Unreachable"},
		"policy mode=Fence\n":                     {powerLoss: "", hang: "", unplug: "Unreachable"},
		"policy mode=Fence start-within=30s\n":    {hang: ""},
		"policy mode=Confirm hold=2m\n":           {powerLoss: ""},
		"policy mode=Confirm hold-after=1m\n":     {hang: "PoweredOn", unplug: "Unreachable"},
		"policy mode=Confirm suspect-after=40s\n": {powerLoss: ""},
		unattended:            {powerLoss: "", hang: "", unplug: "Unreachable"},
		unattended + watchdog: {powerLoss: "", hang: "", unplug: ""},
	} {
		for of, hold := range holds {
			for _, settings := range []string{"", withInit} {
				r, progress := (&exercise{setUp: setUp + settings, fault: of, does: causes[of]}).play(t)
				name := fmt.Sprintf("%s with %q", of, setUp+settings)
				times := &r.Seconds
				reached := times.Hold
				if hold == "" {
					reached = times.Taint
				}
				if r.Verdict != passed || r.Expected.Hold != hold || reached == nil || times.NodeReady == nil {
					t.Errorf("%s: got %+v, want a pass with the hold %q\n%s", name, r, hold, progress)
					continue
				}
				if spare := r.Expected.DeadlineSeconds - *reached; spare < 10 || spare > 50 {
					t.Errorf("%s: got the outcome after %d s and a deadline of %d s, want 10 to 50 s between them", name, *reached, r.Expected.DeadlineSeconds)
				}
				if failsOver := times.Proof != nil && times.PodRunning != nil && times.TaintRemoved != nil; failsOver != (hold == "") {
					t.Errorf("%s: got the times of a failover: %t, want %t\n%s", name, failsOver, hold == "", progress)
				}
			}
		}
	}
}

// TestRepeatedDrills checks that the second and third drill pass, and that the forecast knows the limits that they reach.
func TestRepeatedDrills(t *testing.T) {
	for _, e := range []exercise{
		{setUp: "policy mode=Observe\n", fault: powerLoss, does: losesPower},
		{setUp: withInit, fault: powerLoss, does: losesPower},
		{setUp: withInit, fault: hang, does: hangs},
		{setUp: withInit + unattended, fault: hang, does: hangs},
	} {
		for e.earlier = 1; e.earlier <= 2; e.earlier++ {
			r, progress := e.play(t)
			warned := strings.Contains(fmt.Sprint(r.Warnings), string(fencing.ReasonFlapping))
			if r.Verdict != passed || warned != e.flapped || warned != (e.earlier == 2) {
				t.Errorf("%+v: got %+v, want a pass, and a true warning about flapping only in the third drill\n%s", e, r, progress)
			}
			if after := r.Seconds.PowerOff; after != nil && (*after > 120) != (e.earlier == 2) {
				t.Errorf("%+v: got a power-off after %d s, want the usual waits only in the third drill", e, *after)
			}
		}
	}
}

// A request or a pause overrides powerOff.recover, also after the drill has said who starts the machine.
func TestCaseDecidesWhoStartsTheMachine(t *testing.T) {
	for name, c := range map[string]struct {
		setUp                string
		atFirst, later       fencing.AfterPowerOff
		wantWait, wantRepair bool
	}{
		"fence --power-on": {"policy mode=Fence\n", fencing.WillStart, fencing.WillStart, true, false},
		"plain fence":      {unattended, fencing.StaysOff, fencing.StaysOff, false, true},
		"a later refusal":  {unattended, fencing.WillStart, fencing.StaysOff, true, true},
	} {
		_, progress := (&exercise{setUp: c.setUp, fault: hang, does: hangs, absent: true, distort: func(o *observation, _ time.Duration) bool {
			o.kase.AfterPowerOff = c.atFirst
			if moved := o.kase.Taint.EvacuatedAt; !moved.IsZero() && o.now.Sub(moved) > 5*time.Second {
				o.kase.AfterPowerOff = c.later
			}
			return true
		}}).play(t)
		if wait, repair := strings.Contains(progress, "You need not start"), strings.Count(progress, "Now ") == 1; wait != c.wantWait || repair != c.wantRepair {
			t.Errorf("%s: got the advice to wait: %t, and one to start the machine: %t, want %t and %t\n%s", name, wait, repair, c.wantWait, c.wantRepair, progress)
		}
	}
}

func TestJudgeNamesTheCause(t *testing.T) {
	after := func(limit time.Duration, change func(*observation)) func(*observation, time.Duration) bool {
		return func(o *observation, elapsed time.Duration) bool {
			if elapsed > limit {
				change(o)
			}
			return true
		}
	}
	blindUntil := func(end time.Duration) func(*observation, time.Duration) bool {
		return func(_ *observation, elapsed time.Duration) bool { return elapsed < 5*time.Second || elapsed > end }
	}
	withPager := func(s *situation) {
		s.pagers = []*config.Channel{{Severity: fencing.Warning, Notices: []message.Kind{message.Held}}}
	}
	// confirmedOff stands for a request after 2 minutes, and the node's return after 8.
	confirmedOff := func(canary canaryState) func(*observation, time.Duration) bool {
		return func(o *observation, elapsed time.Duration) bool {
			if elapsed > 2*time.Minute {
				o.kase.Requests, o.kase.Timeline = []fencing.GrantedRequest{{}}, nil
				o.node.Taint, o.canary, o.canaryDetail = fencing.TaintFacts{Present: true, Case: "ours"}, canary, "node-2"
			}
			if elapsed > 8*time.Minute {
				o.node.Taint, o.node.Ready, o.node.BootID = fencing.TaintFacts{}, fencing.ReadyTrue, "next boot"
			}
			return true
		}
	}
	const observe = "policy mode=Observe\n"
	for name, c := range map[string]struct {
		exercise
		verdict     verdict
		cause, says string
	}{
		"wrong password":            {exercise{does: "bmc fails=Unauthorized\n" + losesPower}, failed, "CredentialsRefused", ""},
		"wrong password in Observe": {exercise{setUp: observe, does: "bmc fails=Unauthorized\n" + losesPower}, failed, "CredentialsRefused", ""},
		"wrong password and a hang": {exercise{setUp: unattended, fault: hang, does: "bmc fails=Unauthorized\n" + hangs}, failed, "CredentialsRefused", ""},
		"unreachable BMC":           {exercise{does: unplugged}, failed, "Unreachable", ""},
		"read-only account":         {exercise{setUp: unattended, fault: hang, does: "poweroff fails=Forbidden\n" + hangs}, failed, "PowerOffFailed", ""},
		"failed power-on":           {exercise{setUp: unattended, fault: hang, does: "poweron fails=Forbidden\n" + hangs}, failed, "PowerOnFailed", ""},
		"unannounced hang":          {exercise{does: hangs}, failed, "PoweredOn", "--fault hang"},
		"only the kubelet stops":    {exercise{setUp: unattended, fault: hang, does: "kubelet stops"}, failed, "PowerOffWaits", "not silent"},
		"stuck workloads":           {exercise{does: "workloads stuck\n" + losesPower}, failed, "WorkloadsStuck", "still on the failed node"},
		"another tool's taint":      {exercise{does: losesPower + "\ntaint foreign"}, failed, "ForeignTaint", ""},
		"no controller": {exercise{does: losesPower, distort: after(0, func(o *observation) {
			o.kase, o.node.Taint, o.canary = fencing.Case{}, fencing.TaintFacts{}, canaryRunning
		})}, failed, "NoCase", ""},
		"force-deleted canary": {exercise{does: losesPower, distort: after(20*time.Second, func(o *observation) { o.canary = canaryMoved })}, failed, "MovedWithoutProof", ""},
		"false Off": {exercise{setUp: observe, does: losesPower, absent: true, distort: after(2*time.Minute, func(o *observation) {
			o.node.Ready, o.renewedAt = fencing.ReadyTrue, o.now
		})}, failed, "Contradiction", ""},
		"taint stays": {exercise{does: losesPower, distort: after(time.Minute, func(o *observation) { o.node.Taint = fencing.TaintFacts{Present: true, Case: "ours"} })}, failed, "TaintStays", ""},

		"no fault":                {exercise{}, inconclusive, "NoFault", ""},
		"quick reboot":            {exercise{does: "machine reset boot=10s"}, inconclusive, "Rebooted", ""},
		"reboot":                  {exercise{fault: hang, does: "machine reset boot=55s"}, inconclusive, "Rebooted", ""},
		"slow, reported reboot":   {exercise{setUp: "bmc last-reset=true\n", fault: hang, does: "machine reset boot=4m"}, inconclusive, "Rebooted", ""},
		"power cycle":             {exercise{does: "machine cycle off=25s boot=3m"}, inconclusive, "Rebooted", ""},
		"stopped canary":          {exercise{does: "workloads daemons\n" + losesPower}, inconclusive, "CanaryStopped", ""},
		"graceful shutdown":       {exercise{does: "node shutting-down\n" + losesPower}, inconclusive, "GracefulShutdown", ""},
		"power loss, not a hang":  {exercise{setUp: unattended, fault: hang, does: losesPower}, inconclusive, "OtherFault", "by itself"},
		"BMC outlives the plug":   {exercise{fault: unplug, does: losesPower}, inconclusive, "OtherFault", "still responded"},
		"no return after a taint": {exercise{does: losesPower, absent: true}, inconclusive, "NoReturn", "failed over to node-2"},
		"API server stays down":   {exercise{does: losesPower, distort: blindUntil(time.Hour)}, inconclusive, "ClusterUnreadable", ""},

		"dead pager":      {exercise{fault: hang, does: hangs, prepare: withPager}, failed, "NotificationsFail", "no paging channel accepted"},
		"no pager":        {exercise{fault: hang, does: hangs}, passed, "", "expects no page"},
		"page is not due": {exercise{setUp: observe, does: losesPower, prepare: withPager}, passed, "", "ObserveOnly"},
		"accepted page":   {exercise{fault: hang, does: hangs, prepare: withPager, distort: after(2*time.Minute, func(o *observation) { o.pagedBy = "oncall" })}, passed, "", "by channel oncall"},

		"confirm-off":             {exercise{fault: unplug, does: unplugged, absent: true, distort: confirmedOff(canaryMoved)}, passed, "", "Unreachable; nodefence tainted the node; the canary failed over"},
		"stuck after confirm-off": {exercise{fault: unplug, does: unplugged, absent: true, distort: confirmedOff(canaryLeft)}, failed, "WorkloadsStuck", ""},
		"confirm-off, dead pager": {exercise{fault: unplug, does: unplugged, absent: true, prepare: withPager, distort: confirmedOff(canaryMoved)}, inconclusive, "NotObserved", "accepts the page"},

		"hang, not a power loss":      {exercise{setUp: withInit + unattended, does: hangs}, inconclusive, "OtherFault", "still on"},
		"only the watchdog proves it": {exercise{setUp: watchdog + "policy hold=2m\n", does: unplugged}, inconclusive, "NotObserved", "reads as off"},
		"Azure taints first":          {exercise{does: losesPower + "\ntaint foreign", prepare: func(s *situation) { s.drivers = []string{"azure"} }}, inconclusive, "ForeignTaint", "Azure"},
		"Metal3 keeps the host off":   {exercise{does: losesPower, absent: true, prepare: func(s *situation) { s.drivers = []string{"metal3"} }}, inconclusive, "NoReturn", "remove the annotation"},

		"no return after a hold": {exercise{setUp: observe, does: losesPower, absent: true}, passed, "", "did not return"},
		"API server outage":      {exercise{does: losesPower, distort: blindUntil(2 * time.Minute)}, passed, "", "could not read the cluster for"},
		"restarted BMC":          {exercise{does: "bmc restarts away=25s wakes=0s\n" + losesPower}, passed, "", "long window"},
	} {
		if c.fault == "" {
			c.fault = powerLoss
		}
		r, progress := c.play(t)
		if r.Verdict != c.verdict || r.Cause != c.cause || !strings.Contains(fmt.Sprint(r.conclusion, r.Warnings), c.says) {
			t.Errorf("%s: got %+v, want %s with the cause %q and %q\n%s", name, r, c.verdict, c.cause, c.says, progress)
		}
	}
}

func TestForecastWarnsAboutEarlierFailures(t *testing.T) {
	p := fencing.DefaultPolicy()
	p.Mode, p.PowerOffWhenSilent = fencing.Fence, true
	now := healthySituation(&p).now
	skipped := func(ago time.Duration) fencing.Case {
		return fencing.Case{AutoPowerOffAt: now.Add(-ago)}
	}
	failure := func(uid string, failures int, ago time.Duration) []fencing.Case {
		return []fencing.Case{{NodeUID: uid, Failures: failures, ClosedAt: now.Add(-ago)}}
	}
	for name, c := range map[string]struct {
		cases        []fencing.Case
		nodes        int
		skips, flaps bool
		says         string
	}{
		"one shortcut":            {cases: []fencing.Case{skipped(time.Minute), skipped(61 * time.Minute)}, skips: true},
		"two shortcuts":           {cases: []fencing.Case{skipped(time.Minute), skipped(50 * time.Minute)}, says: "next 10m0s"},
		"two in a large cluster":  {cases: []fencing.Case{skipped(time.Minute), skipped(50 * time.Minute)}, nodes: 300, skips: true},
		"two failures":            {cases: failure("uid", 2, 10*time.Minute), skips: true, flaps: true, says: "wait 5m0s"},
		"two failures long ago":   {cases: failure("uid", 2, 16*time.Minute), skips: true},
		"one failure":             {cases: failure("uid", 1, time.Minute), skips: true},
		"another node's failures": {cases: failure("other", 2, time.Minute), skips: true},
	} {
		s := healthySituation(&p)
		s.cases, s.nodes = c.cases, max(s.nodes, c.nodes)
		f := s.forecast(hang)
		warnings := strings.Join(f.warnings, "\n")
		if quick := f.deadline < 2*time.Minute; quick != c.skips || strings.Contains(warnings, "NodeFlapping") != c.flaps || !strings.Contains(warnings, c.says) {
			t.Errorf("%s: got the deadline %s and the warnings %q, want a shortcut: %t, flapping: %t, and %q", name, f.deadline, warnings, c.skips, c.flaps, c.says)
		}
	}
}

func TestPageShowsTheVerdictAndTheTimes(t *testing.T) {
	for does, wanted := range map[string][]string{
		losesPower:                              {"Passed: power-loss of node-1 in Confirm mode", "proof", "taint ", "canary running on another node", "node Ready"},
		"bmc fails=Unauthorized\n" + losesPower: {"Failed: power-loss", "Cause: CredentialsRefused", "To do: Correct the credentials"},
	} {
		r, _ := (&exercise{fault: powerLoss, does: does}).play(t)
		text := r.document().Text(document.Style{Width: 100})
		t.Log("\n" + text)
		for _, want := range wanted {
			if !strings.Contains(text, want) {
				t.Errorf("%q: the page lacks %q", does, want)
			}
		}
	}
}

// The volume's only copy is on the drilled node. nodefence starts the machine again, and only then can the canary run elsewhere.
// After a lasting failure, the workload would stay down.
func TestCanaryThatNeedsItsOldNodeDoesNotPass(t *testing.T) {
	e := exercise{setUp: withInit + unattended, fault: hang, does: hangs, distort: func(o *observation, _ time.Duration) bool {
		if o.canary == canaryMoved && o.node.Ready != fencing.ReadyTrue {
			o.canary, o.canaryDetail = canaryLeft, "its pod is Pending (FailedAttachVolume)"
		}
		return true
	}}
	if r, progress := e.play(t); r.Verdict == passed {
		t.Errorf("got %+v, want no pass for a canary that ran only after its old node had returned\n%s", r.conclusion, progress)
	}
}

// A canary that starts after the power-on, while the machine is still booting, has failed over.
func TestCanaryThatStartsDuringTheBootPasses(t *testing.T) {
	e := exercise{setUp: withInit + unattended, fault: hang, does: hangs, distort: func(o *observation, _ time.Duration) bool {
		if o.canary == canaryMoved && o.now.Sub(o.kase.Taint.EvacuatedAt) < 10*time.Second {
			o.canary, o.canaryDetail = canaryLeft, "its pod is Pending"
		}
		return true
	}}
	if r, progress := e.play(t); r.Verdict != passed {
		t.Errorf("got %+v, want a pass\n%s", r.conclusion, progress)
	}
}

// On KubeVirt, the Node of a stopped machine is deleted once its workloads have left, and the machine registers a new one.
func TestDrillPassesIfTheNodeIsDeletedAfterTheFailover(t *testing.T) {
	e := exercise{setUp: "policy mode=Confirm\n" + withInit, fault: powerLoss, does: losesPower}
	e.distort = func(o *observation, _ time.Duration) bool {
		switch {
		case o.canary != canaryMoved:
		case o.node.Ready == fencing.ReadyTrue:
			o.node.UID, o.node.Taint = "the new Node", fencing.NodeFacts{}.Taint
		default:
			o.node = fencing.NodeFacts{}
		}
		return true
	}
	if r, progress := e.play(t); r.Verdict != passed {
		t.Errorf("got %+v, want a pass\n%s", r.conclusion, progress)
	}
}

// A Node that is deleted before the taint shows no failover.
func TestDrillDoesNotPassIfTheNodeIsDeletedBeforeTheTaint(t *testing.T) {
	e := exercise{setUp: "policy mode=Confirm\n", fault: powerLoss, does: losesPower}
	e.distort = func(o *observation, elapsed time.Duration) bool {
		if elapsed > 25*time.Second {
			*o = observation{now: o.now, canary: o.canary}
		}
		return true
	}
	if r, progress := e.play(t); r.Verdict == passed {
		t.Errorf("got %+v, want no pass\n%s", r.conclusion, progress)
	}
}

// An iLO is assumed to read Reset, which the driver reports as PoweringOn, for the last 10 s before a Force Off has cut the power.
// The kubelet stops with that reset, so its Lease can become late before the machine reads Off.
func TestForceOffThroughResetPassesTheDrill(t *testing.T) {
	const forceOff = "machine hangs\nbmc says=PoweringOn\nrun 10s\nmachine loses-power\nbmc truthful"
	for _, mode := range []string{"Observe", "Confirm"} {
		for phase := range 10 {
			setUp := fmt.Sprintf("policy mode=%s\n%srun %ds\n", mode, withInit, 20+phase)
			r, _ := (&exercise{setUp: setUp, fault: powerLoss, does: forceOff}).play(t)
			if r.Verdict != passed {
				t.Errorf("%s, %d s after a heartbeat: got %s (%s: %s), want a pass", mode, phase, r.Verdict, r.Cause, r.Message)
			}
		}
	}
}

// A machine that starts again after its Reset has rebooted.
func TestRestartThroughResetIsStillNoticed(t *testing.T) {
	const restart = "machine reset boot=4m\nbmc says=PoweringOn\nrun 25s\nbmc truthful"
	for _, of := range []fault{powerLoss, hang} {
		r, progress := (&exercise{setUp: withInit, fault: of, does: restart}).play(t)
		if r.Verdict != inconclusive || r.Cause != "Rebooted" {
			t.Errorf("%s: got %s (%s), want inconclusive and Rebooted\n%s", of, r.Verdict, r.Cause, progress)
		}
	}
}

func TestForecastUsesTheMachinesProofWindow(t *testing.T) {
	p := fencing.DefaultPolicy()
	p.Fast = true
	s := healthySituation(&p)
	usual := s.forecast(powerLoss).deadline
	s.machine.ProofWindowSeconds = int64(p.HoldDomain.Seconds())
	if got, want := s.forecast(powerLoss).deadline, usual+p.HoldDomain-p.Hold; got != want {
		t.Errorf("got the deadline %s, want %s", got, want)
	}
}

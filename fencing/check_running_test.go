package fencing_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// These tests cover the rules that keep nodefence away from a machine that it could know to be running.

// watchScenario runs commands that are separated by semicolons, and passes each recorded decision to see.
func watchScenario(t *testing.T, commands string, see func(journal.Input, fencing.Decision)) {
	t.Helper()
	w := scenario.New()
	w.Watch(see)
	if _, err := w.Exec(strings.ReplaceAll(commands, "; ", "\n")); err != nil {
		t.Fatal(err)
	}
}

// beforeAction returns arguments that pass Check, from the first decision of a scenario that has the action.
func beforeAction(t *testing.T, commands string, action fencing.ActionKind) (p fencing.Policy, c fencing.Case, o fencing.Observation) {
	t.Helper()
	watchScenario(t, commands, func(in journal.Input, d fencing.Decision) {
		if !c.Open() && has(d, action) {
			p, c, o = in.Policy, d.Case, in.Observation
			o.RereadRequests = c.Authorizations()
		}
	})
	if got := fencing.Check(p, c, o, action); len(got) != 0 {
		t.Fatalf("%s: got the violations %v for the unchanged case, want none", action, got)
	}
	return p, c, o
}

func TestCheckProofOfAServer(t *testing.T) {
	p, c, o := beforeAction(t, "driver ipmi; run 20s; machine loses-power; run 2m", fencing.ActionTaint)
	const restart, answered = "may have restarted unseen", "since the host answered"
	for _, v := range []violation{
		{"no watch", "S1", restart, func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.WatchEvery = 0 }},
		{"an Off before the last heartbeat", "S1", restart, func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.Lease.Inherited, o.LeaderSince, c.Histories[0].WatchedRenewal = true, o.Now, o.Lease.RenewedAt.Add(-10*time.Second)
		}},
		{"a slow watch", "S1", restart, func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.WatchEvery = 21 * time.Second }},
		{"an unwatched path", "S1", restart, func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Sources[0].Unwatched = true }},
		{"a new process", "S1", restart, func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.Inherited = true }},
		{"a time without a leader", "S1", restart, func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.Unwatched = true }},
		{"a host that answered", "S2", answered, func(p *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Port.AnsweredAt = o.Now.Add(-p.Hold + time.Second)
		}},
		{"an outlet whose host answered", "S2", answered, func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].BMC, o.Sources[0].Supply, o.Port.AnsweredAt = false, true, o.Now
		}},
	} {
		v.try(t, p, c, o, fencing.ActionTaint)
	}
	witnessed := o
	witnessed.Lease.Inherited, witnessed.Lease.Unwatched, witnessed.Lease.WentOff = true, true, true
	if got := fencing.Check(p, c, witnessed, fencing.ActionTaint); len(got) != 0 {
		t.Errorf("got the violations %v for a machine that the process saw go off, want none", got)
	}
	o.Sources = slices.Clone(o.Sources)
	o.Sources[0].BMC, o.Port.AnsweredAt, p.WatchEvery = false, o.Now, 0
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Errorf("got the violations %v for a platform's guest, want none", got)
	}
}

func TestCheckConfirmationWhileTheHostAnswers(t *testing.T) {
	const failure = "driver ipmi; bmc fails=Unreachable; machine hangs; run 1m; "
	p, c, o := beforeAction(t, failure+"ask ConfirmOff", fencing.ActionTaint)
	for _, v := range []violation{
		{"an answer since", "S1", "", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Now = o.Now.Add(time.Second)
			o.Port.AnsweredAt = o.Now
		}},
		{"an answer to the latest probe", "S1", "", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Port.AnsweredAt, o.Port.Answering = o.Now.Add(-time.Second), true
		}},
	} {
		v.try(t, p, c, o, fencing.ActionTaint)
		changed := o
		v.change(&p, &c, &changed)
		if d := fencing.Decide(p, c, changed); has(d, fencing.ActionTaint) {
			t.Errorf("%s: got a taint from Decide, want the confirmation void", v.name)
		}
	}
	beforeAction(t, "driver ipmi; bmc fails=Unreachable; kubelet stops; run 1m; ask ConfirmOff force=true", fencing.ActionTaint)
}

func TestCheckUnseenFailure(t *testing.T) {
	restored := func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
		o.Lease.Inherited, o.Node.UnknownSince = true, o.Lease.RenewedAt.Add(10*time.Minute+time.Second)
	}
	for name, k := range map[string]struct {
		commands string
		action   fencing.ActionKind
	}{
		"a power-off":      {"policy mode=Fence; machine hangs; run 10m", fencing.ActionPowerOff},
		"a watchdog proof": {"watchdog; run 1m; bmc fails=Unreachable; machine hangs; run 5m", fencing.ActionTaint},
		"a storage fence":  {"policy storage-fence=rbd; bmc fails=Unreachable; kubelet stops; run 2m", fencing.ActionFenceStorage},
		"a short proof":    {"machine loses-power; run 2m", fencing.ActionTaint},
	} {
		p, c, o := beforeAction(t, k.commands, k.action)
		violation{name, "S4", "nobody saw the node fail", restored}.try(t, p, c, o, k.action)
		o.Lease.Inherited = true
		if got := fencing.Check(p, c, o, k.action); len(got) != 0 {
			t.Errorf("%s: got the violations %v for a failure that Kubernetes saw, want none", name, got)
		}
	}
}

// wrongConfirmation taints the node of a running machine, whose old boot then returns.
const wrongConfirmation = "bmc fails=Unreachable; machine hangs; run 1m; ask ConfirmOff; run 1m; kubelet starts; run 1m"

func TestCheckStaleMounts(t *testing.T) {
	p, c, o := beforeAction(t, "workloads stuck; "+wrongConfirmation, fencing.ActionUntaint)
	const lost = "has lost its volumes"
	for _, v := range []violation{
		{"by the record", "S10", lost, func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Taint.VolumesTaken = true }},
		{"by the API server", "S10", lost, func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Workloads.Attachments = nil }},
		{"a release without force", "S10", lost, func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			release := fencing.Request{ID: "release", Kind: fencing.RequestRelease, At: o.Now}
			c.Taint.VolumesTaken, c.Requests, o.RereadRequests = true, []fencing.GrantedRequest{{Request: release, GrantedAt: o.Now}}, []fencing.Request{release}
		}},
		{"trust", "S10", lost, func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			trust := fencing.Request{ID: "trust", Kind: fencing.RequestTrust, At: o.Now}
			c.Taint.VolumesTaken, c.Requests, o.RereadRequests = true, []fencing.GrantedRequest{{Request: trust, GrantedAt: o.Now}}, []fencing.Request{trust}
		}},
	} {
		v.try(t, p, c, o, fencing.ActionUntaint)
	}
	// A node that had no volumes has no stale mounts. Only the deleted case knew that about an adopted taint.
	p, c, o = beforeAction(t, "workloads daemons; "+wrongConfirmation, fencing.ActionUntaint)
	violation{"an adopted taint", "S10", lost, func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
		c.Taint = fencing.TaintRecord{AppliedAt: c.Taint.AppliedAt, OffSince: c.Taint.OffSince, Effect: c.Taint.Effect, UntaintIntendedAt: c.Taint.UntaintIntendedAt}
	}}.try(t, p, c, o, fencing.ActionUntaint)
	// A withdrawn taint whose patch has arrived late has no intent either, but its case knows the volumes.
	c.Taint.IntendedAt = time.Time{}
	if got := fencing.Check(p, c, o, fencing.ActionUntaint); len(got) != 0 {
		t.Errorf("got the violations %v for a withdrawn taint on a node without volumes, want none", got)
	}
}

func TestContradictionAsksForARestartFirst(t *testing.T) {
	for setup, want := range map[string]string{
		"":                "Restart the node's machine",
		"workloads stuck": "Cordon the node and restart its machine",
	} {
		var remedy string
		watchScenario(t, setup+"\n"+wrongConfirmation, func(_ journal.Input, d fencing.Decision) {
			if remedy == "" && d.Case.State == fencing.Distrusted {
				remedy = d.Case.Remedy(fencing.ReasonContradiction)
			}
		})
		if !strings.HasPrefix(remedy, want) {
			t.Errorf("%q: got the remedy %q, want it to begin with %q", setup, remedy, want)
		}
	}
}

// Some providers report Off as soon as a shutdown begins.
func TestShutdownThatReadsOffEarlyPagesNobody(t *testing.T) {
	checkTranscripts(t, "driver ipmi; run 20s", map[string]transcriptCheck{
		"announced":  {"node shutting-down; run 20s; kubelet stops; bmc says=Off; run 40s; machine loses-power; run 1m", "node    tainted", "WRONG; Warning"},
		"undetected": {"kubelet stops; bmc says=Off; run 40s; machine loses-power; run 1m", "node    tainted", "WRONG; Warning"},
	})
}

func TestUnseenFailureNamesTheCommandThatWorks(t *testing.T) {
	for setup, want := range map[string]string{
		"policy mode=Fence": "nodefence fence n1 --reason WHY",
		"policy storage-fence=rbd; bmc fails=Unreachable": "nodefence confirm-off n1 --reason WHY",
	} {
		var remedy string
		watchScenario(t, setup+"; kubelet stops; api restored; run 4m", func(_ journal.Input, d fencing.Decision) {
			if d.Case.Hold.Reason == fencing.ReasonFailureUnseen {
				remedy = d.Case.Remedy(fencing.ReasonFailureUnseen)
			}
		})
		if !strings.HasSuffix(remedy, want) || strings.Count(remedy, "--reason") != 1 {
			t.Errorf("%s: got the remedy %q, want it to end with its only command, %q", setup, remedy, want)
		}
	}
}

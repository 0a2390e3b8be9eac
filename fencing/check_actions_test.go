package fencing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// poweringOff returns a case with a stored intent to power off, and a policy and an observation with which it passes
// Check.
func poweringOff(t *testing.T) (fencing.Policy, fencing.Case, fencing.Observation) {
	t.Helper()
	p := policy()
	p.Mode = fencing.Fence
	c := feed(p, fencing.Case{}, reading(15, fencing.On))
	c = decide(p, c, 50, nil).Case
	r := reading(110, fencing.On)
	d := decide(p, c, 110.2, func(o *fencing.Observation) { o.Sources[0].Reading = &r })
	if !has(d, fencing.ActionPowerOff) {
		t.Fatalf("got the state %s without a power-off, want a power-off", d.Case.State)
	}
	return p, d.Case, unresponsive(110.5)
}

// TestCheckCrashDump checks that a machine that reports a crash dump is not powered off until the dump wait has
// passed.
func TestCheckCrashDump(t *testing.T) {
	p, c, o := poweringOff(t)
	o.Node.DumpSeenAt = o.Now.Add(-p.PowerOffAfter - 29*time.Second)
	notReadyFor := o.Now.Sub(c.NotReadySince)
	for wait, allowed := range map[time.Duration]bool{0: true, notReadyFor - p.PowerOffAfter: true, notReadyFor - p.PowerOffAfter + time.Second: false, time.Hour: false} {
		p.DumpWait = wait
		if got := fencing.Check(p, c, o, fencing.ActionPowerOff); (len(got) == 0) != allowed {
			t.Errorf("wait %s: got the violations %v, want allowed = %t", wait, got, allowed)
		}
	}
	p.DumpWait = time.Hour
	o.Node.DumpSeenAt = o.Now.Add(-p.PowerOffAfter - 30*time.Second)
	if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 0 {
		t.Errorf("an old crash dump message: got the violations %v, want none", got)
	}
	p.StartWithin = p.PowerOffAfter + time.Second
	if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 1 || !strings.Contains(got[0].Message, "crash dump") {
		t.Errorf("during the boot after a crash dump: got the violations %v, want one about the dump", got)
	}
}

// TestCheckDetectorRequest checks that a detector's request replaces the grace period of a hung machine, but not of a rebooting
// one. The detector's own Lease is not a claim, but any other Lease is.
func TestCheckDetectorRequest(t *testing.T) {
	p, c, o := poweringOff(t)
	p.PowerOffAfter = time.Hour
	o.DetectorRequests = []fencing.DetectorRequest{{By: "NodeHealthCheck a", Holder: "NodeHealthCheck-a", At: at(60)}}
	o.Node.Claims = []fencing.Claim{{By: "medik8s-lease", Holder: "NodeHealthCheck-a"}}
	if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	for _, v := range []violation{
		{"no request", "S5", "NotReady for", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.DetectorRequests = nil }},
		{"no request, and the Lease is held", "S8", "claims the node", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.DetectorRequests = nil }},
		{"a request from an earlier outage", "S5", "NotReady for", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.DetectorRequests = []fencing.DetectorRequest{{By: "NodeHealthCheck a", Holder: "NodeHealthCheck-a", At: at(1)}}
			c.NotReadySince = o.Now.Add(-59 * time.Second)
		}},
		{"a request that predates the case, and a new leader", "S5", "NotReady for", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.DetectorRequests = []fencing.DetectorRequest{{By: "NodeHealthCheck a", Holder: "NodeHealthCheck-a", At: at(1)}}
			o.Node.NotReadySeenAt = o.Now.Add(-59 * time.Second)
		}},
		{"a remediator may be at work", "S8", "claims the node", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.Claims = []fencing.Claim{{By: "medik8s-remediation"}}
		}},
		{"maintenance is not an earlier remediation step", "S8", "claims the node", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.Claims = []fencing.Claim{{By: "medik8s-maintenance"}}
			o.DetectorRequests = []fencing.DetectorRequest{{At: at(60), CurrentStep: true}}
		}},
		{"the machine is rebooting", "S5", "NotReady for", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Verdict.Kind = fencing.Rebooting }},
		{"another holder's Lease", "S8", "claims the node", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.Claims = []fencing.Claim{{By: "medik8s-lease", Holder: "somebody"}}
		}},
		{"a claim without a Lease", "S8", "claims the node", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.Claims = []fencing.Claim{{By: "node-drain"}}
			o.DetectorRequests = []fencing.DetectorRequest{{By: "a script"}}
		}},
		{"mode Confirm", "S5", "Confirm", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Confirm }},
	} {
		v.try(t, p, c, o, fencing.ActionPowerOff)
	}
}

func TestCheckPowerOff(t *testing.T) {
	p, c, o := poweringOff(t)
	if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	last := len(c.Histories[0].Readings) - 1
	for _, v := range append(commonViolations,
		violation{"mode Confirm", "S5", "Confirm", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Confirm }},
		violation{"mode Observe", "S5", "Observe", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Observe }},
		violation{"state Suspected", "S9", "Suspected", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.State = fencing.Suspected }},
		violation{"no intent", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOff.IntendedAt = time.Time{} }},
		violation{"ended already", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOff.EndedAt = at(110) }},
		violation{"an attempt too many", "S5", "attempt 4 exceeds the limit of 3", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOff.Attempts = 4 }},
		violation{"an unknown etcd quorum", "S7", "0 other etcd members", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.ControlPlane = true }},
		violation{"a storm", "S6", "5 of 10", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.NotReady = 5 }},
		violation{"an unknown cluster", "S6", "of 0", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.Nodes = 0 }},
		violation{"tainted", "S10", "already", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Taint.Present = true }},
		violation{"Ready", "S4", "True", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyTrue }},
		violation{"paused", "S5", "by me", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Paused = "by me" }},
		violation{"no Lease", "S4", "does not exist", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.Exists = false }},
		violation{"within the grace period", "S5", "NotReady for", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.PowerOffAfter = 96 * time.Second }},
		violation{"no NotReady timestamp", "S5", "NotReady for", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.NotReadySince = time.Time{} }},
		violation{"within the boot wait", "S5", "may need", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.StartWithin = 111 * time.Second }},
		violation{"a Lease that is renewed", "S5", "renewed", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.SeenAt = at(100) }},
		violation{"never read", "S5", "never read", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Histories[0].Readings = nil }},
		violation{"another machine", "S3", "a different machine", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Expected.UUID = otherUUID
		}},
		violation{"another machine, although unproved ones are allowed", "S3", "a different machine", func(p *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			p.AllowUnproved, o.Sources[0].Expected.UUID = true, otherUUID
		}},
		violation{"unproved", "S3", "no system UUID", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Sources[0].Expected.UUID = "" }},
		violation{"a failed reading", "S5", "TimedOut", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last].Failure.Kind = fencing.TimedOut
		}},
		violation{"Off", "S5", "reads Off", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last].Power = fencing.Off
		}},
		violation{"Suspended", "S5", "reads Suspended", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last].Power = fencing.Suspended
		}},
		violation{"suspended according to another provider", "S12", "is suspended", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Verdict.Kind = fencing.VerdictSuspended
		}},
		violation{"the supply of a suspended machine", "S12", "only cuts its supply", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			c.Histories[0].Readings[last].Power, o.Sources[0].Supply = fencing.Suspended, true
		}},
		violation{"Unknown", "S5", "reads Unknown", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last].Power = fencing.Unknown
		}},
		violation{"stale", "S5", "old", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Now = at(136) }},
		violation{"from the future", "S5", "dated in the future", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Now = at(109) }},
	) {
		v.try(t, p, c, o, fencing.ActionPowerOff)
	}
	p.AllowUnproved, o.Sources[0].Expected.UUID = true, ""
	if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 0 {
		t.Errorf("unproved but allowed: got the violations %v, want none", got)
	}
}

func TestCheckUntaint(t *testing.T) {
	p, c, see := tainted(t)
	c = fencing.Decide(p, c, ready(see(100))).Case
	c = fencing.Decide(p, c, ready(see(101))).Case
	c = fencing.Decide(p, c, ready(see(131))).Case
	wantState(t, c, fencing.Untainting)
	o := ready(see(131))
	if got := fencing.Check(p, c, o, fencing.ActionUntaint); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	for _, v := range append(commonViolations,
		violation{"somebody else's taint", "S10", "does not belong to this case", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Taint.Case = "" }},
		violation{"another case's taint", "S10", "does not belong to this case", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Taint.Case = "n1-other" }},
		violation{"state Recovering", "S9", "Recovering", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.State = fencing.Recovering }},
		violation{"state Tainted", "S9", "Tainted", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.State = fencing.Tainted }},
		violation{"no intent", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Taint.UntaintIntendedAt = time.Time{}
		}},
		violation{"not Ready", "S10", "Unknown", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyUnknown }},
		violation{"no Ready timestamp", "S10", "Ready condition", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.ReadySince = time.Time{} }},
		violation{"not stable yet", "S10", "of the required", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Now = at(129.9) }},
		violation{"the same boot", "S10", "boot ID", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.BootID = "boot-1" }},
		violation{"no boot ID", "S10", "boot ID", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.BootID = "" }},
		violation{"no boot ID before", "S10", "boot ID", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.BootID = "" }},
		violation{"a pod left", "S10", "1 pods", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Workloads.Leaving = []string{"db-0"}
		}},
		violation{"a volume left", "S10", "1 volumes", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Workloads.Attachments = []string{"vol-1"}
		}},
		violation{"workloads unknown", "S10", "not known to be empty", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Workloads.Known = false }},
	) {
		v.try(t, p, c, o, fencing.ActionUntaint)
	}
}

// TestCheckUntaintPasses checks that an overdue or distrusted case may remove its own taint, even if the workloads are
// unknown.
func TestCheckUntaintPasses(t *testing.T) {
	p, c, see := tainted(t)
	untainting := fencing.Decide(p, c, ready(see(100))).Case
	untainting.State, untainting.Taint.UntaintIntendedAt = fencing.Untainting, at(400)
	overdue := ready(see(400))
	overdue.Node.BootID, overdue.Workloads = "", fencing.Workloads{}
	distrusted := c
	distrusted.State, distrusted.Taint.VolumesTaken = fencing.Distrusted, false
	at60 := see(60)
	at60.Workloads = fencing.Workloads{}
	for _, k := range []struct {
		name string
		c    fencing.Case
		o    fencing.Observation
	}{{"overdue", untainting, overdue}, {"distrusted", distrusted, at60}} {
		if got := fencing.Check(p, k.c, k.o, fencing.ActionUntaint); len(got) != 0 {
			t.Errorf("%s: got the violations %v, want none", k.name, got)
		}
		k.o.Node.Taint.Case = "n1-other"
		if got := fencing.Check(p, k.c, k.o, fencing.ActionUntaint); len(got) == 0 {
			t.Errorf("%s: Check allows removing another case's taint", k.name)
		}
	}
	overdue.Node.Ready = fencing.ReadyFalse
	if got := fencing.Check(p, untainting, overdue, fencing.ActionUntaint); len(got) == 0 {
		t.Error("Check allows removing an overdue taint from a NotReady node")
	}
}

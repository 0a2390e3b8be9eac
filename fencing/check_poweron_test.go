package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// poweringOn returns a case with a stored intent to power on at second 133, and a policy and an observation with
// which it passes Check.
func poweringOn(t *testing.T) (fencing.Policy, fencing.Case, fencing.Observation) {
	t.Helper()
	p, c, o := fenced(t)
	p.Recover, c.AfterPowerOff = fencing.PowerOnAgain, fencing.WillStart // The power-off would otherwise have been final.
	for _, now := range []float64{132, 133} {
		o = unresponsive(now)
		o.Node.Taint = fencing.TaintFacts{Present: true, Case: c.Name, BootID: "boot-1"}
		o.Workloads = fencing.Workloads{Known: true}
		d := fencing.Decide(p, c, o)
		if c = d.Case; has(d, fencing.ActionPowerOn) != (now == 133) {
			t.Fatalf("at second %v: got the actions %+v, want a power-on only at second 133", now, d.Actions)
		}
	}
	return p, c, o
}

// TestCheckPowerOn checks that any one unmet condition forbids a power-on.
func TestCheckPowerOn(t *testing.T) {
	p, c, o := poweringOn(t)
	if got := fencing.Check(p, c, o, fencing.ActionPowerOn); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	last := len(c.Histories[0].Readings) - 1
	for _, v := range []violation{
		{"not enabled", "S5", "recover LeaveOff", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Recover = fencing.LeaveOff }},
		{"mode Confirm", "S5", "mode Confirm", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Confirm }},
		{"not intended", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOn.IntendedAt = time.Time{} }},
		{"ended", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOn.EndedAt = at(133) }},
		{"recovering", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.State = fencing.Recovering }},
		{"too often", "S5", "attempt 4 exceeds the limit of 3", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOn.Attempts = 4 }},
		{"Ready", "S4", "Ready condition", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyTrue }},
		{"paused", "S5", "by me", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Paused = "by me" }},
		{"claimed", "S8", "claims the node", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.Claims = []fencing.Claim{{By: "karpenter"}}
		}},
		{"the kubelet sends heartbeats", "S4", "renewed 1s ago", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.SeenAt = at(132) }},
		{"no taint", "S5", "this case's taint", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Taint = fencing.TaintFacts{} }},
		{"somebody else's taint", "S5", "this case's taint", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Taint.Case = "" }},
		{"another case's taint", "S5", "this case's taint", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			c.Taint.IntendedAt, o.Node.Taint.Case = time.Time{}, "another"
		}},
		{"a deletion that others delay", "S5", "being deleted", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.Deletion = fencing.DeletionFacts{At: at(130), OtherFinalizers: true}
		}},
		{"a pod left", "S5", "1 pods", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Workloads.Leaving = []string{"db-0"}
		}},
		{"a volume left", "S5", "1 volumes", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Workloads.Attachments = []string{"vol-1"}
		}},
		{"workloads not known", "S5", "not known to be empty", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Workloads.Known = false }},
		{"never empty before", "S5", "not known to be empty", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Taint.EvacuatedAt = time.Time{} }},
		{"never powered off", "S5", "has not powered", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOff.Attempts = 0 }},
		{"power-off refused", "S5", "has not powered", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.PowerOff.Failure.Kind = fencing.Forbidden
		}},
		{"powered off by another provider", "S5", "has not powered", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOff.Provider = "pdu" }},
		{"off long after", "S5", "by itself, or someone else", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.PowerOff.EndedAt = c.Histories[0].FirstOffAt.Add(-181 * time.Second)
		}},
		{"off, on and off", "S5", "someone else may have", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.PowerOff.Doubt = "it had power again"
		}},
		{"proved off a second time", "S5", "started since the taint", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Taint.RecoveringSince = at(132) }},
		{"an operator requested the power-off", "S5", "jane has requested PowerOff", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Requests = []fencing.GrantedRequest{{Request: fencing.Request{Kind: fencing.RequestPowerOff, By: "jane"}}}
		}},
		{"read only", "S5", "not allowed to power on", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Sources[0].ReadOnly = true }},
		{"no such provider", "S5", "not allowed to power on", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Sources[0].Provider = "ilo" }},
		{"an old reading", "S1", "no recent Off reading", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last].AskedAt = at(100)
		}},
		{"a failed reading", "S1", "no recent Off reading", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last].Failure.Kind = fencing.TimedOut
		}},
		{"another machine", "S3", "a different machine", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Expected.UUID = otherUUID
		}},
		{"seen on since", "S2", "bmc reported On", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last-1].Power = fencing.On
		}},
		{"reset since", "S5", "someone else has started it", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings[last].Hints.LastReset = at(120)
		}},
	} {
		v.try(t, p, c, o, fencing.ActionPowerOn)
	}
}

func TestCheckRequestedPowerOn(t *testing.T) {
	p, c, o := poweringOn(t)
	p.Mode, p.Recover = fencing.Confirm, fencing.LeaveOff
	request := fencing.Request{ID: "1", Kind: fencing.RequestPowerOff, By: "jane", At: c.PowerOff.IntendedAt.Add(time.Second - fencing.RequestLasts), LeaseRenewedAt: o.Lease.RenewedAt, PowerOn: true}
	// The request has expired since its power-off.
	grant := func(c *fencing.Case, o *fencing.Observation, requests ...fencing.Request) {
		c.Requests, o.RereadRequests = nil, requests
		for _, r := range requests {
			c.Requests = append(c.Requests, fencing.GrantedRequest{Request: r, GrantedAt: r.At})
		}
	}
	changed := func(change func(*fencing.Request)) fencing.Request {
		r := request
		change(&r)
		return r
	}
	grant(&c, &o, request)
	if got := fencing.Check(p, c, o, fencing.ActionPowerOn); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	for _, v := range []violation{
		{"said to stay off", "S5", "will not start", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.AfterPowerOff = fencing.StaysOff }},
		{"given up", "S5", "will not start", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.AfterPowerOff = fencing.StartAbandoned
		}},
		{"an earlier plain request", "S5", "jane has requested PowerOff", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			grant(c, o, changed(func(r *fencing.Request) { r.ID, r.PowerOn = "0", false }), request)
		}},
		{"a confirmation", "S5", "jane has requested ConfirmOff", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			grant(c, o, request, changed(func(r *fencing.Request) { r.ID, r.Kind = "2", fencing.RequestConfirmOff }))
		}},
		{"retired", "S5", "jane has requested Retire", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			grant(c, o, request, changed(func(r *fencing.Request) { r.ID, r.Kind = "2", fencing.RequestRetire }))
		}},
		{"void despite recover", "S4", "void or outdated", func(p *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			p.Mode, p.Recover = fencing.Fence, fencing.PowerOnAgain
			grant(c, o, request)
			c.Requests[0].Void = true
		}},
		{"the newest is void", "S4", "void or outdated", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			grant(c, o, request, changed(func(r *fencing.Request) { r.ID = "2" }))
			c.Requests[1].Void = true
		}},
		{"expired before the power-off", "S4", "void or outdated", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			grant(c, o, changed(func(r *fencing.Request) { r.At = r.At.Add(-time.Minute) }))
		}},
		{"only the case asks for it", "S4", "no such request", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.RereadRequests = []fencing.Request{changed(func(r *fencing.Request) { r.PowerOn = false })}
		}},
		{"mode Observe", "S5", "not forced", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Observe }},
	} {
		v.try(t, p, c, o, fencing.ActionPowerOn)
	}
}

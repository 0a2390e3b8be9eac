package fencing_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// confirmedOff returns a case that is about to taint on a manual confirmation alone, and a policy and an observation
// with which it passes Check.
func confirmedOff(t *testing.T) (fencing.Policy, fencing.Case, fencing.Observation) {
	t.Helper()
	p := policy()
	c := fencing.Decide(p, fencing.Case{}, unresponsive(60)).Case
	o := unresponsive(61)
	o.Requests = []fencing.Request{{
		ID: "1", Name: "confirmoff-1", Kind: fencing.RequestConfirmOff, By: "jane", Why: "I was there", At: at(60.5), NodeUID: "uid-1", LeaseRenewedAt: at(0),
	}}
	c = fencing.Decide(p, c, o).Case
	wantState(t, c, fencing.Tainting)
	o = unresponsive(61.2)
	o.RereadRequests = c.Authorizations()
	return p, c, o
}

// TestCheckVerifiesRequests checks that a request that is stored in the case counts only if the API server has the same request.
func TestCheckVerifiesRequests(t *testing.T) {
	p, c, o := confirmedOff(t)
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	asked := func(change func(*fencing.Request)) func(*fencing.Policy, *fencing.Case, *fencing.Observation) {
		return func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.RereadRequests = c.Authorizations()
			change(&o.RereadRequests[0])
		}
	}
	for _, v := range []violation{
		{"no request", "S4", "jane confirms that the machine is off: I was there, but the API server has no such request (confirmoff-1)", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.RereadRequests = nil }},
		{"another request with the same name", "S4", "no such request", asked(func(r *fencing.Request) { r.ID = "2" })},
		{"another user", "S4", "no such request", asked(func(r *fencing.Request) { r.By = "otto" })},
		{"another kind", "S4", "no such request", asked(func(r *fencing.Request) { r.Kind = fencing.RequestRelease })},
		{"about another Node", "S4", "no such request", asked(func(r *fencing.Request) { r.NodeUID = "uid-2" })},
		{"before the latest heartbeat", "S4", "no such request", asked(func(r *fencing.Request) { r.LeaseRenewedAt = at(-10) })},
		{"without force", "S4", "(forced)", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.RereadRequests = c.Authorizations()
			c.Requests[0].Force = true
		}},
		{"expired", "S1", "does not show the correct machine as off", asked(func(r *fencing.Request) { r.At = at(61).Add(-fencing.RequestLasts) })},
	} {
		v.try(t, p, c, o, fencing.ActionTaint)
	}
}

// TestWithdrawn checks that deleting a manual confirmation withdraws the intent to taint.
func TestWithdrawn(t *testing.T) {
	p, c, _ := confirmedOff(t)
	o := unresponsive(62)
	o.Withdrawn = []string{"1"}
	d := fencing.Decide(p, c, o)
	if d.Case.State != fencing.Suspected || has(d, fencing.ActionTaint) || len(d.Case.Authorizations()) != 0 {
		t.Errorf("got the state %s, actions %+v and requests %+v; want Suspected without a taint or a request", d.Case.State, d.Actions, d.Case.Authorizations())
	}
}

// TestWithdrawnRelease checks that after a release request is withdrawn, the taint stays for as long as it would have
// without the request.
func TestWithdrawnRelease(t *testing.T) {
	for name, back := range map[string]bool{"from an unresponsive node, by force": false, "from a node that is back": true} {
		t.Run(name, func(t *testing.T) {
			p, c, see := tainted(t)
			look := func(second float64) fencing.Observation {
				o := see(second)
				if back {
					o.Node.Ready, o.Node.BootID = fencing.ReadyTrue, "boot-2"
				}
				return o
			}
			o := look(60)
			o.Requests = []fencing.Request{{ID: "1", Kind: fencing.RequestRelease, By: "jane", At: at(60), Force: !back}}
			d := fencing.Decide(p, c, o)
			if wantState(t, d.Case, fencing.Untainting); !has(d, fencing.ActionUntaint) {
				t.Error("the taint is not removed")
			}
			o = look(61)
			o.Withdrawn = []string{"1"}
			d = fencing.Decide(p, d.Case, o)
			if wantState(t, d.Case, fencing.Recovering); has(d, fencing.ActionUntaint) {
				t.Error("the taint is removed although the request was withdrawn")
			}
			if back {
				d = fencing.Decide(p, d.Case, look(60+p.MaxWait.Seconds()))
				wantState(t, d.Case, fencing.Untainting)
			}
		})
	}
}

// TestCheckDeletionIsWanted checks that a Node is deleted only if an operator or the policy calls for it.
func TestCheckDeletionIsWanted(t *testing.T) {
	p, c, see := tainted(t)
	c.DeletionIntendedAt = at(900)
	unwanted := func(p fencing.Policy, c fencing.Case, asked []fencing.Request) bool {
		o := see(900)
		o.RereadRequests = asked
		return slices.ContainsFunc(fencing.Check(p, c, o, fencing.ActionDeleteNode), func(v fencing.Violation) bool {
			return strings.Contains(v.Message, "the node has not been retired")
		})
	}
	retired := c.Clone()
	retired.Requests = []fencing.GrantedRequest{{Request: fencing.Request{ID: "1", Kind: fencing.RequestRetire, By: "jane", LeaseRenewedAt: at(0)}}}
	soon, late := p, p
	soon.DeleteNodeAfter, late.DeleteNodeAfter = 5*time.Minute, time.Hour
	for name, x := range map[string]struct {
		unwanted, is bool
	}{
		"by nobody":                {true, unwanted(p, c, nil)},
		"by an operator":           {false, unwanted(p, retired, retired.Authorizations())},
		"by a forged request":      {true, unwanted(p, retired, nil)},
		"by the policy":            {false, unwanted(soon, c, nil)},
		"by the policy, but later": {true, unwanted(late, c, nil)},
	} {
		if x.is != x.unwanted {
			t.Errorf("%s: got refused as not retired = %t, want %t", name, x.is, x.unwanted)
		}
	}
}

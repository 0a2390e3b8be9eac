package scenario

import (
	"reflect"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// TestEveryPolicyFieldHasAKeyword fails if fencing.Policy gets a field of a type that the policy
// command cannot parse.
func TestEveryPolicyFieldHasAKeyword(t *testing.T) {
	for keyword := range policyFields {
		a := parse([]string{keyword + "=1"})
		w := New()
		w.given = &journal.Input{}
		w.cmdPolicy(a)
		if len(a.values) > 0 {
			t.Errorf("policy does not read %s", keyword)
		}
	}
}

// TestPolicyKeywords checks that the released keywords set their fields, both in a scenario and in a
// recorded decision.
func TestPolicyKeywords(t *testing.T) {
	const command = "policy mode=Fence combine=Any taint-effect=NoSchedule recover=PowerOn readings=4 attempts=5 allow-unproved=true fast=true " +
		"hold-cordoned=true ignore-claims=karpenter hold=31s hold-after-power-off=11s hold-domain=3m start-within=4m freshness=12s interval=6s " +
		"read-timeout=7s hold-after=17s alert-every=6m power-off-after=61s dump-wait=21m retry=32s stable-for=33s max-wait=7m delete-node-after=41m " +
		"distrust-for=43h watch=2s max-concurrent=3 cooldown=8m domain-max-concurrent=2 domain-max-unhealthy=30"
	const s, m = time.Second, time.Minute
	want := New().policy
	want.Mode, want.Combine, want.TaintEffect, want.Recover = fencing.Fence, fencing.CombineAny, fencing.NoSchedule, fencing.PowerOnAgain
	want.Readings, want.PowerOffAttempts, want.AllowUnproved, want.Fast, want.HoldCordoned = 4, 5, true, true, true
	want.IgnoreClaims = []string{"karpenter"}
	want.Hold, want.HoldAfterPowerOff, want.HoldDomain, want.StartWithin, want.Freshness, want.ReadInterval = 31*s, 11*s, 3*m, 4*m, 12*s, 6*s
	want.ReadTimeout, want.HoldAfter, want.AlertEvery, want.PowerOffAfter, want.DumpWait, want.PowerOffRetry = 7*s, 17*s, 6*m, 61*s, 21*m, 32*s
	want.StableFor, want.MaxWait, want.DeleteNodeAfter, want.DistrustFor, want.WatchEvery = 33*s, 7*m, 41*m, 43*time.Hour, 2*s
	want.Budget.MaxConcurrent, want.Budget.Cooldown, want.Budget.PerDomain.MaxConcurrent, want.Budget.PerDomain.MaxUnhealthy = 3, 8*m, 2, 30

	live, recorded := New(), New()
	recorded.given = &journal.Input{Policy: recorded.policy}
	for w, got := range map[*World]*fencing.Policy{live: &live.policy, recorded: &recorded.given.Policy} {
		if _, err := w.Exec(command); err != nil || !reflect.DeepEqual(*got, want) {
			t.Errorf("error %v, policy\n%+v\nwant\n%+v", err, *got, want)
		}
	}
	for _, bad := range []string{"policy nothing=1", "policy budget=1", "policy hold=soon", "policy readings=1", "policy ignore-claims=nobody"} {
		if _, err := New().Exec(bad); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

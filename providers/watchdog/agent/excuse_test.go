package agent

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// TestResetOnlyForAFailover varies one condition at a time of a node that reaches its peers but cannot renew.
func TestResetOnlyForAFailover(t *testing.T) {
	cutOff := func(_ *world, m *machine) { m.noAPI = true }
	// fails makes the requests of the node's agent fail, and stops its kubelet.
	fails := func(o outcome) func(*world, *machine) {
		return func(w *world, m *machine) {
			w.spread(1, 0, always(o))
			m.noKubelet = true
		}
	}
	// peersCannotRead cuts the node off, and fails the requests of its peers whose URL contains part.
	peersCannotRead := func(part string, o outcome) func(*world, *machine) {
		return func(w *world, m *machine) {
			m.noAPI = true
			w.fault = func(_ *machine, r *http.Request) outcome {
				if strings.Contains(r.URL.String(), part) {
					return o
				}
				return outcome{}
			}
		}
	}
	withCase := func(status string) func(*world, *machine) {
		return func(w *world, m *machine) {
			m.noAPI = true
			w.caseStatus = status
		}
	}
	const poweredOn = `{"state": "Suspected", "verdict": {"reason": "PoweredOn"}}`
	for name, c := range map[string]struct {
		inject func(*world, *machine)
		resets int
	}{
		"agent and kubelet are cut off": {cutOff, 1},
		"connections are refused":       {fails(outcome{err: errors.New("connection refused")}), 1},
		"the kubelet sends heartbeats, with a clock that was set back": {func(w *world, m *machine) {
			w.spread(1, 0, always(outcome{lost: true}))
			m.skew = -time.Hour
		}, 0},
		"the kubelet outlives the agent's last renewal": {func(w *world, m *machine) {
			w.spread(1, 70*time.Second, always(outcome{lost: true}))
			m.noKubelet = true
		}, 0},
		"the kubelet's Lease lasts ten minutes": {func(w *world, m *machine) {
			m.noAPI = true
			l := w.heartbeats[m.name]
			l.Spec.LeaseDurationSeconds = 600
			w.heartbeats[m.name] = l
		}, 0},
		"the stored statement is disarmed": {func(w *world, m *machine) {
			m.noAPI = true
			a := w.leases[m.name].Metadata.Annotations
			a[protocol.StatementKey] = strings.Replace(a[protocol.StatementKey], `"armed":true`, `"armed":false`, 1)
		}, 0},
		"one reading of the BMC fails": {func(w *world, m *machine) {
			withCase(poweredOn)(w, m)
			w.advance(80 * time.Second)
			w.caseStatus = ""
			w.advance(9 * time.Second)
			w.caseStatus = poweredOn
		}, 0},
		"the BMC responds":                    {withCase(poweredOn), 0},
		"the case is closed":                  {withCase(`{"state": "Closed", "verdict": {"exactReason": "EndNotProved"}}`), 0},
		"peers may not list cases":            {peersCannotRead(fencingCases, outcome{status: http.StatusForbidden}), 0},
		"no field selectors for cases":        {peersCannotRead("fieldSelector", outcome{status: http.StatusBadRequest}), 1},
		"status 500":                          {fails(outcome{status: http.StatusInternalServerError}), 0},
		"status 504":                          {fails(outcome{status: http.StatusGatewayTimeout}), 0},
		"status 404":                          {fails(outcome{status: http.StatusNotFound}), 0},
		"status 200 without a Lease":          {fails(outcome{status: http.StatusOK}), 0},
		"an expired certificate":              {fails(outcome{err: expired}), 0},
		"no CA file":                          {fails(outcome{err: fmt.Errorf("%w: no file", errAccount)}), 0},
		"peers may not read kubelets' Leases": {peersCannotRead(kubeletLeases, outcome{status: http.StatusForbidden}), 0},
		"peers cannot read the agent's Lease": {peersCannotRead(leases+"/a-0", outcome{lost: true}), 0},
		"peers cannot list the agents":        {peersCannotRead(leases+"?", outcome{status: http.StatusTooManyRequests}), 0},
	} {
		t.Run(name, func(t *testing.T) {
			armed(t, "abc", func(w *world) {
				m := w.machines[0]
				c.inject(w, m)
				w.advance(150 * time.Second)
				if m.resets != c.resets || m.proofs != c.resets {
					w.t.Errorf("%d resets and %d proofs, want %d of each", m.resets, m.proofs, c.resets)
				}
				w.wantHealthy(w.machines[1:])
			})
		})
	}
}

// TestTrickleIsBounded cuts off one node after another, far apart. Two of five are within the budget. When a node returns
// after the storm, the cooldown still protects the others.
func TestTrickleIsBounded(t *testing.T) {
	armed(t, "abcab", func(w *world) {
		want := func(resets int) {
			t.Helper()
			if got := w.resets(); got != resets {
				w.t.Errorf("%d machines were reset, want %d", got, resets)
			}
		}
		for _, m := range w.machines[:3] {
			m.noAPI = true
			w.advance(2 * time.Minute)
		}
		want(2)
		w.machines[0].noAPI = false
		w.advance(4 * time.Minute)
		want(2)
		w.advance(2 * time.Minute)
		want(3)
	})
}

// TestDenialExpires checks that an old observation denies nothing.
func TestDenialExpires(t *testing.T) {
	simulate(t, "a", func(w *world) {
		w.advance(time.Minute)
		p := w.machines[0].agent
		w.mu.Unlock()
		defer w.mu.Lock()
		a := &Agent{Settings: Settings{Machine: p}, denied: denial{nodes: []string{"x"}, until: p.Uptime() + time.Second}}
		if a.grants(longExcuseRequest, "x") || !a.grants(excuseRequest, "x") || !a.grants(longExcuseRequest, "y") {
			w.t.Error("only the long excuse request of x must be denied")
		}
		time.Sleep(2 * time.Second)
		if !a.grants(longExcuseRequest, "x") {
			w.t.Error("the denial has not expired")
		}
		for i := range 1000 {
			a.grants(excuseRequest, fmt.Sprint(i))
		}
		if len(a.requesters) > maxRequesters {
			w.t.Errorf("the agent tracks %d requesters, want at most %d", len(a.requesters), maxRequesters)
		}
	})
}

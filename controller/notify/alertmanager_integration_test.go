//go:build integration

package notify_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/test/peers"
)

// alertmanager is a real Alertmanager process, from Debian's package.
type alertmanager struct{ url string }

// startAlertmanager adds the given lines to a minimal configuration.
func startAlertmanager(t *testing.T, lines ...string) alertmanager {
	t.Helper()
	program := peers.Require(t, "prometheus-alertmanager")
	address := peers.RequirePort(t).Address()
	settings := secretFile(t, "route: {receiver: none, group_by: [alertname], group_wait: 1s}\nreceivers: [{name: none}]\n"+strings.Join(lines, "\n"))
	cmd := exec.Command(program, "--config.file="+settings, "--web.listen-address="+address, "--cluster.listen-address=", "--storage.path="+t.TempDir())
	var said strings.Builder
	cmd.Stderr, cmd.Stdout = &said, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(said.String())
		}
		http.DefaultClient.CloseIdleConnections()
	})
	a := alertmanager{"http://" + address}
	await(t, "Alertmanager is running", func() bool { _, err := a.get("/api/v2/status"); return err == nil })
	return a
}

func (a alertmanager) get(path string) ([]byte, error) {
	r, err := http.Get(a.url + path)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %s", r.Status)
	}
	return io.ReadAll(r.Body)
}

type gotAlert struct {
	Labels, Annotations map[string]string
	StartsAt, EndsAt    time.Time
}

// active returns the active alerts, grouped by name.
func (a alertmanager) active(t *testing.T) map[string][]gotAlert {
	t.Helper()
	body, err := a.get("/api/v2/alerts/groups?active=true")
	if err != nil {
		t.Fatal(err)
	}
	var groups []struct {
		Labels map[string]string
		Alerts []gotAlert
	}
	if err := json.Unmarshal(body, &groups); err != nil {
		t.Fatal(err)
	}
	all := map[string][]gotAlert{}
	for _, g := range groups {
		for _, alert := range g.Alerts {
			if alert.EndsAt.After(time.Now()) {
				all[g.Labels["alertname"]] = append(all[g.Labels["alertname"]], alert)
			}
		}
	}
	return all
}

// TestAlertmanager checks that a real Alertmanager receives, groups and resolves the alerts, and that the next leader
// needs only the case to resolve its predecessor's alert.
func TestAlertmanager(t *testing.T) {
	a := startAlertmanager(t)
	channel := fmt.Sprintf("- {name: am, kind: Alertmanager, url: '%s', cluster: prod}\n", a.url)
	first := start(t, channel)
	one, two := heldCase("node-1", time.Now()), heldCase("node-2", time.Now())
	first.Notify(message.OfDecision(one)...)
	first.Notify(message.OfDecision(two)...)
	first.Notify(message.OfStorm(fencing.Entry{At: time.Now(), Severity: fencing.Warning, Reason: fencing.ReasonStorm, Message: "7 of 9 nodes are silent"}))
	await(t, "three alerts are active in two groups", func() bool { all := a.active(t); return len(all["FencingHeld"]) == 2 && len(all["FencingStorm"]) == 1 })
	got := a.active(t)["FencingHeld"][0]
	for label, want := range map[string]string{"severity": "warning", "reason": "PoweredOn", "group": "workers", "cluster": "prod", "case": got.Labels["node"] + "-1"} {
		if got.Labels[label] != want {
			t.Errorf("label %s is %q, want %q", label, got.Labels[label], want)
		}
	}
	if !strings.Contains(got.Annotations["description"], "nodefence explain") || !strings.HasSuffix(got.Annotations["runbook_url"], "/runbook.md#the-machine-is-still-on") {
		t.Errorf("got annotations %v, want the explain command and the runbook link", got.Annotations)
	}
	first.Notify(message.OfDecision(closeCase(one, time.Now()))...)
	await(t, "one alert is resolved", func() bool { return len(a.active(t)["FencingHeld"]) == 1 })
	first.end()
	// The second case closes while there is no leader.
	second := start(t, channel)
	second.Notify(message.OfResumed(closeCase(two, time.Now()).Case, time.Now())...)
	await(t, "the next leader resolves the other alert", func() bool { return len(a.active(t)["FencingHeld"]) == 0 })
	if len(a.active(t)["FencingStorm"]) != 1 {
		t.Error("the storm alert is no longer active")
	}
}

// An alert must fire, stay and resolve by Alertmanager's clock, even if the next leader's clock is wrong in the other direction.
func TestAlertmanagerWithAWrongClock(t *testing.T) {
	for _, skew := range []time.Duration{-10 * time.Minute, 10 * time.Minute} {
		t.Run(skew.String(), func(t *testing.T) {
			a := startAlertmanager(t)
			lead := func(skew time.Duration) (*testNotifier, func() time.Time) {
				now := func() time.Time { return time.Now().Add(skew) }
				return start(t, fmt.Sprintf("- {name: am, kind: Alertmanager, url: '%s'}\n", a.url), func(s *notify.Settings) { s.Now = now }), now
			}
			began := time.Now().Truncate(time.Second)
			first, now := lead(skew)
			one, two := heldCase("node-1", now()), heldCase("node-2", now())
			first.Notify(message.OfDecision(one)...)
			first.Notify(message.OfDecision(two)...)
			first.Notify(message.OfMachine("node-3", "workers", fencing.Fenceability{Reason: fencing.ReasonRefused}, now()))
			await(t, "three alerts fire", func() bool {
				all := a.active(t)
				return len(all["FencingHeld"]) == 2 && len(all["MachineNotFenceable"]) == 1
			})
			machine := a.active(t)["MachineNotFenceable"][0]
			if machine.StartsAt.Before(began) || machine.StartsAt.After(time.Now()) || machine.EndsAt.Before(began.Add(5*time.Minute)) {
				t.Errorf("got an alert from %s to %s, want it to start after %s and to last for resolve_timeout", machine.StartsAt, machine.EndsAt, began)
			}
			first.Notify(message.OfDecision(closeCase(one, now()))...)
			await(t, "one alert is resolved", func() bool { return len(a.active(t)["FencingHeld"]) == 1 })
			record := first.Record()
			first.end()

			second, now := lead(-skew)
			second.Resume(record)
			second.Notify(message.OfResumed(closeCase(two, now()).Case, now())...)
			await(t, "the next leader resolves the other case's alert, and renews the machine's", func() bool {
				all := a.active(t)
				renewed := all["MachineNotFenceable"]
				return len(all["FencingHeld"]) == 0 && len(renewed) == 1 && renewed[0].EndsAt.After(machine.EndsAt) && renewed[0].StartsAt.Equal(machine.StartsAt)
			})
			second.Notify(message.OfMachine("node-3", "workers", fencing.Fenceability{}, now()))
			await(t, "all alerts are resolved", func() bool { return len(a.active(t)) == 0 })
		})
	}
}

// A test alert must fire although the user's clock is wrong.
func TestTestMessages(t *testing.T) {
	a := startAlertmanager(t)
	c := parse(t, fmt.Sprintf("- {name: am, kind: Alertmanager, url: '%s'}\n- {name: nobody, kind: Webhook, url: 'http://127.0.0.1:1/'}\n", a.url))
	if err := notify.Test(t.Context(), notify.Settings{Now: func() time.Time { return time.Now().Add(-time.Hour) }}, &c.Notifications[0]); err != nil {
		t.Error(err)
	}
	await(t, "the test alert is active", func() bool { return len(a.active(t)["NodefenceTest"]) == 1 })
	if err := notify.Test(t.Context(), notify.Settings{}, &c.Notifications[1]); err == nil || !strings.Contains(err.Error(), "cannot connect") {
		t.Errorf("got error %v, want a connection failure", err)
	}
}

// TestAlertmanagerInhibition checks that Audit warns if, and only if, a real Alertmanager lets a critical hold of one node suppress
// the page about another.
func TestAlertmanagerInhibition(t *testing.T) {
	for name, c := range inhibitionCases {
		t.Run(name, func(t *testing.T) {
			a := startAlertmanager(t, "inhibit_rules: "+c.rules)
			warnings, err := auditOf(t, a.url)
			if err != nil || (warnings == "") != (c.change == "") || !strings.HasSuffix(warnings, c.change) {
				t.Errorf("got %q, %v; want the change %q", warnings, err, c.change)
			}
			b := start(t, fmt.Sprintf("- {name: am, kind: Alertmanager, url: '%s'}\n", a.url))
			b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonContradiction))
			await(t, "the critical alert is accepted", func() bool { return b.count(t, "am", "sent") > 0 })
			b.decided(heldCase("node-2", time.Now()))
			var state string
			await(t, "the other node's alert has a state", func() bool {
				body, _ := a.get("/api/v2/alerts?filter=node%3Dnode-2") // A failure leaves the list empty.
				var alerts []struct{ Status struct{ State string } }
				if json.Unmarshal(body, &alerts) != nil || len(alerts) == 0 {
					return false
				}
				state = alerts[0].Status.State
				return state != "unprocessed"
			})
			if (state == "suppressed") != (c.change != "") {
				t.Errorf("the other node's alert is %s, but the warnings are %q", state, warnings)
			}
		})
	}
}

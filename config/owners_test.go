package config

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// TestChannelForNamespaces checks that a team's channel receives only notices about its own workloads, and that a
// general channel receives none of them.
func TestChannelForNamespaces(t *testing.T) {
	team := &Channel{Namespaces: []string{"shop"}}
	everybody := &Channel{}
	down := fencing.Entry{Severity: fencing.Warning, Reason: message.Moves}
	for name, c := range map[string]struct {
		notice         message.Notice
		team, everyone bool
	}{
		"its own workload":  {message.Notice{Kind: message.Workload, Namespace: "shop", Entry: down}, true, false},
		"its recovery":      {message.Notice{Kind: message.Workload, Namespace: "shop", Over: true}, true, false},
		"another namespace": {message.Notice{Kind: message.Workload, Namespace: "bank", Entry: down}, false, false},
		"a case":            {message.Notice{Kind: message.Held, Node: "node-3", Entry: down}, false, true},
		"a storm":           {message.Notice{Kind: message.Storm, Entry: down}, false, true},
		"another channel":   {message.Notice{Kind: message.Channel, Entry: down}, false, true},
	} {
		if got := team.Wants(c.notice); got != c.team {
			t.Errorf("%s: the team's Wants() = %t, want %t", name, got, c.team)
		}
		if got := everybody.Wants(c.notice); got != c.everyone {
			t.Errorf("%s: the general channel's Wants() = %t, want %t", name, got, c.everyone)
		}
		if team.MayHaveNotified(c.notice) != c.team {
			t.Errorf("%s: the team's MayHaveNotified() = %t, want %t", name, !c.team, c.team)
		}
	}
}

func TestNamespacesOfAChannel(t *testing.T) {
	const channel = "apiVersion: nodefence.io/v1alpha1\nkind: Configuration\nnotifications:\n- {name: team, kind: Webhook, url: 'http://hook.example.com', "
	for rest, want := range map[string]string{
		"namespaces: [shop, bank-2]}":               "",
		"namespaces: [shop], severity: Warning}":    "",
		"namespaces: [Shop]}":                       `notifications[0].namespaces[0]: is "Shop", which is not a valid namespace name`,
		"namespaces: [shop], notices: [Held]}":      "notices: cannot be combined with namespaces",
		"namespaces: [shop], reasons: [PoweredOn]}": "reasons: cannot be combined with namespaces",
	} {
		_, err := Parse([]byte(channel+rest+"\n"), nil)
		text := ""
		if err != nil {
			text = err.Error()
		}
		if want == "" && strings.Contains(text, "notifications") || !strings.Contains(text, want) {
			t.Errorf("%s: got the error %q, want %q", rest, text, want)
		}
	}
}

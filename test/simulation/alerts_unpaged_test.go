package simulation

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

var claimOfANotification = regexp.MustCompile(`(?i)notified|paged|alerted|(notif(y|ies)|pages?|alerts?) you`)

func TestNoEventClaimsANotificationWithoutAChannel(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addShop()
		w.startSettled()
		w.hang("node-1")
		w.run(4 * time.Minute)
		waits := false
		for _, e := range w.workloadEvents("StatefulSet", "shop") {
			waits = waits || e.Reason == "WaitsForPerson"
			if claimOfANotification.MatchString(e.Message) {
				t.Errorf("no channel received a message, but the workload's Event says: %s", e.Message)
			}
		}
		if !waits {
			t.Error("got no WaitsForPerson Event")
		}
	})
}

// expectUnpagedGroups waits for the leader's next self-check, and checks what nodefence status would show.
func (w *world) expectUnpagedGroups(want ...string) {
	w.t.Helper()
	w.run(15 * time.Second)
	o, err := w.api.get(leasesResource, electionNamespace, w.election.Name)
	if err != nil {
		w.t.Fatal(err)
	}
	if got := kube.UnpagedGroups(o.(*coordinationv1.Lease)); !slices.Equal(got, want) {
		w.t.Errorf("got the unpaged groups %q, want %q", got, want)
	}
}

func TestLeaderRecordsTheGroupsThatNoChannelPagesFor(t *testing.T) {
	t.Parallel()
	const onlyCritical = "notifications:\n- {name: oncall, kind: Alertmanager, url: 'http://alertmanager.example.com', severity: Critical}\n"
	for name, c := range map[string]struct {
		config string
		want   []string
	}{
		"no channel":             {baseConfig, []string{"workers"}},
		"only critical warnings": {baseConfig + onlyCritical, []string{"workers"}},
		"a pager":                {baseConfig + channels, nil},
		"Observe mode":           {strings.Replace(baseConfig, "mode: Confirm", "mode: Observe", 1), nil},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver = c.config, newReceiver()
				w.start()
				w.expectUnpagedGroups(c.want...)
			})
		})
	}
}

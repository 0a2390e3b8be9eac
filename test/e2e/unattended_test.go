//go:build integration

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// webhookLog records the reasons that each webhook channel has received, by the path of its URL.
type webhookLog struct {
	mu      sync.Mutex
	reasons map[string][]string
}

func (l *webhookLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event struct{ Data struct{ Reason string } }
	if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reasons[r.URL.Path] = append(l.reasons[r.URL.Path], event.Data.Reason)
}

func (l *webhookLog) of(path string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.reasons[path])
}

func (l *webhookLog) awaitRecovery(ctx context.Context) {
	for !slices.Contains(l.of("/chat"), "NodeRecovered") && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
}

// startUnattendedGuests writes the settings of "Unattended failover" with the recommended pager, and a chat channel that shows
// what was reported instead.
func startUnattendedGuests(t *testing.T) (context.Context, *guestCluster, *webhookLog) {
	t.Helper()
	received := &webhookLog{reasons: map[string][]string{}}
	hooks := httptest.NewServer(received)
	t.Cleanup(hooks.Close)
	ctx, g := startGuests(t, hooks.Listener.Addr().String())
	g.runInTerminal(ctx, t, strings.Replace(g.block(t, "2. Generate the values", 0), " --helm", " --unattended --helm", 1), "yes\n")
	channels := fmt.Sprintf(`notifications: [{name: chat, kind: Webhook, url: "%[1]s/chat"}, `+
		`{name: oncall, kind: Webhook, url: "%[1]s/pager", severity: Warning, notices: [Held, Step, Closed, Storm, Channel]}]`, hooks.URL)
	g.run(ctx, t, `sed -i '/^config:/a\  `+channels+`' cluster/values.yaml`)
	return ctx, g, received
}

func TestUnattendedFailoverPagesNobody(t *testing.T) {
	t.Parallel()
	hang := func(ctx context.Context, t *testing.T, g *guestCluster) { g.hang(ctx, t) }
	breakRuntime := func(_ context.Context, t *testing.T, g *guestCluster) { must(t, g.kubelet.BreakRuntime()) }
	for name, k := range map[string]struct {
		fail               func(context.Context, *testing.T, *guestCluster)
		bootTime           time.Duration
		shortcut, reported string
	}{
		"hang":        {hang, 0, "powerOff.whenSilent", "PowerOffIntended"},
		"broken node": {breakRuntime, 0, "powerOff.whenBroken", "PowerOffIntended"},
		"slow boot":   {hang, 7 * time.Minute, "powerOff.whenSilent", "NotReturned"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, g, received := startUnattendedGuests(t)
			defer g.deployInFenceMode(ctx, t)()

			k.fail(ctx, t, g)
			g.followFailover(ctx, t, k.bootTime, k.shortcut)
			received.awaitRecovery(ctx)
			if chat, pages := received.of("/chat"), received.of("/pager"); len(pages) > 0 || !slices.Contains(chat, k.reported) {
				t.Errorf("got the pages %q and the chat messages %q, want no page and a message for %s", pages, chat, k.reported)
			}
		})
	}
}

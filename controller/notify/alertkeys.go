package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"sync"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// maxKey stays below PagerDuty's limit of 255 characters.
const maxKey = 250

// alertKey returns the key of the notice's subject. It is the same for every leader, and differs
// between clusters.
func alertKey(v message.View) string {
	key := "nodefence/"
	if cluster := cmp.Or(v.Cluster, v.Installation); cluster != "" {
		key += cluster + "/"
	}
	switch {
	case v.Key != "":
		key += "workload/" + v.Key
	case v.Case != "":
		key += "case/" + v.Case
	case v.Kind == message.Illness:
		key += "illness/" + v.Node
	case v.Node != "":
		key += "machine/" + v.Node
	case v.Channel != "":
		key += "channel/" + v.Channel
	case v.Kind == message.Test:
		key += "test"
	default:
		key += "storm"
	}
	if len(key) > maxKey {
		sum := sha256.Sum256([]byte(key))
		key = "nodefence/" + hex.EncodeToString(sum[:])
	}
	return key
}

// openAlerts holds the last notice of each alert that may be open.
type openAlerts struct {
	mu    sync.Mutex
	views map[string]message.View
}

func (o *openAlerts) keep(v message.View) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if v.Over {
		delete(o.views, alertKey(v))
		return
	}
	o.views[alertKey(v)] = v
}

func (o *openAlerts) all() []message.View {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.views))
}

// resolveAll resolves the alerts of a removed channel, because no other worker will.
func (w *worker) resolveAll(term context.Context) {
	ctx, cancel := context.WithTimeout(term, resolveAllTimeout)
	defer cancel()
	now := w.s.Now()
	if w.ch.Kind == config.Alertmanager {
		alerts := w.wantedAlerts(now)
		for i := range alerts {
			if alerts[i].EndsAt.After(now) {
				alerts[i].EndsAt = now.UTC()
			}
		}
		if len(alerts) == 0 {
			return
		}
		_ = w.attempt(ctx, func(ctx context.Context, c providers.Credentials) (bool, error) { // On failure, the alerts expire.
			return true, w.postAlerts(ctx, c, alerts)
		})
		return
	}
	w.queue = newQueue()
	w.next = nil
	for _, v := range w.alerts.all() {
		v.Over = true
		v.At = now
		w.queue.push(v, true)
	}
	w.drain(ctx)
}

// Package notify tells people by the channels of the configuration what was decided.
//
// What lives here: notify.go takes notices in and never lets the one wait who has them;
// offer.go, compose.go, worker.go and queue.go bring them to a channel, again until they are
// there; board.go and alertmanager.go keep Alertmanager's alerts as the cases are; service.go
// finds out of a URL where messages go; webhook.go, pager.go, chat.go, morechats.go, matrix.go,
// mail.go and shoutrrr.go send one message; standing.go knows whether people are reached; ledger.go
// tells the next leader what was sent, in the form of record.go; outward.go bounds what is answered,
// and failure.go says what went wrong without a secret.
//
// What must not live here: what is decided, and its words (package message).
package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"reflect"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// Connection makes the requests of one attempt.
type Connection interface {
	Do(ctx context.Context, r providers.Request) (providers.Answer, error)
	Close()
}

// Settings are what a notifier is made from.
type Settings struct {
	// Channels gives those of the configuration in force.
	Channels func() []config.Channel
	// Secrets reads Secrets on demand.
	Secrets config.SecretGetter
	Metrics *Metrics
	// Log takes what fails; it must not fill the disk.
	Log *zap.Logger
	// Trouble is told when a channel begins to fail, every hour while it does, and when it
	// works again.
	Trouble func(works bool, text string)
	// Answered hears what a service said to each message of a test; nil for nobody.
	Answered func(what, answer string)
	// Ring is how long the alert of a test stays open: it takes a moment until a phone rings.
	Ring time.Duration
	// Connect makes connections, for Alertmanager and webhooks; nil for those of the network.
	Connect func(*tls.Config) Connection
	// Now is the clock; nil for the real one.
	Now func() time.Time
	// Patience is how long one attempt by HTTP may take; zero for AttemptTimeout.
	Patience time.Duration
	// Installation tells this cluster from others where a channel has no name for it; empty where that is not known.
	Installation string
}

// Notifier tells people while its controller leads.
type Notifier struct {
	s          Settings
	mu         sync.Mutex
	conditions *conditions
	workers    map[string]*worker
	record     recordCache
	// term ends with the leader's; nil while another one leads.
	term    context.Context //nolint:containedctx // it is the term's, not a call's
	running sync.WaitGroup
}

// New makes a notifier that tells nobody yet.
func New(s Settings) *Notifier {
	if s.Now == nil {
		s.Now = time.Now
	}
	s.Patience = cmp.Or(s.Patience, AttemptTimeout)
	if s.Connect == nil {
		s.Connect = func(cfg *tls.Config) Connection { return providers.NewHTTP(cfg, 0, s.Now) }
	}
	return &Notifier{s: s, conditions: newConditions(), workers: map[string]*worker{}}
}

// Begin tells people until ctx ends. What is not sent by then is not: the next leader tells
// it. The result waits until nothing is sent any more.
func (n *Notifier) Begin(ctx context.Context) (wait func()) {
	n.mu.Lock()
	n.term, n.conditions, n.workers = ctx, newConditions(), map[string]*worker{}
	n.mu.Unlock()
	n.Reload()
	return func() {
		n.mu.Lock()
		n.term = nil
		n.mu.Unlock()
		n.running.Wait()
	}
}

// Tell takes notices in. It never waits for a channel.
func (n *Notifier) Tell(notices ...message.Notice) { n.broadcast("", notices...) }

// tell takes notices in for all channels but one.
func (n *Notifier) broadcast(except string, notices ...message.Notice) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.broadcastLocked(except, notices...)
}

// forget ends what the others say of a channel that the configuration has no more. It is called under the lock.
func (n *Notifier) forget(name string) { n.broadcastLocked(name, message.OfRemoved(name, n.s.Now())) }

// spread is tell under the lock.
func (n *Notifier) broadcastLocked(except string, notices ...message.Notice) {
	if n.term == nil {
		return
	}
	now := n.s.Now()
	for i := range notices {
		n.conditions.take(notices[i], now)
	}
	for name, w := range n.workers {
		if name == except {
			continue
		}
		for i := range notices {
			w.offer(notices[i], now)
		}
		w.wake()
	}
}

// Reload puts the channels of another configuration in force. What waits for a channel
// goes on to wait for the one of the same name.
func (n *Notifier) Reload() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.term == nil || n.term.Err() != nil {
		return
	}
	workers := map[string]*worker{}
	for _, ch := range n.s.Channels() {
		n.s.Metrics.begin(ch.Name)
		old := n.workers[ch.Name]
		if old != nil && sameChannel(old.ch, ch) {
			workers[ch.Name] = old
			continue
		}
		w := newWorker(n.s, ch, n.conditions)
		w.notifyOthers = func(notice message.Notice) { n.broadcast(ch.Name, notice) }
		switch {
		case old == nil || old.ch.Kind != ch.Kind:
			old = nil
		case old.ch.Cluster == ch.Cluster:
			w.channelState = old.channelState
		default:
			w.queue = old.queue // its alerts have the former name in their keys: it ends them
		}
		w.wake() // for what waits already
		workers[ch.Name] = w
		ctx, cancel := context.WithCancel(n.term)
		w.stop = cancel
		term := n.term
		n.running.Go(func() {
			if old != nil {
				<-old.stopped // two would send the same
			}
			w.run(ctx, term)
		})
	}
	for name, w := range n.workers {
		if next := workers[name]; next != w {
			w.removed.Store(next == nil || next.channelState != w.channelState)
			w.stop()
		}
	}
	former := n.workers
	n.workers = workers
	for name, w := range former {
		if failing, _ := w.health.get(); workers[name] == nil && failing != nil && failing.Told {
			n.forget(name)
		}
	}
}

// same tells whether two channels are alike in all that is written in the file, and in the CA
// that it names.
func sameChannel(a, b config.Channel) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && string(x) == string(y) && reflect.DeepEqual(a.Trust(), b.Trust())
}

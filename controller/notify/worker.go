package notify

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/controller/notify/internal/shoutrrr"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

const (
	// AttemptTimeout bounds one HTTP attempt, and each read of a Secret.
	AttemptTimeout    = sender.Timeout
	resolveAllTimeout = time.Minute
)

// retries returns the backoff between attempts: 1 second to 2 minutes, with jitter.
func retries() wait.Backoff {
	return wait.Backoff{Duration: time.Second, Factor: 2, Jitter: 0.5, Steps: 100, Cap: 2 * time.Minute}
}

// worker delivers one channel's notices, one at a time.
type worker struct {
	s          Settings
	ch         config.Channel
	conditions *conditions
	ledger     *pageLedger
	*channelState
	wakes chan struct{}
	// generation counts the calls of wake, and synced is the last generation whose alerts Alertmanager has accepted.
	generation, synced atomic.Uint64
	stop               context.CancelFunc
	// stopped is closed when run returns.
	stopped chan struct{}
	// removed is set if the worker must resolve its alerts before it stops.
	removed      atomic.Bool
	notifyOthers func(message.Notice)
	// to is the destination for the credentials in toFor. Reusing it keeps its login.
	to    destination
	toFor providers.Credentials
	// server is the clock of an Alertmanager.
	server serverClock
}

// channelState passes to the channel's next worker when its settings change.
type channelState struct {
	queue *queue
	// lastNotified is when each hold was last reported, by case and reason. The notifier's lock
	// guards it and previous.
	lastNotified map[string]time.Time
	// previous is the previous leader's record.
	previous channelRecord
	pending  chan struct{}
	health   health
	// chat is set once the URL has shown that the channel cannot page, and pager that it takes only pages.
	chat, pager atomic.Bool
	// started is when the channel began to run under this leader.
	started time.Time
	// gate is used if Settings.mayBeIsolated is set.
	gate isolationGate
	// firing has the critical Alertmanager alerts, by their labels.
	firing map[string]fired
}

func newWorker(s Settings, ch config.Channel, b *conditions) *worker {
	return &worker{s: s, ch: ch, conditions: b, ledger: newPageLedger(), wakes: make(chan struct{}, 1), stopped: make(chan struct{}), notifyOthers: func(message.Notice) {}, channelState: &channelState{
		queue: newQueue(), lastNotified: map[string]time.Time{}, pending: make(chan struct{}, shoutrrr.MaxPending),
		started: s.Now(), firing: map[string]fired{},
	}}
}

func (w *worker) wake() {
	w.generation.Add(1)
	trySend(w.wakes)
}

// trySend puts an element into c unless it has one.
func trySend(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run delivers notices until ctx ends. ctx must not outlive leading.
func (w *worker) run(ctx, leading context.Context) {
	defer close(w.stopped)
	defer w.stop()
	w.serve(ctx)
	if w.removed.Load() {
		w.resolveAll(leading)
	}
}

func (w *worker) serve(ctx context.Context) {
	if w.ch.Kind == config.Alertmanager {
		w.syncAlerts(ctx)
		return
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.wakes:
		}
		if w.ch.Kind == config.Shoutrrr && !w.pause(ctx, w.ch.GroupWait.Duration) {
			return
		}
		if !w.drain(ctx) {
			return
		}
	}
}

// drain sends each queued notice until it is delivered or expires. It returns false if ctx has
// ended.
func (w *worker) drain(ctx context.Context) bool {
	backoff := retries()
	for {
		items, dropped := w.queue.waiting(w.s.Now())
		if dropped > 0 {
			w.drop(dropped, "delivery failed until they expired")
		}
		if failing, _ := w.health.get(); len(items) == 0 && failing == nil {
			return true
		}
		m, err := w.sendOne(ctx, items)
		if ctx.Err() != nil {
			return false
		}
		f := sender.AsFailure(err)
		switch {
		case len(items) == 0 && (err == nil || f.Final):
			return true // The probe was answered, or is not wanted.
		case err == nil:
			w.settle(m)
			backoff = retries()
			continue
		case m != nil && f.Final:
			w.rejected(m, f)
			continue
		case m != nil && len(m.items) > 0 && (f.Refused || len(m.Reached) > 0):
			// The service works, so this message or one of its recipients must not block the others.
			for _, it := range m.items {
				it.postponed = true
				maps.Copy(it.reached, m.Reached)
			}
			w.queue.postpone(m.items[0].subject)
		}
		if !w.backOff(ctx, backoff.Step(), f.After) {
			return false
		}
	}
}

// rejected handles a message that the service will never accept. A digest is split, and a critical
// notice is retried with only its headline. Anything else is dropped.
func (w *worker) rejected(m *outgoing, f sender.Failure) {
	if m.Digest == 0 && (!isCritical(m.View) || m.items[len(m.items)-1].short) {
		w.refused(m, f)
		return
	}
	for _, it := range m.items {
		it.alone, it.short = true, m.Digest == 0
	}
}

// sendOne attempts the next message. m is nil if there is nothing to send or the destination is
// invalid.
func (w *worker) sendOne(ctx context.Context, items []*item) (m *outgoing, err error) {
	err = w.attempt(ctx, func(ctx context.Context, c providers.Credentials) (bool, error) {
		if w.to.Sender == nil || c != w.toFor {
			to, err := w.destination(c)
			if err != nil {
				return false, err
			}
			w.to, w.toFor = to, c
		}
		if m = w.compose(items, w.to); m == nil || m.Text == "" {
			return false, nil
		}
		_, err := w.to.send(ctx, &m.Message)
		return true, err
	})
	return m, err
}

// settle removes a delivered message from the queue.
func (w *worker) settle(m *outgoing) {
	if m == nil {
		return
	}
	if m.Text != "" {
		w.notePages(m, true)
	}
	w.queue.done(m.items)
	switch {
	case m.Missed != "":
		w.missed(m.Missed)
	case m.Text != "":
		w.reachedAll()
	}
}

// notePages records the service's final response to the pages in m.
func (w *worker) notePages(m *outgoing, accepted bool) {
	for _, it := range m.items {
		w.notePage(pageKey(it.view), accepted)
	}
}

// attempt calls send with the channel's secrets. Unless nothing had to be sent, it updates the
// metrics and the channel's health.
func (w *worker) attempt(ctx context.Context, send func(context.Context, providers.Credentials) (bool, error)) error {
	sent := false
	c, err := w.secrets(ctx)
	if err == nil {
		try := func(ctx context.Context) (err error) {
			sent, err = send(ctx, c)
			return err
		}
		if w.s.mayBeIsolated {
			err = w.gate.pass(ctx, try)
		} else {
			err = try(ctx)
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil && !sent {
		return nil
	}
	w.s.Metrics.count(w.ch.Name, err)
	if err == nil || sender.AsFailure(err).Final && w.ch.Kind != config.Alertmanager {
		w.recovered() // A final rejection concerns the message, not the channel.
		return err
	}
	w.failed(err)
	return err
}

// secrets reads the channel's secrets, then verifies that this process is still the leader (S8).
func (w *worker) secrets(ctx context.Context) (providers.Credentials, error) {
	reading, cancel := context.WithTimeout(ctx, AttemptTimeout)
	defer cancel()
	c, err := w.readSecrets(reading)
	if err != nil {
		return c, sender.Failure{Text: err.Error(), Refused: true}
	}
	return c, term.Check(ctx)
}

// drop counts and logs notices that the channel will never deliver.
func (w *worker) drop(n int, why string) {
	w.s.Metrics.dropped(w.ch.Name, n)
	w.health.lose(n)
	w.s.Log.Error("dropped notifications", zap.String("channel", w.ch.Name), zap.Int("notifications", n), zap.String("why", why))
}

// backOff waits before a retry, and returns false if ctx ends first. A new critical notice shortens
// the backoff, but not the delay that the service requested.
func (w *worker) backOff(ctx context.Context, backoff, requested time.Duration) bool {
	if w.s.mayBeIsolated { // The warning is already late when the replica's network returns.
		backoff = min(backoff, reconnectTime)
	}
	least := max(requested, time.Second)
	return clock.Sleep(ctx, least) && w.pause(ctx, backoff-least)
}

// pause is like clock.Sleep, but ends early if a critical notice arrives.
func (w *worker) pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-w.queue.urgent:
	case <-time.After(d):
	}
	return true
}

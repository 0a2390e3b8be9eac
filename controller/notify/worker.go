package notify

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/internal/term"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/controller/notify/internal/shoutrrr"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

const (
	// AttemptTimeout bounds one attempt by HTTP, and the reading of the Secret.
	AttemptTimeout = sender.Timeout
	// farewell bounds what a channel may still end that the configuration has no more.
	resolveAllTimeout = time.Minute
)

// retries are the waits between attempts: from a second to two minutes, and never in step
// with those of others.
func retries() wait.Backoff {
	return wait.Backoff{Duration: time.Second, Factor: 2, Jitter: 0.5, Steps: 100, Cap: 2 * time.Minute}
}

// worker brings notices to one channel, one after the other.
type worker struct {
	s          Settings
	ch         config.Channel
	conditions *conditions
	*channelState
	wakes chan struct{}
	stop  context.CancelFunc
	// left is closed when nothing of it runs any more.
	stopped chan struct{}
	// removed is set when the configuration has the channel no more.
	removed atomic.Bool
	// others tells the other channels.
	notifyOthers func(message.Notice)
}

// memory is what a channel's next worker goes on with when its settings change.
type channelState struct {
	queue  *queue
	alerts *openAlerts
	// told is when people were last told of a hold, by case and reason.
	lastNotified map[string]time.Time
	// before is what the last leader has sent.
	previous channelRecord
	pending  chan struct{}
	health   health
	// next is a message that some of its addressees have: it stays as it is until the rest have it.
	next *outgoing
}

func newWorker(s Settings, ch config.Channel, b *conditions) *worker {
	return &worker{s: s, ch: ch, conditions: b, wakes: make(chan struct{}, 1), stopped: make(chan struct{}), notifyOthers: func(message.Notice) {}, channelState: &channelState{
		queue: newQueue(), lastNotified: map[string]time.Time{}, alerts: &openAlerts{views: map[string]message.View{}}, pending: make(chan struct{}, shoutrrr.MaxPending),
	}}
}

func (w *worker) wake() {
	select {
	case w.wakes <- struct{}{}:
	default: // it is awake
	}
}

// run works until ctx ends, which does not outlive the term. A channel that was removed takes
// its leave.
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
		if w.ch.Kind == config.Shoutrrr && !sleep(ctx, w.ch.GroupWait.Duration) {
			return
		}
		if !w.drain(ctx) {
			return
		}
	}
}

// empty sends all that waits, each until it has arrived or is too old. It tells whether ctx
// has not ended.
func (w *worker) drain(ctx context.Context) bool {
	backoff := retries()
	for {
		items, dropped := w.queue.waiting(w.s.Now())
		if dropped > 0 {
			w.drop(dropped, fmt.Sprintf("delivery failed for %s", maxAge))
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
			return true // it works again, or does not want to be told so
		case err == nil:
			w.settle(m)
			backoff = retries()
			continue
		case m != nil && f.Final && m.Digest > 0:
			w.queue.separate(m.numbers)
			continue
		case m != nil && f.Final:
			w.refused(m, f)
			continue
		case m != nil && f.Refused && len(m.Reached) == 0:
			w.queue.postpone(m.numbers[0]) // it must not keep the others
		}
		if !sleep(ctx, max(backoff.Step(), f.After)) {
			return false
		}
	}
}

// sendOne sends the next message, which is nil when there is none to be sent of what waits, or
// when the service is not known.
func (w *worker) sendOne(ctx context.Context, items []item) (m *outgoing, err error) {
	err = w.attempt(ctx, func(ctx context.Context, c providers.Credentials) (bool, error) {
		to, err := w.destination(c)
		if err != nil {
			return false, err
		}
		m = w.next
		if m == nil {
			m = w.compose(items, to)
		}
		if m == nil || m.Text == "" {
			return false, nil
		}
		if to.pager && !m.View.Over {
			w.alerts.keep(m.View) // before it is sent: the answer may be lost
		}
		_, err = to.send(ctx, &m.Message)
		w.next = nil
		if err != nil && len(m.Reached) > 0 {
			w.next = m
		}
		if err == nil && m.View.Over {
			w.alerts.keep(m.View)
		}
		return true, err
	})
	return m, err
}

// settle takes out of the queue what has arrived.
func (w *worker) settle(m *outgoing) {
	if m == nil {
		return
	}
	w.queue.done(m.numbers)
	switch {
	case m.Missed != "":
		w.missed(m.Missed)
	case m.Text != "":
		w.reachedAll()
	}
}

// attempt tries once, and counts and tells how it went, if anything was sent.
func (w *worker) attempt(ctx context.Context, send func(context.Context, providers.Credentials) (bool, error)) error {
	sent := false
	c, err := w.secrets(ctx)
	if err == nil {
		sent, err = send(ctx, c)
	}
	if ctx.Err() != nil {
		return ctx.Err() // the term has ended
	}
	if err == nil && !sent {
		return nil
	}
	w.s.Metrics.count(w.ch.Name, err)
	if err == nil || sender.AsFailure(err).Final && w.ch.Kind != config.Alertmanager {
		w.recovered() // a refusal for good is about the message, not the channel
		return err
	}
	w.failed(err)
	return err
}

// secrets reads the channel's secrets, then verifies that this process is still the leader (S8).
func (w *worker) secrets(ctx context.Context) (providers.Credentials, error) {
	reading, cancel := context.WithTimeout(ctx, AttemptTimeout)
	defer cancel()
	c, err := w.ch.Secrets(reading, w.s.Secrets)
	if err != nil {
		return c, sender.Failure{Text: err.Error(), Refused: true}
	}
	return c, term.Check(ctx)
}

// drop counts and tells what people will not learn by this channel.
func (w *worker) drop(n int, why string) {
	w.s.Metrics.dropped(w.ch.Name, n)
	w.health.lose(n)
	w.s.Log.Error("dropped notifications", zap.String("channel", w.ch.Name), zap.Int("notifications", n), zap.String("why", why))
}

// sleep waits, and tells whether ctx has not ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

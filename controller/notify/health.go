package notify

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// troubleEvery is how often people are told in other ways that a channel fails.
	reportEvery = time.Hour
	// othersAfter is how long a channel fails before the other channels tell of it.
	notifyOthersAfter = time.Minute
)

// standing is whether a channel reaches people. Its worker finds out, and others look.
type health struct {
	mu sync.Mutex
	// fails is nil while the channel works, and misses while each message reaches everybody.
	failing, partial *outage
}

// trouble is an outage, and who knows of it.
type outage struct {
	message.Outage
	// Lost is how many messages were given up meanwhile.
	Lost int `json:"lost,omitempty"`
	// Told is set when the other channels were told, and Said when people were last told in other ways.
	Told bool      `json:"told,omitempty"`
	Said time.Time `json:"said,omitzero"`
}

// get gives copies.
func (s *health) get() (failing, partial *outage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return copied(s.failing), copied(s.partial)
}

func copied(t *outage) *outage {
	if t == nil {
		return nil
	}
	c := *t
	return &c
}

func (s *health) set(failing, partial *outage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = failing
	s.partial = partial
}

// lose counts messages that were given up while the channel fails.
func (s *health) lose(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failing != nil {
		s.failing.Lost += n
	}
}

// note puts down that the trouble is as it was, or that it begins, and tells whether it is to be said in other ways.
func updateOutage(t **outage, o message.Outage) (say bool) {
	if *t == nil {
		*t = &outage{Outage: message.Outage{Since: o.Tried}}
	}
	o.Since = (*t).Since
	(*t).Outage = o
	if !(*t).Said.IsZero() && o.Tried.Sub((*t).Said) < reportEvery {
		return false
	}
	(*t).Said = o.Tried
	return true
}

// failed says that nobody was reached: at once and every hour in other ways, and after a minute by the other channels.
func (w *worker) failed(err error) {
	o := message.Outage{Channel: w.ch.Name, Tried: w.s.Now(), Answer: err.Error(), Remedy: remedy(&w.ch, err), Waiting: w.queue.length()}
	w.health.mu.Lock()
	say := updateOutage(&w.health.failing, o)
	t := w.health.failing
	tell := !t.Told && o.Tried.Sub(t.Since) >= notifyOthersAfter
	t.Told = t.Told || tell
	w.health.mu.Unlock()
	w.s.Log.Warn("failed to send a notification; will retry", zap.String("channel", w.ch.Name), zap.Error(err))
	if say {
		w.s.Trouble(false, fmt.Sprintf("notifications to channel %q are failing: %v; to test the channel, run: nodefence notify test %s --config FILE", w.ch.Name, err, w.ch.Name))
	}
	if tell {
		n := message.OfChannel(w.ch.Name, o.Answer, o.Tried)
		n.Remedy = o.Remedy
		w.notifyOthers(n)
	}
}

// worked says that the channel works again, if it failed.
func (w *worker) recovered() {
	w.health.mu.Lock()
	before := w.health.failing
	w.health.failing = nil
	w.health.mu.Unlock()
	if before == nil {
		return
	}
	w.s.Log.Info("the notification channel has recovered", zap.String("channel", w.ch.Name))
	w.s.Trouble(true, fmt.Sprintf("notifications to channel %q are working again", w.ch.Name))
	if before.Told {
		w.notifyOthers(message.OfChannel(w.ch.Name, "", w.s.Now()))
	}
}

// missed says that a message was taken, but not for everybody.
func (w *worker) missed(why string) {
	o := message.Outage{
		Channel: w.ch.Name, Partly: true, Tried: w.s.Now(), Answer: why,
		Remedy: "At least one recipient is not receiving notifications. Check the recipients in " + credentialsSource(&w.ch) + ".",
	}
	w.health.mu.Lock()
	say := updateOutage(&w.health.partial, o)
	w.health.mu.Unlock()
	w.s.Log.Warn("a notification did not reach every recipient", zap.String("channel", w.ch.Name), zap.String("why", why))
	if say {
		w.s.Trouble(false, fmt.Sprintf("notifications to channel %q are not reaching every recipient: %s", w.ch.Name, why))
	}
}

// refused gives up a message that the service will never take, and says so in other ways.
func (w *worker) refused(m *outgoing, f sender.Failure) {
	w.queue.done(m.numbers)
	w.drop(len(m.numbers), "permanently rejected: "+f.Text)
	o := message.Outage{
		Channel: w.ch.Name, Partly: true, Tried: w.s.Now(), Answer: f.Text,
		Remedy: "The service rejected this message, and nodefence will not resend it: " + m.Headline(sender.LockScreen),
	}
	w.health.mu.Lock()
	updateOutage(&w.health.partial, o)
	w.health.mu.Unlock()
	w.s.Trouble(false, fmt.Sprintf("channel %q rejected a message (%s), and nodefence will not resend it; the message was: %s", w.ch.Name, f.Text, m.Headline(sender.LockScreen)))
}

// reachedAll forgets that something was missed.
func (w *worker) reachedAll() {
	w.health.mu.Lock()
	defer w.health.mu.Unlock()
	w.health.partial = nil
}

// proof is what a channel that fails is sent while nothing else waits for it, so that it is known when it works again.
// Who reads it learns what was missed; a pager is only told that something has ended.
func (w *worker) probe(to destination) *outgoing {
	t, _ := w.health.get()
	if t == nil {
		return nil
	}
	n := message.OfChannel(w.ch.Name, "", w.s.Now())
	n.Entry.Message = "Notifications had been failing since " + t.Since.UTC().Format("2 January, 15:04 MST") + "."
	if t.Lost > 0 {
		n.Entry.Message += fmt.Sprintf(" Messages dropped during that time: %d. To see the open cases, run: nodefence status", t.Lost)
	}
	if !to.pager && !w.ch.Wants(n) {
		return nil
	}
	return w.render(w.view(n), nil)
}

// keptIn names the place of a channel's address and key.
func credentialsSource(ch *config.Channel) string {
	if ch.From == (config.CredentialSource{}) {
		return "the configuration"
	}
	return ch.From.String()
}

// remedy says what a person can do about a channel that fails so.
func remedy(ch *config.Channel, err error) string {
	switch f := sender.AsFailure(err); {
	case errors.Is(err, sender.ErrUnreachable), errors.Is(err, sender.ErrTimeout):
		return "Check that the service is up and that the nodefence pods can reach it (DNS, proxy, firewall, NetworkPolicy)."
	case errors.Is(err, sender.ErrUntrusted) && ch.Kind != config.Shoutrrr:
		return "Add the CA that signed the service's certificate to the channel's tls settings."
	case errors.Is(err, sender.ErrUntrusted):
		return "Check for a proxy that intercepts TLS between nodefence and the service, and exempt nodefence from it."
	case f.Refused:
		return "Check the URL and the credentials in " + credentialsSource(ch) + ". They may have changed."
	}
	return "Check that the service is up. nodefence retries automatically."
}

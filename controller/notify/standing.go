package notify

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// troubleEvery is how often people are told in other ways that a channel fails.
	troubleEvery = time.Hour
	// othersAfter is how long a channel fails before the other channels tell of it.
	othersAfter = time.Minute
)

// standing is whether a channel reaches people. Its worker finds out, and others look.
type standing struct {
	mu sync.Mutex
	// fails is nil while the channel works, and misses while each message reaches everybody.
	fails, misses *trouble
}

// trouble is an outage, and who knows of it.
type trouble struct {
	message.Outage
	// Lost is how many messages were given up meanwhile.
	Lost int `json:"lost,omitempty"`
	// Told is set when the other channels were told, and Said when people were last told in other ways.
	Told bool      `json:"told,omitempty"`
	Said time.Time `json:"said,omitzero"`
}

// get gives copies.
func (s *standing) get() (fails, misses *trouble) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return copied(s.fails), copied(s.misses)
}

func copied(t *trouble) *trouble {
	if t == nil {
		return nil
	}
	c := *t
	return &c
}

func (s *standing) set(fails, misses *trouble) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fails = fails
	s.misses = misses
}

// lose counts messages that were given up while the channel fails.
func (s *standing) lose(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fails != nil {
		s.fails.Lost += n
	}
}

// note puts down that the trouble is as it was, or that it begins, and tells whether it is to be said in other ways.
func note(t **trouble, o message.Outage) (say bool) {
	if *t == nil {
		*t = &trouble{Outage: message.Outage{Since: o.Tried}}
	}
	o.Since = (*t).Since
	(*t).Outage = o
	if !(*t).Said.IsZero() && o.Tried.Sub((*t).Said) < troubleEvery {
		return false
	}
	(*t).Said = o.Tried
	return true
}

// failed says that nobody was reached: at once and every hour in other ways, and after a minute by the other channels.
func (w *worker) failed(err error) {
	o := message.Outage{Channel: w.ch.Name, Tried: w.s.Now(), Answer: err.Error(), Remedy: remedy(&w.ch, err), Waiting: w.queue.length()}
	w.standing.mu.Lock()
	say := note(&w.standing.fails, o)
	t := w.standing.fails
	tell := !t.Told && o.Tried.Sub(t.Since) >= othersAfter
	t.Told = t.Told || tell
	w.standing.mu.Unlock()
	w.s.Log.Warn("failed to send a notification; will retry", zap.String("channel", w.ch.Name), zap.Error(err))
	if say {
		w.s.Trouble(false, fmt.Sprintf("notifications to channel %q are failing: %v; to test the channel, run: nodefence notify test %s --config FILE", w.ch.Name, err, w.ch.Name))
	}
	if tell {
		n := message.OfChannel(w.ch.Name, o.Answer, o.Tried)
		n.Remedy = o.Remedy
		w.others(n)
	}
}

// worked says that the channel works again, if it failed.
func (w *worker) worked() {
	w.standing.mu.Lock()
	before := w.standing.fails
	w.standing.fails = nil
	w.standing.mu.Unlock()
	if before == nil {
		return
	}
	w.s.Log.Info("the notification channel has recovered", zap.String("channel", w.ch.Name))
	w.s.Trouble(true, fmt.Sprintf("notifications to channel %q are working again", w.ch.Name))
	if before.Told {
		w.others(message.OfChannel(w.ch.Name, "", w.s.Now()))
	}
}

// missed says that a message was taken, but not for everybody.
func (w *worker) missed(why string) {
	o := message.Outage{
		Channel: w.ch.Name, Partly: true, Tried: w.s.Now(), Answer: why,
		Remedy: "At least one recipient is not receiving notifications. Check the recipients in " + keptIn(&w.ch) + ".",
	}
	w.standing.mu.Lock()
	say := note(&w.standing.misses, o)
	w.standing.mu.Unlock()
	w.s.Log.Warn("a notification did not reach every recipient", zap.String("channel", w.ch.Name), zap.String("why", why))
	if say {
		w.s.Trouble(false, fmt.Sprintf("notifications to channel %q are not reaching every recipient: %s", w.ch.Name, why))
	}
}

// refused gives up a message that the service will never take, and says so in other ways.
func (w *worker) refused(m *outgoing, f failure) {
	w.queue.done(m.numbers)
	w.drop(len(m.numbers), "permanently rejected: "+f.text)
	o := message.Outage{
		Channel: w.ch.Name, Partly: true, Tried: w.s.Now(), Answer: f.text,
		Remedy: "The service rejected this message, and nodefence will not resend it: " + m.headline(lockScreen),
	}
	w.standing.mu.Lock()
	note(&w.standing.misses, o)
	w.standing.mu.Unlock()
	w.s.Trouble(false, fmt.Sprintf("channel %q rejected a message (%s), and nodefence will not resend it; the message was: %s", w.ch.Name, f.text, m.headline(lockScreen)))
}

// reachedAll forgets that something was missed.
func (w *worker) reachedAll() {
	w.standing.mu.Lock()
	defer w.standing.mu.Unlock()
	w.standing.misses = nil
}

// proof is what a channel that fails is sent while nothing else waits for it, so that it is known when it works again.
// Who reads it learns what was missed; a pager is only told that something has ended.
func (w *worker) proof(to service) *outgoing {
	t, _ := w.standing.get()
	if t == nil {
		return nil
	}
	n := message.OfChannel(w.ch.Name, "", w.s.Now())
	n.Entry.Message = "Notifications had been failing since " + t.Since.UTC().Format("2 January, 15:04 MST") + "."
	if t.Lost > 0 {
		n.Entry.Message += fmt.Sprintf(" Messages dropped during that time: %d. To see the open cases, run: nodefence status", t.Lost)
	}
	if !to.alerts && !w.ch.Wants(n) {
		return nil
	}
	return w.write(w.view(n), nil)
}

// keptIn names the place of a channel's address and key.
func keptIn(ch *config.Channel) string {
	if ch.From == (config.CredentialSource{}) {
		return "the configuration"
	}
	return ch.From.String()
}

// remedy says what a person can do about a channel that fails so.
func remedy(ch *config.Channel, err error) string {
	switch f := asFailure(err); {
	case errors.Is(err, errNobody), errors.Is(err, errLate):
		return "Check that the service is up and that the nodefence pods can reach it (DNS, proxy, firewall, NetworkPolicy)."
	case errors.Is(err, errUntrusted) && ch.Kind != config.Shoutrrr:
		return "Add the CA that signed the service's certificate to the channel's tls settings."
	case errors.Is(err, errUntrusted):
		return "Check for a proxy that intercepts TLS between nodefence and the service, and exempt nodefence from it."
	case f.refused:
		return "Check the URL and the credentials in " + keptIn(ch) + ". They may have changed."
	}
	return "Check that the service is up. nodefence retries automatically."
}

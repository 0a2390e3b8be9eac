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
	// reportEvery is the interval between calls of Settings.Trouble for a failing channel.
	reportEvery = time.Hour
	// notifyOthersAfter is how long a channel fails before the other channels report it.
	notifyOthersAfter = time.Minute
)

// health is a channel's delivery status. Its worker writes it.
type health struct {
	mu sync.Mutex
	// failing is nil while the channel works. partial is nil while messages reach every recipient.
	failing, partial *outage
}

// outage is a channel's failure and how it was reported. It is stored in the record.
type outage struct {
	message.ChannelOutage
	// Lost counts the messages dropped during the outage.
	Lost int `json:"lost,omitempty"`
	// Escalated is set once the other channels have reported it. ReportedAt is the last call of
	// Settings.Trouble.
	Escalated  bool      `json:"told,omitempty"`
	ReportedAt time.Time `json:"said,omitzero"`
}

// get returns copies.
func (h *health) get() (failing, partial *outage) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return copied(h.failing), copied(h.partial)
}

func copied(t *outage) *outage {
	if t == nil {
		return nil
	}
	c := *t
	return &c
}

// set stores copies, because the caller keeps reading its own without the lock.
func (h *health) set(failing, partial *outage) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failing = copied(failing)
	h.partial = copied(partial)
}

// lose counts dropped messages towards the current outage.
func (h *health) lose(n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failing != nil {
		h.failing.Lost += n
	}
}

// updateOutage starts or continues an outage, and reports whether Settings.Trouble is due.
func updateOutage(t **outage, o message.ChannelOutage) (report bool) {
	if *t == nil {
		*t = &outage{ChannelOutage: message.ChannelOutage{Since: o.Tried}}
	}
	o.Since = (*t).Since
	(*t).ChannelOutage = o
	if !(*t).ReportedAt.IsZero() && o.Tried.Sub((*t).ReportedAt) < reportEvery {
		return false
	}
	(*t).ReportedAt = o.Tried
	return true
}

// fail starts or continues an outage. report is set if Settings.Trouble is due, and escalate is set once, when the outage has lasted
// for escalateAfter.
func (h *health) fail(o message.ChannelOutage, escalateAfter time.Duration) (report, escalate bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	report = updateOutage(&h.failing, o)
	escalate = !h.failing.Escalated && o.Tried.Sub(h.failing.Since) >= escalateAfter
	h.failing.Escalated = h.failing.Escalated || escalate
	return report, escalate
}

// end ends the outage, and returns it. It returns nil if there was none.
func (h *health) end() *outage {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.failing
	h.failing = nil
	return before
}

// outageNotice returns the warning about an outage.
func outageNotice(o message.ChannelOutage) message.Notice {
	n := message.OfChannel(o.Channel, o.Answer, o.Tried)
	n.Remedy = o.Remedy
	return n
}

// failed records and reports an attempt that reached nobody.
func (w *worker) failed(err error) {
	trust := trustInChannel
	if w.ch.Kind == config.Shoutrrr && !w.to.channelTLS {
		trust = trustInSystem
	}
	o := message.ChannelOutage{Channel: w.ch.Name, Tried: w.s.Now(), Answer: err.Error(), Remedy: remedy(w.ch.From, trust, err), Waiting: w.queue.length()}
	report, escalate := w.health.fail(o, notifyOthersAfter)
	w.s.Log.Warn("failed to send a notification; will retry", zap.String("channel", w.ch.Name), zap.Error(err))
	if report {
		w.s.Trouble(false, fmt.Sprintf("notifications to channel %q are failing: %v; to test the channel, run: nodefence notify test %s --config FILE", w.ch.Name, err, w.ch.Name))
	}
	if escalate {
		w.notifyOthers(outageNotice(o))
	}
}

// recovered ends the channel's outage, if there is one.
func (w *worker) recovered() {
	before := w.health.end()
	if before == nil {
		return
	}
	w.s.Log.Info("the notification channel has recovered", zap.String("channel", w.ch.Name))
	w.s.Trouble(true, fmt.Sprintf("notifications to channel %q are working again", w.ch.Name))
	if before.Escalated {
		w.notifyOthers(message.OfChannel(w.ch.Name, "", w.s.Now()))
	}
}

// missed reports a message that did not reach every recipient.
func (w *worker) missed(why string) {
	o := message.ChannelOutage{
		Channel: w.ch.Name, Partly: true, Tried: w.s.Now(), Answer: why,
		Remedy: "At least one recipient is not receiving notifications. Check the recipients in " + credentialsSource(w.ch.From) + ".",
	}
	w.health.mu.Lock()
	report := updateOutage(&w.health.partial, o)
	w.health.mu.Unlock()
	w.s.Log.Warn("a notification did not reach every recipient", zap.String("channel", w.ch.Name), zap.String("why", why))
	if report {
		w.s.Trouble(false, fmt.Sprintf("notifications to channel %q are not reaching every recipient: %s", w.ch.Name, why))
	}
}

// refused drops and reports a message that the service will never accept.
func (w *worker) refused(m *outgoing, f sender.Failure) {
	w.notePages(m, false)
	w.queue.done(m.items)
	w.drop(len(m.items), "permanently rejected: "+f.Text)
	o := message.ChannelOutage{
		Channel: w.ch.Name, Partly: true, Tried: w.s.Now(), Answer: f.Text,
		Remedy: "The service rejected this message, and nodefence will not resend it: " + m.Headline(sender.LockScreen),
	}
	w.health.mu.Lock()
	updateOutage(&w.health.partial, o)
	w.health.mu.Unlock()
	w.s.Trouble(false, fmt.Sprintf("channel %q rejected a message (%s), and nodefence will not resend it; the message was: %s", w.ch.Name, f.Text, m.Headline(sender.LockScreen)))
}

func (w *worker) reachedAll() {
	w.health.mu.Lock()
	defer w.health.mu.Unlock()
	w.health.partial = nil
}

// probe returns the message that tests a failing channel while its queue is empty. A chat learns
// what it missed; a pager receives only a resolution, which pages nobody.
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
	return w.render(w.view(n).View)
}

// credentialsSource names where a channel's URL and credentials are stored.
func credentialsSource(from config.CredentialSource) string {
	if from == (config.CredentialSource{}) {
		return "the configuration"
	}
	return from.String()
}

// The remedies for an untrusted certificate.
const (
	trustInChannel = "Add the CA that signed the service's certificate to the channel's tls settings."
	trustInSystem  = "If the service has a private CA, mount it in the nodefence pods and set SSL_CERT_FILE. Otherwise check for a proxy that intercepts TLS."
)

// remedy returns the operator's next step for err. That is trust if the certificate is the cause.
func remedy(from config.CredentialSource, trust string, err error) string {
	switch f := sender.AsFailure(err); {
	case errors.Is(err, sender.ErrUnreachable), errors.Is(err, sender.ErrLookup), errors.Is(err, sender.ErrTimeout), errors.Is(err, sender.ErrProxy):
		return "Check that the service is up and that the nodefence pods can reach it (DNS, proxy, firewall, NetworkPolicy)."
	case errors.Is(err, sender.ErrUntrusted):
		return trust
	case f.Refused:
		return "Check the URL and the credentials in " + credentialsSource(from) + ". They may have changed."
	}
	return "Check that the service is up. nodefence retries automatically."
}

package notify

import (
	"context"
	"fmt"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// Check looks whether a channel has its secrets, and whether its URL leads to a service that is
// still there. It sends nothing.
func Check(ctx context.Context, ch *config.Channel, secrets config.SecretGetter) error {
	_, err := withSecrets(ctx, Settings{Secrets: secrets}, ch, func(_ context.Context, c providers.Credentials) (service, error) {
		address := ch.URL
		if ch.Kind == config.Shoutrrr {
			address = c.Password
		}
		to := service{}
		err := checkURL(address)
		if err == nil && ch.Kind == config.Shoutrrr {
			to, err = open(Settings{}, ch, c, nil)
		}
		if err == nil && to.retired != "" {
			err = failure{text: to.retired}
		}
		if err != nil {
			return service{}, fmt.Errorf("channel %s: %w", ch.Name, err)
		}
		return to, nil
	})
	return err
}

// Test sends one message that says that it is a test. Where alerts are kept it is a real one, the
// most urgent, and its end follows after Settings.Ring, or as soon as ctx ends. Settings.Answered hears what was said to each.
func Test(ctx context.Context, s Settings, ch *config.Channel) error {
	n := New(s)
	w := newWorker(n.s, *ch, n.conditions)
	test := message.OfTest(n.s.Now())
	_, err := withSecrets(ctx, n.s, ch, func(ctx context.Context, c providers.Credentials) (struct{}, error) {
		if ch.Kind == config.Alertmanager {
			test.Entry.Severity = fencing.Info
			a := makeAlert(ch, condition{name: alertTest, notice: test, since: test.Entry.At}, n.s.Now())
			a.EndsAt = a.StartsAt.Add(testLasts)
			if err := postAlerts(ctx, n.s, ch, c, []alert{a}); err != nil {
				return struct{}{}, err
			}
			n.answered("test alert that resolves in "+testLasts.String()+":", "accepted")
			return struct{}{}, nil
		}
		to, err := open(n.s, ch, c, w.hanging)
		if err != nil {
			return struct{}{}, err
		}
		sending := ctx
		if to.alerts {
			test.Entry.Severity = fencing.Critical
			sending = context.WithoutCancel(ctx) // one that is given up half-way may ring, and would never be ended
		}
		v := test.View(ch.Cluster)
		if err := n.try(sending, to, w.write(v, nil), "response to the message:"); err != nil || !to.alerts {
			return struct{}{}, err
		}
		sleep(ctx, n.s.Ring)
		v.Over = true
		if err := n.try(context.WithoutCancel(ctx), to, w.write(v, nil), "response to resolving the alert:"); err != nil {
			return struct{}{}, fmt.Errorf("the test alert was opened but could not be resolved; close it manually: %w", err)
		}
		return struct{}{}, nil
	})
	return err
}

// try sends one message of a test.
func (n *Notifier) try(ctx context.Context, to service, m *outgoing, what string) error {
	ctx, cancel := context.WithTimeout(ctx, to.within)
	defer cancel()
	answer, err := to.send(ctx, m)
	if err != nil {
		return err
	}
	if m.missed != "" {
		answer += ", but not every recipient was reached: " + m.missed
	}
	n.answered(what, answer)
	return nil
}

func (n *Notifier) answered(what, answer string) {
	if n.s.Answered != nil {
		n.s.Answered(what, answer)
	}
}

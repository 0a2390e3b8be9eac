package notify

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/lark"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/matrix"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/signal"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/slack"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/teams"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/telegram"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/wecom"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// service is where the messages of a channel go.
type service struct {
	// send gives what was answered, in words that hold no secret.
	send func(ctx context.Context, m *outgoing) (answer string, err error)
	// within is how long one attempt may take.
	within time.Duration
	// alerts is set where alerts are kept: each begins once, and ends, under its key.
	alerts bool
	// groups is set where many messages may become one.
	groups bool
	// retired says what is to be done about a URL that its maker serves no more.
	retired string
}

// outgoing is one message: of one notice, or of several.
type outgoing struct {
	view message.View
	text string
	// grouped is set when it is about several notices; view is the most urgent then.
	grouped bool
	// numbers are those of the notices in the queue.
	numbers []int
	// reached are the addressees who have it, so that another try leaves them in peace.
	reached map[string]bool
	// missed says which addressee will not get it, and why.
	missed string
}

// headline is what a lock screen shows.
func (m *outgoing) headline(limit int) string {
	many := ""
	if m.grouped {
		many = fmt.Sprintf("%d notifications: ", len(m.numbers))
	}
	return many + m.view.Headline(limit-len(many))
}

// rest is the text behind the headline: without its title, if the headline has all of that.
func (m *outgoing) rest(limit int) string {
	rest := m.text
	if strings.HasPrefix(m.headline(lockScreen), m.view.Title) {
		rest = strings.TrimSpace(strings.TrimPrefix(m.text, m.view.Title))
	}
	return message.Cut(cmp.Or(rest, m.text), limit)
}

// toEach sends to each addressee who has not got the message. One who is refused keeps nobody
// else from it; when nobody takes it, that is the channel's failure.
func (m *outgoing) toEach(addressees []string, send func(to string) (answer string, err error)) (answer string, err error) {
	var refusal, later error
	for _, to := range addressees {
		if m.reached[to] {
			continue
		}
		said, err := send(to)
		switch {
		case err == nil:
			if m.reached == nil {
				m.reached = map[string]bool{}
			}
			m.reached[to] = true
			answer = said
		case asFailure(err).refused:
			refusal = err
		default:
			later = err
		}
	}
	switch {
	case later != nil:
		return "", later
	case refusal != nil && len(m.reached) == 0:
		return "", refusal
	case refusal != nil:
		m.missed = refusal.Error()
	}
	return answer, nil
}

// open finds the service of a channel.
func open(s Settings, ch *config.Channel, c providers.Credentials, hanging chan struct{}) (service, error) {
	if ch.Kind == config.Webhook {
		return service{send: (&webhook{s: s, ch: *ch, c: c}).send, within: s.Patience}, nil
	}
	if to, ok := makersURL(c.Password); ok {
		to.within = s.Patience
		return to, nil
	}
	found, scheme, err := locate(c.Password)
	if err != nil {
		return service{}, err
	}
	to := service{groups: true}
	switch found := found.(type) {
	case *pagerduty.Service:
		to.send = pagerDuty(found)
		to.alerts = true
	case *opsgenie.Service:
		to.send = opsgenieAt(opsgenieURL(found.Config), found.Config)
		to.alerts = true
	case *slack.Service:
		to.send = slackBy(found.Config)
	case *teams.Service:
		to = connector(found.Config)
	case *telegram.Service:
		to.send = telegramBy(found.Config)
	case *smtp.Service:
		if err := checkAddresses(found.Config); err != nil {
			return service{}, err
		}
		to.send = mailBy(found.Config, 2*s.Patience)
		to.within = mailTimeout
	case *matrix.Service:
		to.send = matrixBy(found.Config)
	case *lark.Service:
		to.send = larkBy(found.Config)
	case *wecom.Service:
		to.send = wecomBy(found.Config)
	case *signal.Service:
		to.send = signalBy(found.Config)
	default:
		to.send = (&shoutrrr{service: bound(found), scheme: scheme, hanging: hanging}).send
	}
	to.groups, to.within = !to.alerts, cmp.Or(to.within, s.Patience)
	return to, nil
}

// urgent gives a severity in the words of a pager, the most urgent for what is not known.
func urgent(v *message.View, info, warning, critical string) string {
	switch v.Severity {
	case fencing.Info.String():
		return info
	case fencing.Warning.String():
		return warning
	}
	return critical
}

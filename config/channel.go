package config

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// ChannelKind is the protocol of a channel.
type ChannelKind string

// The kinds of channels.
const (
	Alertmanager ChannelKind = "Alertmanager"
	Webhook      ChannelKind = "Webhook"
	Shoutrrr     ChannelKind = "Shoutrrr"
)

// UnmarshalText accepts only the exact name of a kind.
func (k *ChannelKind) UnmarshalText(text []byte) error {
	switch *k = ChannelKind(text); *k {
	case Alertmanager, Webhook, Shoutrrr:
		return nil
	}
	return fmt.Errorf("is %q, but must be one of Alertmanager, Webhook, Shoutrrr", text)
}

// Channel is a destination for notifications. See [Notifications](notifications.md).
type Channel struct {
	// Name identifies the channel in logs and metrics. It must be a unique DNS label. Required.
	Name string `json:"name"`
	// Kind is `Alertmanager` (API v2), `Webhook` (CloudEvents over HTTP) or `Shoutrrr` (chat, mail and paging).
	// `Shoutrrr` accepts a Shoutrrr URL or the service's own URL. Required.
	Kind ChannelKind `json:"kind"`
	// URL is the http or https URL of Alertmanager or the webhook, without a password. The URL of a `Shoutrrr`
	// channel is a secret and goes in `credentials`. Required: except for Shoutrrr.
	URL string `json:"url,omitempty"`
	// From is the source of the channel's secrets, which `Shoutrrr` requires. See [Channel
	// credentials](#channel-credentials). Default: none.
	From CredentialSource `json:"credentials,omitzero"`
	// TLS sets how nodefence verifies the certificate of Alertmanager, the webhook or a mail server. Other services do
	// not support it. Default: system root CAs.
	TLS TLS `json:"tls,omitzero"`
	// Cluster is a name for this cluster, useful when several clusters notify the same team. At most 63 characters,
	// without spaces. Default: none.
	Cluster string `json:"cluster,omitempty"`
	// Severity is the lowest severity to send: `Info`, `Warning` or `Critical`. Default: Info.
	Severity fencing.Severity `json:"severity"`
	// Notices are the [kinds of notification](notifications.md#what-nodefence-reports) to send. Default: all except Detail.
	Notices []message.Kind `json:"notices,omitempty"`
	// Reasons limits notifications to these [reasons](reasons.md). Default: all.
	Reasons []fencing.Reason `json:"reasons,omitempty"`
	// Groups limits notifications to the nodes of these groups. Default: all.
	Groups []string `json:"groups,omitempty"`
	// Namespaces makes this a channel for workload owners, which reports only how a node failure affects workloads in
	// these namespaces. It cannot be combined with `notices`, `reasons` or `groups`. Default: none (a channel for
	// cluster operators).
	Namespaces []string `json:"namespaces,omitempty"`
	// RepeatEvery is the interval between reminders of an ongoing problem, 1m to 168h, and never shorter than the
	// group's `alerts.every`. Alertmanager repeats alerts by its own rules. Default: 1h.
	RepeatEvery metav1.Duration `json:"repeatEvery"`
	// GroupWait is how long to collect messages so that they can be combined, 0s to 5m. `Shoutrrr` only. Default: 5s.
	GroupWait metav1.Duration `json:"groupWait"`
	// GroupAbove is the largest batch of messages that is sent individually; a larger batch becomes one message.
	// `Shoutrrr` only. Default: 3.
	GroupAbove int `json:"groupAbove"`
	// Template is a Go template for the message text. See [Customize the
	// message](notifications.md#customize-the-message). Default: the built-in template.
	Template string `json:"template,omitempty"`

	path     string
	template *message.Template
	tls      providers.TLS
}

func defaultChannel() Channel {
	return Channel{
		Severity: fencing.Info, RepeatEvery: metav1.Duration{Duration: time.Hour}, GroupWait: metav1.Duration{Duration: 5 * time.Second}, GroupAbove: 3,
	}
}

const (
	minRepeat, maxRepeat = time.Minute, 7 * 24 * time.Hour
	maxGroupWait         = 5 * time.Minute
)

func validateChannel(c *Configuration, ch *Channel, groups map[string]string, p *problems) {
	at := func(field string) string { return join(ch.path, field) }
	if ch.Kind == "" {
		p.add(at("kind"), "is missing; it must be one of Alertmanager, Webhook, Shoutrrr")
	}
	switch _, given := p.lines[at("url")]; {
	case ch.Kind == Shoutrrr && given:
		p.add(at("url"), "is not allowed here, because a Shoutrrr URL is a secret; store it under the key %s in the channel's credentials", urlKey)
	case ch.Kind != Shoutrrr && ch.Kind != "":
		validateURL(ch.URL, at("url"), p)
	}
	if _, given := p.lines[at("credentials")]; given || ch.Kind == Shoutrrr {
		validateSource(c, ch.From, at("credentials"), p)
	}
	if len(ch.Cluster) > 63 || strings.ContainsFunc(ch.Cluster, func(r rune) bool { return r <= ' ' }) {
		p.add(at("cluster"), "must have at most 63 characters and no spaces")
	}
	for i, r := range ch.Reasons {
		if _, known := r.Text(); !known {
			p.add(index(at("reasons"), i), "is %q, which is not a known reason%s; see docs/reasons.md", clip(string(r)), suggest(string(r), reasonNames()))
		}
	}
	for i, g := range ch.Groups {
		if _, known := groups[g]; !known {
			p.add(index(at("groups"), i), "is %q, which is not a group in this file", clip(g))
		}
	}
	validateNamespaces(ch, p)
	if d := ch.RepeatEvery.Duration; d < minRepeat || d > maxRepeat {
		p.add(at("repeatEvery"), "is %s, but must be between 1m and 168h", d)
	}
	if d := ch.GroupWait.Duration; d < 0 || d > maxGroupWait {
		p.add(at("groupWait"), "is %s, but must be between 0s and 5m", d)
	}
	if ch.GroupAbove < 1 {
		p.add(at("groupAbove"), "is %d, but must be at least 1", ch.GroupAbove)
	}
	ch.template = message.Default()
	if ch.Template != "" {
		var err error
		ch.template, err = message.Parse(ch.Template)
		if err != nil {
			p.add(at("template"), "%s", clip(err.Error()))
		}
	}
}

func validateNamespaces(ch *Channel, p *problems) {
	for i, ns := range ch.Namespaces {
		if len(validation.IsDNS1123Label(ns)) > 0 {
			p.add(index(join(ch.path, "namespaces"), i), "is %q, which is not a valid namespace name", clip(ns))
		}
	}
	for _, field := range []string{"notices", "reasons", "groups"} {
		if _, given := p.lines[join(ch.path, field)]; given && len(ch.Namespaces) > 0 {
			p.add(join(ch.path, field), "cannot be combined with namespaces, because such a channel reports only on workloads")
		}
	}
}

func reasonNames() []string {
	var names []string
	for _, r := range fencing.Reasons() {
		names = append(names, string(r))
	}
	return names
}

// validateURL never quotes the URL, which may contain a password.
func validateURL(text, at string, p *problems) {
	u, err := url.Parse(text)
	switch {
	case text == "":
		p.add(at, "is missing")
	case err != nil || !isHTTP(u):
		p.add(at, "must be a URL that begins with http:// or https://")
	case u.User != nil:
		p.add(at, "must not contain a user name or a password; use credentials")
	}
}

// Wants reports whether the channel should send the notice. A channel sends the end of everything
// whose start it sent, and any end that is itself a warning.
func (ch *Channel) Wants(n message.Notice) bool {
	if isStuck(n) {
		return ch.wantsStuck(n)
	}
	if n.Kind == message.Workload || len(ch.Namespaces) > 0 {
		return ch.ownsWorkload(n) && (n.Over || n.Entry.Severity >= ch.Severity)
	}
	if !n.Over {
		return ch.wantsGroup(n.Group) && ch.wantsEntry(n)
	}
	warns := n.Entry.Severity > fencing.Info && ch.wantsGroup(n.Group) && ch.wantsEntry(n)
	return ch.wantsKind(n.Kind) && (ch.MayHaveNotified(n) || warns)
}

// MayHaveNotified reports whether the channel may already have notified about the notice's case, storm or
// warning.
func (ch *Channel) MayHaveNotified(n message.Notice) bool {
	if isStuck(n) {
		return ch.wantsStuck(n)
	}
	if n.Kind == message.Workload || len(ch.Namespaces) > 0 {
		return ch.ownsWorkload(n) && ch.Severity <= fencing.Warning
	}
	switch n.Kind {
	case message.Storm:
		return ch.wantsKind(n.Kind) && ch.Severity <= fencing.Warning && ch.wantsReason(fencing.ReasonStorm)
	case message.Controller:
		return ch.wantsEntry(message.OfController(n.Entry.Reason, "the start of the problem", n.Entry.At))
	case message.Machine, message.Channel, message.Illness:
		return ch.wantsGroup(n.Group) && ch.wantsKind(n.Kind) && ch.Severity <= fencing.Warning
	}
	return ch.wantsGroup(n.Group) && slices.ContainsFunc(message.PossiblySent(n.Case), ch.wantsEntry)
}

// isStuck reports whether n is the operators' warning about stuck workloads, or its end.
func isStuck(n message.Notice) bool { return n.Kind == message.Workload && n.Namespace == "" }

// wantsStuck routes that warning like a hold with the same reason.
func (ch *Channel) wantsStuck(n message.Notice) bool {
	n.Kind, n.Entry.Severity = message.Held, fencing.Warning
	return len(ch.Namespaces) == 0 && ch.wantsGroup(n.Group) && ch.wantsEntry(n)
}

func (ch *Channel) ownsWorkload(n message.Notice) bool {
	return n.Kind == message.Workload && slices.Contains(ch.Namespaces, n.Namespace)
}

func (ch *Channel) wantsGroup(group string) bool {
	return group == "" || len(ch.Groups) == 0 || slices.Contains(ch.Groups, group)
}

func (ch *Channel) wantsEntry(n message.Notice) bool {
	return ch.wantsKind(n.Kind) && ch.wantsReason(n.Entry.Reason) && n.Entry.Severity >= ch.Severity
}

func (ch *Channel) wantsKind(k message.Kind) bool {
	if len(ch.Notices) == 0 {
		return k != message.Detail
	}
	// A controller that cannot work blocks every case.
	return slices.Contains(ch.Notices, k) || k == message.Controller && slices.Contains(ch.Notices, message.Held)
}

func (ch *Channel) wantsReason(r fencing.Reason) bool {
	return len(ch.Reasons) == 0 || slices.Contains(ch.Reasons, r)
}

// Text renders a notice with the channel's template.
func (ch *Channel) Text(v message.View) (string, error) { return ch.template.Text(v) }

// CheckTemplate returns an error if the template is valid but fails for some notices. Those are sent with
// the default template.
func (ch *Channel) CheckTemplate() error { return ch.template.Try(ch.Cluster) }

// Trust returns the TLS settings for verifying the endpoint.
func (ch *Channel) Trust() providers.TLS { return ch.tls }

// urlKey is the key of a Shoutrrr URL.
const urlKey = "url"

// Secrets reads the channel's credentials, without caching. For Shoutrrr, the password is the URL.
// The result is empty if none are configured. Errors contain no values (S13).
func (ch *Channel) Secrets(ctx context.Context, secrets SecretGetter) (providers.Credentials, error) {
	document := ""
	if ch.Kind == Shoutrrr {
		document = urlKey
	}
	c, err := ch.From.credentials(ctx, secrets, document)
	if err != nil {
		return providers.Credentials{}, fmt.Errorf("channel %s: %w", ch.Name, err)
	}
	if document != "" {
		c.Password = strings.TrimSpace(c.Password) // Editors add a trailing newline.
	}
	return c, nil
}

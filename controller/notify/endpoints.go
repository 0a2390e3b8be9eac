package notify

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config"
)

// serviceHosts lists the servers of the services whose URLs do not name them.
var serviceHosts = map[string][]string{
	"discord":    {"discord.com"},
	"ifttt":      {"maker.ifttt.com"},
	"join":       {"joinjoaomgcd.appspot.com"},
	"notifiarr":  {"notifiarr.com"},
	"pushbullet": {"api.pushbullet.com"},
	"pushover":   {"api.pushover.net"},
	"slack":      {"hooks.slack.com", "slack.com"},
	"telegram":   {"api.telegram.org"},
	"wecom":      {"qyapi.weixin.qq.com"},
}

// Endpoints returns a URL or host for each server that the channels and the heartbeat connect to. It also works on a standby, and
// omits a URL that cannot be read. The result may contain secrets.
func (n *Notifier) Endpoints(ctx context.Context) (endpoints []string) {
	for _, ch := range n.s.Channels() {
		if ch.Kind != config.Shoutrrr {
			endpoints = append(endpoints, ch.URL)
			continue
		}
		c, err := ch.Secrets(ctx, n.s.Secrets)
		if err == nil {
			endpoints = append(endpoints, serviceEndpoints(c.Password)...)
		}
	}
	if n.s.Heartbeat == nil {
		return endpoints
	}
	if u, err := n.s.Heartbeat().Endpoint(ctx, n.s.Secrets); err == nil && u != nil {
		endpoints = append(endpoints, u.String())
	}
	return endpoints
}

// serviceEndpoints uses a URL's host only for known schemes. Others have a token there, which must not reach a DNS server (S13).
func serviceEndpoints(address string) []string {
	u, err := url.Parse(address)
	if err != nil {
		return nil
	}
	switch scheme, _, _ := strings.Cut(u.Scheme, "+"); {
	case scheme == "pagerduty":
		return []string{cmp.Or(u.Hostname(), "events.pagerduty.com")}
	case scheme == "teams":
		return []string{u.Query().Get("host")}
	case u.Host == "discordapp.com":
		return serviceHosts["discord"]
	case slices.Contains(schemesWithHost, scheme), slices.Contains([]string{"googlechat", "hangouts", "lark", "zulip"}, scheme):
		endpoints := []string{u.Host}
		for key, values := range u.Query() {
			if strings.EqualFold(key, "tokenurl") {
				endpoints = append(endpoints, values...)
			}
		}
		return endpoints
	default:
		return serviceHosts[scheme]
	}
}

package check

import (
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// pagingFindings reports whether anyone would be paged for a held case, for lost protection, and if nodefence itself were down. Its problems are
// only warnings, because Prometheus may page instead.
func pagingFindings(ctx context.Context, cfg *config.Configuration, api kube.API) []installation.Finding {
	secrets := cli.Secrets(api)
	inside := clusterHosts(ctx, api)
	var routes []route
	for i := range cfg.Notifications {
		routes = append(routes, routeOf(ctx, &cfg.Notifications[i], secrets, inside))
	}
	return []installation.Finding{
		unlessUnread(pagerFinding(cfg.Groups, routes), routes),
		heartbeatFinding(ctx, cfg.Heartbeat, secrets, inside),
		unlessUnread(lostProtectionFinding(cfg.Groups, routes), routes),
	}
}

// unlessUnread returns f, unless it may have passed only because a channel's URL is unknown.
func unlessUnread(f installation.Finding, routes []route) installation.Finding {
	for _, r := range routes {
		if r.unread != nil && f.Status == installation.OK {
			return uncheckedFinding(f.What, r.unread)
		}
	}
	return f
}

// warnIfUnpaged calls warn if no channel would page for a group that fences. Without secrets, a channel that has its URL in a
// Secret counts as a pager.
func warnIfUnpaged(ctx context.Context, cfg *config.Configuration, secrets config.SecretGetter, warn func(string)) {
	var pagers []*config.Channel
	for i := range cfg.Notifications {
		if ch := &cfg.Notifications[i]; notify.CanPage(ctx, ch, secrets) {
			pagers = append(pagers, ch)
		}
	}
	if groups := notify.UnpagedGroups(cfg.Groups, pagers); len(groups) > 0 {
		warn(notify.UnpagedWarning(groups))
	}
}

// route is a channel, and what is known of its destination. A channel whose URL cannot be read gets the benefit of the
// doubt, so that only a certain gap is reported as one.
type route struct {
	*config.Channel
	chat, inside bool
	// unread says why this user could not read the URL, or is nil.
	unread error
}

// hostSchemes are the Shoutrrr services whose URL names a server. The others have a token or a chat in that place.
var hostSchemes = []string{"pagerduty", "opsgenie", "jsm", "ntfy", "gotify", "generic", "http", "https", "smtp", "matrix", "mattermost", "rocketchat", "signal"}

func routeOf(ctx context.Context, ch *config.Channel, secrets config.SecretGetter, inside hostSet) route {
	r := route{Channel: ch, chat: !notify.CanPage(ctx, ch, secrets)}
	address := ch.URL
	if ch.Kind == config.Shoutrrr {
		c, err := ch.Secrets(ctx, secrets) // The finding about the Secret reports any other error.
		r.unread = cli.UncheckedCause(err)
		address = c.Password
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "" {
		return r
	}
	service, _, _ := strings.Cut(u.Scheme, "+")
	r.inside = slices.Contains(hostSchemes, service) && inside.has(u.Hostname())
	return r
}

// reach is how well the warnings about a group reach on-call, from worst to best.
type reach int

const (
	noChannel reach = iota
	onlyInside
	onlyChat
	pagerInside
	paged
)

// reachOf returns the reach of a group's warnings, and the names of the channels that accept them.
func reachOf(group string, routes []route) (reach, []string) {
	var names []string
	var pager, outside, pagerOutside bool
	for _, r := range routes {
		if notify.ReportsHolds(r.Channel, group) {
			names = append(names, r.Name)
			pager = pager || !r.chat
			outside = outside || !r.inside
			pagerOutside = pagerOutside || !r.chat && !r.inside
		}
	}
	switch {
	case pagerOutside:
		return paged, names
	case pager && outside:
		return pagerInside, names
	case outside:
		return onlyChat, names
	case len(names) > 0:
		return onlyInside, names
	}
	return noChannel, nil
}

// pagerFinding describes the groups whose warnings have the worst reach.
func pagerFinding(groups []config.Group, routes []route) installation.Finding {
	worst := paged
	var affected, channels []string
	for i := range groups {
		got, names := reachOf(groups[i].Name, routes)
		if got < worst {
			worst, affected, channels = got, nil, nil
		}
		if got == worst {
			affected = append(affected, groups[i].Name)
			channels = append(channels, names...)
		}
	}
	slices.Sort(channels)
	named := cli.JoinNames(slices.Compact(channels))
	held := "a held (blocked) case"
	if len(affected) < len(groups) {
		held += " of group " + cli.JoinNames(affected)
	}
	f := installation.Finding{Status: installation.Weak, What: "paging", Remedy: "add a paging service outside the cluster as a channel with severity: Warning (docs/notifications.md)"}
	switch worst {
	case noChannel:
		f.Message = "no channel accepts the warning about " + held + ", so nobody would be paged unless Prometheus alerts do it"
	case onlyInside:
		f.Message = "all channels for " + held + " run inside the cluster, so they can fail with the node that they should report: " + named
	case onlyChat:
		f.Message = "the warning about " + held + " goes only to chat or email, so nobody would be paged: " + named
	case pagerInside:
		f.Message = "the channels that can page for " + held + " run inside the cluster, so a node failure may leave only chat or email: " + named
	case paged:
		f.Status, f.Message, f.Remedy = installation.OK, "the warning about "+held+" goes to "+named, ""
	}
	return f
}

// lostProtectionFinding reports whether a paging channel accepts the warning that a group's machines cannot be fenced.
func lostProtectionFinding(groups []config.Group, routes []route) installation.Finding {
	var unheard []string
	for i := range groups {
		pages := func(r route) bool {
			wants := func(reason fencing.Reason) bool {
				return r.Wants(message.Notice{Kind: message.Machine, Group: groups[i].Name, Entry: fencing.Entry{Severity: fencing.Warning, Reason: reason}})
			}
			return !r.chat && wants(fencing.ReasonRefused) && wants(fencing.ReasonUntrusted) && wants(fencing.ReasonUnreachable)
		}
		if !slices.ContainsFunc(routes, pages) {
			unheard = append(unheard, groups[i].Name)
		}
	}
	f := installation.Finding{Status: installation.OK, What: "paging for lost protection"}
	if len(unheard) > 0 {
		f.Status = installation.Weak
		f.Message = "no paging channel accepts Machine notices, so an expired password or a new certificate would page nobody in these groups: " + cli.JoinNames(unheard)
		f.Remedy = "let a paging channel accept Machine notices, for example by deleting its notices line (docs/notifications.md)"
	}
	return f
}

func heartbeatFinding(ctx context.Context, h config.Heartbeat, secrets config.SecretGetter, inside hostSet) installation.Finding {
	f := installation.Finding{Status: installation.Weak, What: "dead man's switch", Remedy: "set heartbeat to the URL of a dead man's switch outside the cluster (docs/notifications.md)"}
	switch u, err := h.Endpoint(ctx, secrets); {
	case cli.UncheckedCause(err) != nil:
		return uncheckedFinding(f.What, cli.UncheckedCause(err))
	case err != nil:
		f.Message, f.Remedy = "its URL cannot be read, so it is unknown whether anyone would be paged if nodefence were down", ""
	case u == nil:
		f.Message = "the configuration has no heartbeat, so nobody would be paged if nodefence or the whole cluster were down"
	case inside.has(u.Hostname()):
		f.Message = "it runs inside the cluster, so nobody would be paged if the whole cluster were down"
	default:
		f.Status, f.Remedy = installation.OK, ""
	}
	return f
}

// hostSet holds the names and addresses of the cluster's Services and Nodes.
type hostSet map[string]bool

// clusterHosts omits what the user may not list. An Ingress or an external name can still hide a server in the cluster.
func clusterHosts(ctx context.Context, api kube.API) hostSet {
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	hosts := hostSet{}
	if nodes, err := api.CoreV1().Nodes().List(ctx, metav1.ListOptions{}); err == nil {
		for host := range cli.AddressesOf(nodes.Items) {
			hosts[host] = true
		}
	}
	services, err := api.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return hosts
	}
	for i := range services.Items {
		s := &services.Items[i]
		hosts[s.Name+"."+s.Namespace] = s.Spec.Type != corev1.ServiceTypeExternalName
		for _, ip := range s.Spec.ClusterIPs {
			hosts[ip] = true
		}
		for _, balancer := range s.Status.LoadBalancer.Ingress {
			hosts[balancer.IP+balancer.Hostname] = true
		}
	}
	return hosts
}

// has reports whether a pod that connects to the host stays inside the cluster.
func (s hostSet) has(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback() || s[ip.Unmap().String()]
	}
	service, _, qualified := strings.Cut(host+".", ".svc.")
	if inside, known := s[strings.TrimSuffix(service, ".")]; known {
		return inside
	}
	return qualified || !strings.Contains(host, ".") || strings.HasSuffix(host, ".cluster.local")
}

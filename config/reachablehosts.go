package config

import (
	"regexp"
	"slices"
	"strings"
	"text/template"
)

// This file compares a template's fixed text with allowedHosts. A rejected file stops the controller, so whatever is in doubt counts
// as a possible match.

// validateHostsMatchTemplate reports an allowedHosts that would leave every node without an address.
func validateHostsMatchTemplate(mp *ManagementPath, path string, p *problems) {
	t, rules := mp.address.template, mp.address.allowed
	if t == nil || len(rules) == 0 {
		return
	}
	for _, shape := range shapes(t.Root) {
		if slices.ContainsFunc(rules, func(r hostRule) bool { return r.mayAllow(shape) }) {
			return
		}
	}
	remedy := "list the network (10.0.0.0/24) of its IP addresses or the domain (*.bmc.example.com) of its host names"
	if producesOnlyNames(t) {
		remedy = "list its host names or their domain (*.bmc.example.com), because nodefence does not resolve a name to compare it with a network. " +
			"If the names have no domain, add yours to the template"
	}
	p.add(join(path, "allowedHosts"), "matches no address that the template can produce; %s", remedy)
}

// producesOnlyNames reports whether there is a template, and none of its hosts can be an IP address.
func producesOnlyNames(t *template.Template) bool {
	return t != nil && !slices.ContainsFunc(shapes(t.Root), func(shape string) bool {
		host, known := knownHost(shape)
		return !known || ipShape.MatchString(host)
	})
}

var (
	// hostShape matches a host name or an IP address, in which each nodeValue is a part of it.
	hostShape = regexp.MustCompile(`^[a-z0-9_.:\x00-]*$`)
	// ipShape matches a host that may be an IPv4 or IPv6 address.
	ipShape = regexp.MustCompile(`^([0-9.\x00]+|[0-9a-f:\x00]+|.*:.*)$`)
	// ambiguousShape matches a shape whose nodeValue may end in ":" or "/" before a fixed port or path, or may continue an IPv6
	// address that looks like a host and a port.
	ambiguousShape = regexp.MustCompile(`\x00([0-9]+$|[a-z0-9]+/)|^[0-9a-f]{1,4}:[0-9]*\x00`)
)

// knownHost returns the host of a shape, and whether the fixed text shows where that begins and ends.
func knownHost(shape string) (host string, known bool) {
	host = hostOfShape(shape)
	return host, hostShape.MatchString(host) && !ambiguousShape.MatchString(lowerASCII(strings.TrimSpace(shape)))
}

// mayAllow reports whether the rule can match an address of the shape.
func (r hostRule) mayAllow(shape string) bool {
	host, known := knownHost(shape)
	start, _, varies := strings.Cut(host, nodeValue)
	end := host[strings.LastIndex(host, nodeValue)+1:]
	switch {
	case !known:
		return true
	case !varies:
		return r.allows(host)
	case r.network.IsValid():
		fixed, isFixed := impliedRule(start + nodeValue)
		mayMapIPv4 := strings.HasPrefix(start, "0") // as in 0:0:0:0:0:ffff:10.0.0.1
		return ipShape.MatchString(host) && (!isFixed || mayMapIPv4 || fixed.network.Overlaps(r.network))
	case r.name != "":
		return strings.HasPrefix(r.name+".", start) && strings.HasSuffix(r.name, end)
	}
	return strings.HasSuffix(end, r.below) || strings.HasSuffix(r.below, end)
}

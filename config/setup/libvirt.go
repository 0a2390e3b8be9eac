package setup

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// libvirt hosts have no central server. Each is identified by its SSH key, and machines may migrate
// between them.

// maxHosts is the limit of the driver's hosts option.
const maxHosts = 64

// tlsFingerprint returns the fingerprint for a machine's entry. SSH keys go in the provider's options
// instead.
func (e *Endpoint) tlsFingerprint() string {
	if e.Driver == "libvirt" {
		return ""
	}
	return e.Fingerprint
}

// linkLibvirtHosts links the hosts that share an account, and returns driver settings that pin the accepted
// keys.
func linkLibvirtHosts(endpoints []*Endpoint) providers.Settings {
	keys := map[string]string{}
	for _, e := range endpoints {
		if e.Driver != "libvirt" {
			continue
		}
		e.pool = slices.DeleteFunc(slices.Clone(endpoints), func(o *Endpoint) bool { return o.Driver != e.Driver || o.Account != e.Account })
		if e.Fingerprint != "" {
			keys[e.Address] = e.Fingerprint
		}
	}
	options, _ := json.Marshal(map[string]any{"hostKeys": keys}) // strings cannot fail
	return providers.Settings{Name: "libvirt", Options: options, Now: time.Now}
}

// dropIdleDuplicates keeps a domain that several hosts define where it runs, or else once. Two
// running copies are both kept.
func dropIdleDuplicates(found []Machine) []Machine {
	idle := func(m Machine) bool { return m.ReadBy == "libvirt" && m.Power != fencing.On }
	kept := slices.DeleteFunc(slices.Clone(found), idle)
	for _, m := range found {
		same := func(k Machine) bool { return slices.Contains(m.pool, k.Endpoint) && k.Identity == m.Identity }
		if idle(m) && !slices.ContainsFunc(kept, same) {
			kept = append(kept, m)
		}
	}
	return kept
}

// pooled reports whether every host is queried for each of the group's machines.
func (g Group) pooled() bool {
	return g.Driver == "libvirt" && len(g.Pairs[0].Machine.pool) <= maxHosts
}

// plainQEMU reports whether no platform is known to manage libvirt. A provider ID indicates such a
// platform, unless the Kubernetes distribution generates it.
func (g Group) plainQEMU() bool {
	return g.Driver == "libvirt" && !slices.ContainsFunc(g.Nodes, func(n Node) bool {
		scheme, _, _ := strings.Cut(n.ProviderID, "://")
		return !slices.Contains([]string{"", "k3s", "rke2"}, scheme)
	})
}

// libvirt writes the provider's options. They include unread hosts, because a machine may run
// there.
func (d *draft) libvirt(g Group) {
	hosts := g.Pairs[0].Machine.pool
	d.line(2, "options:")
	if g.plainQEMU() {
		d.comment(4, "QEMU keeps a machine running while it restarts, which allows a proof window of 10s. Remove this line if a platform stops and starts "+
			"your machines automatically, as oVirt and OpenStack do.")
		d.line(4, "plainQEMU: true")
	}
	if g.pooled() && len(hosts) > 1 {
		d.comment(4, "A machine is off only when all of these hosts report it as off. Add every other host to which it can migrate.")
		d.line(4, "hosts:")
		for _, h := range hosts {
			if h.Failed() {
				d.comment(4, ChangeThis+": no machine can be proved off until this host can be read: %s", h.WhyUnread)
			}
			d.line(4, "- %s", yamlString(h.Address))
		}
	}
	d.comment(4, "The SSH host keys that you accepted.")
	d.line(4, "hostKeys:")
	for _, h := range hosts {
		if h.Fingerprint != "" {
			d.line(6, "%s: %s", yamlString(h.Address), yamlString(h.Fingerprint))
		}
	}
}

package onboard

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/controller/setup"
	"github.com/nodefence/nodefence/providers"
)

// The key of an SSH host is shown, accepted and compared as a certificate is.

// HostKeyIn finds a fingerprint as ssh-keygen prints it.
var HostKeyIn = regexp.MustCompile(`SHA256:[A-Za-z0-9+/]{43}`)

// lookAtHostKey asks an endpoint that has a key in the place of a certificate.
func (p *Pin) fetchHostKey(ctx context.Context) {
	kind, fingerprint, err := p.ssh.ShownHostKey(ctx, p.Endpoint)
	if err != nil {
		p.Problem = providers.CleanRaw(err.Error())
		return
	}
	p.Certificates = []certificate{{Key: kind, Fingerprint: fingerprint}}
}

// hostKeysOf gives those that a provider pins, by address.
func hostKeysOf(p *config.Provider) map[string]string {
	if d, ok := p.Driver().(providers.HostKeyed); ok {
		return d.PinnedHostKeys()
	}
	return nil
}

// pinnedHosts gives the hosts whose keys the configuration has, and adds these to pinned.
func (i *initRun) pinnedHosts(cfg *config.Configuration, pinned accepted) (hosts []inventory.Machine) {
	for at := range cfg.Providers {
		p := &cfg.Providers[at]
		keys := hostKeysOf(p)
		for _, address := range slices.Sorted(maps.Keys(keys)) {
			pinned.add(accepted{keys[address]: {config.SameAddress(address)}})
			hosts = append(hosts, inventory.Machine{Place: i.config, Address: address, Driver: p.DriverName, Account: accountOf(p)})
		}
	}
	return hosts
}

// changedHosts finds those that have another key, or were not read, whether a node's machine is there or not.
func (i *initRun) changedHosts(pinned accepted) (changes []setup.Change) {
	for _, e := range i.endpoints {
		shown := i.shown[e]
		switch {
		case e.Driver != "libvirt" || e.Rows[0].Place != i.config:
		case shown != "" && !pinned.has(e.Address, shown):
			changes = append(changes, setup.Change{Kind: setup.Certificate,
				What: fmt.Sprintf("%s presents an SSH key that differs from options.hostKeys. Verify the new key before you configure it: %s", e.Address, shown)})
		case e.Failed():
			changes = append(changes, setup.Change{Kind: setup.Unread, What: e.Address + ": " + e.Unasked})
		}
	}
	return changes
}

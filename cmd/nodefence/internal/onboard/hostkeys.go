package onboard

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/providers"
)

// SSH host keys are shown, accepted and compared like certificates.

// HostKeyIn matches a fingerprint as ssh-keygen prints it.
var HostKeyIn = regexp.MustCompile(`SHA256:[A-Za-z0-9+/]{43}`)

func (p *Pin) fetchHostKey(ctx context.Context) {
	kind, fingerprint, err := p.ssh.ShownHostKey(ctx, p.Endpoint)
	if err != nil {
		p.Problem = providers.Sanitize(err.Error())
		return
	}
	p.Certificates = []certificate{{Key: kind, Fingerprint: fingerprint}}
}

// hostKeysOf returns the provider's pinned host keys by address.
func hostKeysOf(p *config.Provider) map[string]string {
	if d, ok := p.Driver().(providers.SSHDriver); ok {
		return d.PinnedHostKeys()
	}
	return nil
}

// pinnedHosts returns the hosts with configured keys, and adds those keys to pinned.
func (i *initRun) pinnedHosts(cfg *config.Configuration, pinned accepted) (hosts []inventory.Machine) {
	for at := range cfg.Providers {
		p := &cfg.Providers[at]
		keys := hostKeysOf(p)
		for _, address := range slices.Sorted(maps.Keys(keys)) {
			pinned.add(accepted{keys[address]: {config.CanonicalAddress(address)}})
			hosts = append(hosts, inventory.Machine{Place: i.config, Address: address, Driver: p.DriverName, Account: accountOf(p)})
		}
	}
	return hosts
}

// changedHosts returns the hosts that have a new key or could not be read, even if they run no
// node.
func (i *initRun) changedHosts(pinned accepted) (changes []setup.Change) {
	for _, e := range i.endpoints {
		shown := i.shown[e]
		switch {
		case e.Driver != "libvirt" || e.Rows[0].Place != i.config:
		case shown != "" && !pinned.has(e.Address, shown):
			changes = append(changes, setup.Change{Kind: setup.Certificate,
				What: fmt.Sprintf("%s presents an SSH key that differs from options.hostKeys. Verify the new key before you configure it: %s", e.Address, shown)})
		case e.Failed():
			changes = append(changes, setup.Change{Kind: setup.Unread, What: e.Address + ": " + e.WhyUnread})
		}
	}
	return changes
}

package redfish

import "github.com/nodefence/nodefence/providers"

// RememberedNodes counts the nodes of all of the driver's sessions.
func RememberedNodes(of providers.Driver) (n int) {
	d := of.(*driver)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.sessions {
		n += len(s.nodes)
	}
	return n
}

package vsphere

import (
	"context"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Audit looks at the settings alone: what protects the way to vCenter is its certificate.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	if _, err := parseAddress(m.Address); err != nil {
		return nil, d.front.Fail(m, "check for weaknesses", providers.Problemf(fencing.Misconfigured, "%v", err))
	}
	return d.tls.Weaknesses(m), nil
}

// TLSEndpoint gives host and port of an address.
func (*driver) TLSEndpoint(address string) (string, error) { return parseAddress(address) }

package vsphere

import (
	"context"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Audit reports weak TLS settings. It sends no request.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	if _, err := parseAddress(m.Address); err != nil {
		return nil, d.front.Fail(m, "check for weaknesses", providers.Problemf(fencing.Misconfigured, "%v", err))
	}
	return d.tls.Weaknesses(m), nil
}

// TLSEndpoint returns vCenter's host and port.
func (*driver) TLSEndpoint(address string) (string, error) { return parseAddress(address) }

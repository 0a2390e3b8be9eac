package bmc

import (
	"context"

	"github.com/nodefence/nodefence/providers"
)

// Audit looks at the settings alone.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	return d.tls.Weaknesses(m), nil
}

// TLSEndpoint gives host and port of an address.
func (d *driver) TLSEndpoint(address string) (string, error) { return d.opts.endpoint(address) }

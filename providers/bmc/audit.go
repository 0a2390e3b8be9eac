package bmc

import (
	"context"

	"github.com/nodefence/nodefence/providers"
)

// Audit returns the weaknesses of the TLS settings. It sends no request.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	return d.tls.Weaknesses(m), nil
}

// TLSEndpoint returns the host:port of an address.
func (d *driver) TLSEndpoint(address string) (string, error) { return d.opts.endpoint(address) }

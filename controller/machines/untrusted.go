package machines

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// UntrustedCertificate fetches the certificate that made a reading fail, for an operator who cannot reach the machine.
// It sends nothing after the handshake, and no decision depends on the result.
func UntrustedCertificate(ctx context.Context, p fencing.Policy, path fleet.ManagementPath, r fencing.Reading) *v1alpha1.MachineCertificate {
	driver, ok := path.Driver.(providers.TLSDriver)
	if !ok || r.Failure.Kind != fencing.Untrusted {
		return nil
	}
	endpoint, err := driver.TLSEndpoint(path.Endpoint)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, p.ReadTimeout)
	defer cancel()
	chain, err := providers.ShownCertificates(ctx, endpoint)
	if err != nil {
		return nil // The reading's failure is reported, and the next check tries again.
	}
	name := func(n fmt.Stringer) string { return fmt.Sprintf("%.256s", providers.Sanitize(n.String())) }
	leaf := chain[0]
	return &v1alpha1.MachineCertificate{
		Fingerprint: providers.FingerprintOf(leaf), Subject: name(leaf.Subject), Issuer: name(leaf.Issuer), NotAfter: metav1.NewTime(leaf.NotAfter.UTC()),
	}
}

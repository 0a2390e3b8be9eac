package providers

import "context"

// Weakness is a security finding that could expose a machine or its credentials. It is reported
// with a remedy, and never prevents fencing.
type Weakness struct {
	// Name is the finding's name in docs/security.md.
	Name string `json:"name"`
	// Message describes the weakness and its impact.
	Message string `json:"message"`
	Remedy  string `json:"remedy"`
	// Inherent is set if the weakness is part of the protocol, so that no setting removes it.
	Inherent bool `json:"inherent,omitempty"`
}

// Auditor is a driver that can find weaknesses in a management path.
type Auditor interface {
	// Audit checks the driver's settings and the endpoint's public information. It does not log in,
	// send credentials or attempt an exploit. Weaknesses returned with an error are valid.
	Audit(ctx context.Context, m Machine) ([]Weakness, error)
}

// Audit returns the driver's findings, or none if it is not an Auditor.
func Audit(ctx context.Context, d Driver, m Machine) ([]Weakness, error) {
	if a, ok := d.(Auditor); ok {
		return a.Audit(ctx, m)
	}
	return nil, nil
}

// Unverified is the weakness of an endpoint whose certificate is not verified.
var Unverified = Weakness{
	Name:    "Unverified",
	Message: "the certificate is not verified: an attacker who impersonates the endpoint can steal the password and report the machine as off",
	Remedy:  "replace tls.insecureSkipVerify with tls.caFile, or with the fingerprint that `nodefence pin` prints",
}

// noForwardSecrecy is the weakness of a connection that may lack forward secrecy.
var noForwardSecrecy = Weakness{
	Name:    "RecordedTraffic",
	Message: "RSA key exchange is allowed: an attacker who records the traffic and later obtains the endpoint's key can read the password",
	Remedy:  "update the BMC's firmware, and remove tls.allowRSAKeyExchange",
}

// Weaknesses returns the weaknesses of the TLS settings for one machine.
func (t TLS) Weaknesses(m Machine) (found []Weakness) {
	if t.Insecure && t.Fingerprint == "" && m.Fingerprint == "" {
		found = append(found, Unverified)
	}
	if t.AllowRSAKeyExchange {
		found = append(found, noForwardSecrecy)
	}
	return found
}

package providers

import "context"

// Weakness is something by which others could get at a machine, or learn the
// credentials, while nodefence itself works. It never keeps a machine from being
// fenced: people are told, with a remedy.
type Weakness struct {
	// Name is how docs/checks.md calls it.
	Name string `json:"name"`
	// Message says what is weak, and what somebody could do with it.
	Message string `json:"message"`
	// Remedy says what to do.
	Remedy string `json:"remedy"`
	// Inherent weaknesses belong to the protocol: no setting of the endpoint ends them.
	Inherent bool `json:"inherent,omitempty"`
}

// Auditor is a driver that can tell how weak the way to a machine is.
type Auditor interface {
	// Audit looks at the driver's settings, and asks the endpoint only what it tells
	// everybody: it does not log in, sends no credentials and tries no door that is
	// not made for asking. What was found before an error counts all the same.
	Audit(ctx context.Context, m Machine) ([]Weakness, error)
}

// Audit asks the driver, if it can tell.
func Audit(ctx context.Context, d Driver, m Machine) ([]Weakness, error) {
	if a, ok := d.(Auditor); ok {
		return a.Audit(ctx, m)
	}
	return nil, nil
}

// Unverified is the weakness of an endpoint that need not prove itself.
var Unverified = Weakness{
	Name:    "Unverified",
	Message: "the certificate is not verified: an attacker who impersonates the endpoint can steal the password and report the machine as off",
	Remedy:  "replace tls.insecureSkipVerify with tls.caFile, or with the fingerprint that `nodefence pin` prints",
}

// Recorded is the weakness of an endpoint that may be spoken to without forward secrecy.
var Recorded = Weakness{
	Name:    "RecordedTraffic",
	Message: "RSA key exchange is allowed: an attacker who records the traffic and later obtains the endpoint's key can read the password",
	Remedy:  "update the BMC's firmware, and remove tls.allowRSAKeyExchange",
}

// Weaknesses tells what is weak in how a machine's endpoint proves itself and what is sent to it.
func (t TLS) Weaknesses(m Machine) (found []Weakness) {
	if t.Insecure && t.Fingerprint == "" && m.Fingerprint == "" {
		found = append(found, Unverified)
	}
	if t.AllowRSAKeyExchange {
		found = append(found, Recorded)
	}
	return found
}

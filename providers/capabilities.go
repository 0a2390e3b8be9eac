package providers

import (
	"fmt"
	"net/url"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// What the driver of a cloud or hypervisor can do besides, where Kubernetes or the cloud
// itself knows what an operator would otherwise have to configure.

// Ambient is a driver that finds credentials by itself where none are configured, as
// clouds give them to what runs in them. Machine.Credentials are then empty.
type Ambient interface {
	// AmbientCredentials says where they come from, in words for people.
	AmbientCredentials() string
}

// Namer is a driver whose machines the cloud names in the spec.providerID of their Nodes.
// That field can be set once and never changed, while a kubelet may write its own Node's
// annotations and labels at any time: so it says which machine a Node's is, wherever the
// address comes from.
type Namer interface {
	// InstanceID gives the machine's identifier, in the form in which readings have it, or
	// nothing when the providerID names no machine of this driver.
	InstanceID(providerID string) string
}

// Managed is a driver that asks one server about many machines, and not each machine's own BMC. When such a
// server is wrong, it may be wrong about all of them at once (S6).
type Managed interface {
	// ManagedBy names that server, for people.
	ManagedBy() string
}

// Holder is a driver whose machines may read Off for a while and run again, by what the cloud or the
// hypervisor does of itself, or because its record lags behind.
type Holder interface {
	// LeastHold is how long the Off readings of a machine must span at least, whatever proof.hold says
	// (S1). A longer proof.hold counts. It is not about a power-off of our own.
	LeastHold() time.Duration
}

// Keyed is a driver whose credentials are one document, such as a kubeconfig, instead of a
// user name and a password. Machine.Credentials then have the document as Password, and its
// key as Username.
type Keyed interface {
	// CredentialsKey is the key that holds the document in a Secret, and the name of its file
	// in a directory.
	CredentialsKey() string
}

// CheckEndpoint tells what is wrong with an option that says where an API is. The error does not
// repeat it: it may hold a password.
func CheckEndpoint(option, endpoint, example string, insecure bool) error {
	u, err := url.Parse(endpoint)
	switch {
	case err != nil, u.Host == "", u.User != nil, u.RawQuery != "", u.Fragment != "":
		return fmt.Errorf("options.%s: must be a URL such as %s", option, example)
	case u.Scheme != "https" && !insecure:
		return fmt.Errorf("options.%s: must begin with https://, or an attacker could impersonate the API, steal the credentials and report a running machine as off", option)
	}
	return nil
}

// CheckCallsPerSecond tells what is wrong with the option callsPerSecond.
func CheckCallsPerSecond(calls float64) error {
	if calls < 0.1 || calls > 1000 {
		return fmt.Errorf("options.callsPerSecond: %v is not between 0.1 and 1000", calls)
	}
	return nil
}

// NamedByAddress tells what is wrong with a machine of an API that all share, and that needs
// nothing but the address to find it. what is how the API calls a machine.
func (m Machine) NamedByAddress(what string) error {
	switch {
	case m.System != "":
		return Problemf(fencing.Misconfigured, "system is set, but %s is identified by its address alone; remove system", what)
	case m.Fingerprint != "":
		return Problemf(fencing.Misconfigured, "a fingerprint is set for the machine, but all machines share one API: set the provider's tls.caFile or tls.fingerprint instead")
	}
	return nil
}

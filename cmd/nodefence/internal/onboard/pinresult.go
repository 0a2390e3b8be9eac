package onboard

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers"
)

// Pin is the result for one endpoint.
type Pin struct {
	Node     string `json:"node"`
	Group    string `json:"group,omitempty"`
	Provider string `json:"provider,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`
	// Problem is the reason why there is no certificate.
	Problem string `json:"problem,omitempty"`
	// Certificates are the endpoint's certificate and its chain.
	Certificates []certificate `json:"certificates,omitempty"`
	// Known is "same" or "other" if the configuration has a fingerprint for the machine.
	Known string `json:"known,omitempty"`
	// Entry is the entry for machine.nodes.
	Entry *config.NodeMachine `json:"entry,omitempty"`

	// handshakeFailed is set if the endpoint accepted a connection, and ended it without a certificate.
	handshakeFailed bool
	// ssh is set if the endpoint has an SSH host key.
	ssh providers.SSHDriver
	// path and machine are set if the endpoint comes from a configuration.
	path    *config.ManagementPath
	machine providers.Machine
	// onProvider is set if the fingerprint belongs in the provider's tls instead of Entry.
	onProvider bool
}

// certificate holds the fields that the operator verifies.
type certificate struct {
	Subject     string    `json:"subject"`
	Issuer      string    `json:"issuer"`
	Names       []string  `json:"names,omitempty"`
	NotBefore   time.Time `json:"notBefore,omitzero"`
	NotAfter    time.Time `json:"notAfter,omitzero"`
	Key         string    `json:"key"`
	Fingerprint string    `json:"fingerprint"`
}

func newPin(driver providers.Driver, node string, entry config.NodeMachine) Pin {
	p := Pin{Node: node, Entry: &entry}
	c, ok := driver.(providers.TLSDriver)
	if !ok {
		p.Problem = "the driver has no certificates"
		return p
	}
	var err error
	p.Endpoint, err = c.TLSEndpoint(entry.Address)
	if err != nil {
		// The address may contain a password.
		p.Problem = err.Error()
		p.Entry = nil
	}
	return p
}

// fetch sets the certificates or the problem.
func (p *Pin) fetch(ctx context.Context) {
	if p.ssh != nil {
		p.fetchHostKey(ctx)
		return
	}
	shown, err := providers.ShownCertificates(ctx, p.Endpoint)
	if err != nil {
		var op *net.OpError
		unreachable := errors.As(err, &op) && op.Op == "dial"
		p.handshakeFailed = !unreachable && ctx.Err() == nil
		p.fail(err.Error())
		return
	}
	var chain []certificate
	for _, c := range shown {
		chain = append(chain, describe(c))
	}
	p.setCertificates(chain)
}

func (p *Pin) fail(problem string) {
	p.Problem = providers.Sanitize(problem)
	p.Entry = nil
}

// setCertificates sets the certificates, and compares the first with the configuration.
func (p *Pin) setCertificates(chain []certificate) {
	p.Certificates = chain
	p.Entry.Fingerprint = chain[0].Fingerprint
	if p.path == nil {
		return
	}
	switch pinned := pinnedFingerprints(p.path, p.machine); {
	case slices.Contains(pinned, p.Entry.Fingerprint):
		p.Known = "same"
	case len(pinned) > 0:
		p.Known = "other"
	}
}

// pinnedFingerprints returns the fingerprints that the configuration accepts for a machine.
func pinnedFingerprints(path *config.ManagementPath, m providers.Machine) []string {
	pins := path.Provider().Trust().Pins(m.Pins()).List()
	for i, pin := range pins {
		pins[i] = normalised(pin)
	}
	return pins
}

// describe sanitises the certificate's text, which the endpoint controls.
func describe(c *x509.Certificate) certificate {
	out := certificate{
		Subject: providers.Sanitize(c.Subject.String()), Issuer: providers.Sanitize(c.Issuer.String()),
		NotBefore: c.NotBefore.UTC(), NotAfter: c.NotAfter.UTC(), Key: keyOf(c), Fingerprint: providers.FingerprintOf(c),
	}
	for _, n := range c.DNSNames {
		out.Names = append(out.Names, providers.Sanitize(n))
	}
	for _, ip := range c.IPAddresses {
		out.Names = append(out.Names, ip.String())
	}
	return out
}

func keyOf(c *x509.Certificate) string {
	switch k := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return fmt.Sprintf("RSA, %d bits", k.N.BitLen())
	case *ecdsa.PublicKey:
		return "ECDSA, " + k.Params().Name
	case ed25519.PublicKey:
		return "Ed25519"
	}
	return c.PublicKeyAlgorithm.String()
}

func printPins(out io.Writer, format string, pins []Pin) error {
	if cli.IsStructured(format) {
		return cli.WriteData(out, format, append([]Pin{}, pins...))
	}
	now := time.Now()
	for _, same := range groupBy(pins, findingOf) {
		fmt.Fprintf(out, "# %s at %s\n", cli.JoinNames(nodesOf(same)), cli.OrDash(same[0].Endpoint))
		same[0].print(out, now)
	}
	return printEntries(out, pins)
}

// finding is the part of a Pin that the nodes behind one endpoint have in common.
type finding struct{ endpoint, fingerprint, known, problem string }

func findingOf(p Pin) finding {
	f := finding{endpoint: p.Endpoint, known: p.Known, problem: p.Problem}
	if p.Problem == "" {
		f.fingerprint = p.Entry.Fingerprint
	}
	return f
}

// groupBy returns the pins with equal keys, in the order of their first appearance.
func groupBy[K comparable](pins []Pin, key func(Pin) K) (groups [][]Pin) {
	index := map[K]int{}
	for _, p := range pins {
		k := key(p)
		if _, seen := index[k]; !seen {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], p)
	}
	return groups
}

// nodesOf returns each node once, however many management paths it has.
func nodesOf(pins []Pin) (nodes []string) {
	for _, p := range pins {
		nodes = append(nodes, p.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func (p *Pin) print(out io.Writer, now time.Time) {
	if p.Problem != "" {
		cli.Printf(out, "#   no certificate: %s\n#\n", p.Problem)
		return
	}
	for i, c := range p.Certificates {
		if i > 0 {
			fmt.Fprintln(out, "#   also in the chain:")
		}
		fmt.Fprintf(out, "#   subject  %s\n#   issuer   %s\n", cli.OrDash(c.Subject), cli.OrDash(c.Issuer))
		expiry := c.NotAfter.Format(time.RFC3339) + c.validity(now)
		if c.Key == "" { // A FencingMachine records less.
			fmt.Fprintf(out, "#   valid    until %s\n", expiry)
		} else {
			fmt.Fprintf(out, "#   names    %s\n#   valid    %s to %s\n#   key      %s\n", cli.OrDash(strings.Join(c.Names, ", ")), c.NotBefore.Format(time.RFC3339), expiry, c.Key)
		}
		fmt.Fprintf(out, "#   SHA-256  %s\n", WithColons(c.Fingerprint))
	}
	if p.Known != "" {
		fmt.Fprintf(out, "#   The configuration has %s.\n", map[string]string{"same": "this fingerprint", "other": "a DIFFERENT fingerprint. Find out why before you change it"}[p.Known])
	}
	fmt.Fprintln(out, "#")
}

func (c certificate) validity(now time.Time) string {
	switch {
	case now.After(c.NotAfter):
		return ": EXPIRED (still accepted if pinned)"
	case now.Before(c.NotBefore):
		return ": NOT YET VALID (still accepted if pinned)"
	}
	return ""
}

// WithColons formats a fingerprint as BMC consoles and openssl do.
func WithColons(s string) string {
	var b strings.Builder
	for i := 0; i+1 < len(s); i += 2 {
		if i > 0 {
			b.WriteByte(':')
		}
		b.WriteString(strings.ToUpper(s[i : i+2]))
	}
	return b.String()
}

// printEntries prints the providers' own pins, and then one machine section per group and provider. All other output is
// YAML comments, so it can be saved as a whole.
func printEntries(out io.Writer, pins []Pin) error {
	var ofProviders, ofNodes []Pin
	for _, p := range pins {
		switch {
		case p.Problem != "":
		case p.onProvider:
			ofProviders = append(ofProviders, p)
		default:
			ofNodes = append(ofNodes, p)
		}
	}
	for _, same := range groupBy(ofProviders, func(p Pin) [2]string { return [2]string{p.Provider, p.Entry.Fingerprint} }) {
		p := same[0]
		fmt.Fprintf(out, "# After you verify the fingerprint, replace any pin or CA of provider %s with it:\n", p.Provider)
		fmt.Fprintf(out, "tls: {fingerprint: %q} # %s\n", p.Entry.Fingerprint, p.Entry.Address)
	}
	for _, section := range groupBy(ofNodes, func(p Pin) [2]string { return [2]string{p.Group, p.Provider} }) {
		entries := map[string]*config.NodeMachine{}
		for _, p := range section {
			entries[p.Node] = p.Entry
		}
		body, err := yaml.Marshal(map[string]any{"machine": map[string]any{"nodes": entries}})
		if err != nil {
			return err
		}
		whose := "Add this to the group of these nodes, with the real Node names"
		if p := section[0]; p.Group != "" {
			whose = fmt.Sprintf("Add this to group %s for provider %s", p.Group, p.Provider)
		}
		fmt.Fprintf(out, "# %s, after you verify the fingerprints:\n%s", whose, body)
	}
	return nil
}

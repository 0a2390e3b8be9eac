package onboard

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/providers"
)

// shownCertificate is the certificate that an endpoint presented.
type shownCertificate struct {
	Pin
	endpoint *setup.Endpoint
}

// certificatesOf fetches the certificates of the endpoints that may have one. It sends no
// credentials.
func certificatesOf(ctx context.Context, registry providers.Registry, endpoints []*setup.Endpoint, timeout time.Duration) []shownCertificate {
	drivers := map[string]providers.Driver{}
	for _, name := range setup.Drivers {
		if d, err := registry[name](providers.Settings{Name: name, Now: time.Now}); err == nil {
			drivers[name] = d
		}
	}
	var fetched []*setup.Endpoint
	var pins []Pin
	for _, e := range endpoints {
		if e.WhyUnread != "" || e.Driver == "ipmi" || e.PlainHTTP() {
			continue
		}
		fetched = append(fetched, e)
		names := strings.Join(e.Names(), ", ")
		switch d := drivers[cmp.Or(e.Driver, "redfish")].(type) {
		case providers.SSHDriver:
			pins = append(pins, Pin{Node: names, Endpoint: e.Address, ssh: d})
		default:
			pins = append(pins, newPin(d, names, config.NodeMachine{Address: e.Address}))
		}
	}
	fetchAll(ctx, timeout, pins)
	shown := make([]shownCertificate, len(pins))
	for i := range pins {
		shown[i] = shownCertificate{pins[i], fetched[i]}
		if pins[i].Problem != "" && !fetched[i].IPMI {
			fetched[i].WhyUnread = "it presents no " + shown[i].what() + ": " + pins[i].Problem
		}
	}
	return shown
}

func (s shownCertificate) what() string {
	if s.ssh != nil {
		return "SSH key"
	}
	return "certificate"
}

// lines describes the certificate in the format of --accept.
func (s shownCertificate) lines() string {
	c := s.Certificates[0]
	issuer := "signed by " + c.Issuer
	if c.Issuer == c.Subject {
		issuer = "self-signed"
	}
	who := s.endpoint.Address
	if s.Node != "" {
		who += ", listed as " + s.Node
	}
	about := cli.Printable(fmt.Sprintf("# %s: %s, %s, until %s%s", who, cli.OrDash(c.Subject), issuer, c.NotAfter.Format(time.DateOnly), c.validity(time.Now())))
	if s.ssh != nil {
		about = cli.Printable(fmt.Sprintf("# The %s key (ssh-keygen -l) of %s", c.Key, who))
	}
	if r := []rune(about); len(r) > cli.DefaultColumns {
		about = string(r[:cli.DefaultColumns-1]) + "…"
	}
	return fmt.Sprintf("%s\n%s %s\n", about, s.endpoint.Address, c.Fingerprint)
}

// showCertificates prints the certificates. It warns of a shared one, because a key stolen from one
// machine can impersonate the others.
func showCertificates(out io.Writer, shown []shownCertificate) {
	first := map[string]string{}
	for _, s := range shown {
		fmt.Fprint(out, s.lines())
		key := s.Certificates[0].Fingerprint
		if other := first[key]; other != "" {
			fmt.Fprintf(out, "# Same %s as %s. Give each machine its own.\n", s.what(), other)
			continue
		}
		first[key] = s.endpoint.Address
	}
}

// accepted maps accepted fingerprints to their addresses. An empty address matches any.
type accepted map[string][]string

var fingerprintIn = regexp.MustCompile(`(?i)(?:[0-9a-f]{2}:){31}[0-9a-f]{2}|\b[0-9a-f]{64}\b`)

// caption matches the text that consoles, openssl and ssh-keygen print before a fingerprint.
var caption = regexp.MustCompile(`(?i)(^|[\s(])(fingerprint|sha-?(256)?)([\s:=()]|$)|^\d+\s+$`)

// readAccepted reads one fingerprint per line, as consoles and openssl print it. An address before
// the fingerprint restricts it to that address.
func readAccepted(path string, in io.Reader) (accepted, error) {
	body, err := cli.ReadText(path, in, config.MaxSize)
	if err != nil {
		return nil, err
	}
	all := accepted{}
	var printed struct{ ToAccept []certificateToAccept }
	if json.Unmarshal(body, &printed) == nil || yaml.Unmarshal(body, &printed) == nil && len(printed.ToAccept) > 0 { // the output of -o json or -o yaml
		for _, c := range printed.ToAccept {
			all[c.Fingerprint] = append(all[c.Fingerprint], config.CanonicalAddress(c.Address))
		}
		return all, nil
	}
	if entries := printedEntries(body); len(entries) > 0 {
		for _, e := range entries {
			all[normalised(e.Fingerprint)] = append(all[normalised(e.Fingerprint)], config.CanonicalAddress(e.Address))
		}
		return all, nil
	}
	lines := bufio.NewScanner(bytes.NewReader(body))
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		found := cmp.Or(fingerprintIn.FindString(line), HostKeyIn.FindString(line))
		if found == "" {
			return nil, fmt.Errorf("%s, line %d: expected a SHA-256 fingerprint (64 hexadecimal digits)", path, n)
		}
		before, _, _ := strings.Cut(line, found)
		address := ""
		if words := strings.Fields(before); len(words) > 0 && !caption.MatchString(before) {
			address = config.CanonicalAddress(words[0])
		}
		key := normalised(found)
		all[key] = append(all[key], address)
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s accepts nothing; keep the lines with fingerprints, and leave the # on comment lines", path)
	}
	return all, nil
}

// These patterns match the output of printEntries.
var (
	machineSection = regexp.MustCompile(`(?m)^machine:\s*$`)
	providerPin    = regexp.MustCompile(`(?m)^tls: \{fingerprint: "(\w+)"\} # (\S+)`)
)

// printedEntries returns the entries with a fingerprint in any output format of pin, or nil if body is something else.
func printedEntries(body []byte) (entries []config.NodeMachine) {
	add := func(e *config.NodeMachine) {
		if e != nil && e.Address != "" && e.Fingerprint != "" {
			entries = append(entries, *e)
		}
	}
	for _, found := range providerPin.FindAllStringSubmatch(string(body), -1) {
		add(&config.NodeMachine{Fingerprint: found[1], Address: found[2]})
	}
	body = providerPin.ReplaceAll(body, nil)
	var pins []struct{ Entry *config.NodeMachine }
	if yaml.Unmarshal(body, &pins) == nil {
		for _, p := range pins {
			add(p.Entry)
		}
		return entries
	}
	for _, text := range machineSection.Split(string(body), -1) { // The key repeats for each group.
		var section struct {
			Nodes map[string]*config.NodeMachine
		}
		if yaml.Unmarshal([]byte(text), &section) != nil {
			return nil
		}
		for _, e := range section.Nodes {
			add(e)
		}
	}
	return entries
}

// normalised returns a fingerprint in the spelling of certificate.Fingerprint.
func normalised(fingerprint string) string {
	if HostKeyIn.MatchString(fingerprint) {
		return fingerprint
	}
	return strings.ToLower(strings.ReplaceAll(fingerprint, ":", ""))
}

func (a accepted) add(more accepted) {
	for fingerprint, addresses := range more {
		a[fingerprint] = append(a[fingerprint], addresses...)
	}
}

func (a accepted) has(address, fingerprint string) bool {
	for _, of := range a[fingerprint] {
		if of == "" || of == config.CanonicalAddress(address) {
			return true
		}
	}
	return false
}

const NotAccepted = "its certificate was not accepted"

// accept permits passwords only for the endpoints whose certificates are accepted.
func (a accepted) accept(shown []shownCertificate) {
	for _, s := range shown {
		switch {
		case s.Problem != "":
		case a.has(s.endpoint.Address, s.Certificates[0].Fingerprint):
			s.endpoint.Fingerprint = s.Certificates[0].Fingerprint
		default:
			s.endpoint.WhyUnread = NotAccepted
		}
	}
}

// compareBeforePassword is printed before any password is sent.
const compareBeforePassword = `nodefence cannot verify that these addresses belong to your machines. Compare each fingerprint
with the one on the machine's own console.`

var errNotAccepted = errors.New("you did not answer yes, so no password was sent. To accept only some certificates, save their lines to a file and pass it with --accept")

// askToAccept prints the certificates and prompts once for all of them. ipmiOnly is the number of
// other machines, which will be contacted over IPMI without a certificate.
func askToAccept(ctx context.Context, shown []shownCertificate, ipmiOnly int, in io.Reader, errs io.Writer) (accepted, error) {
	all := accepted{}
	for _, s := range shown {
		key := s.Certificates[0].Fingerprint
		all[key] = append(all[key], config.CanonicalAddress(s.endpoint.Address))
	}
	showCertificates(errs, shown)
	others := ""
	if ipmiOnly > 0 {
		others = count(ipmiOnly, ", and to 1 machine over IPMI, which has no certificates", ", and to %d machines over IPMI, which has no certificates")
	}
	fmt.Fprintf(errs, "\n%s\nSend the password to %s%s? [yes/no] ", compareBeforePassword, count(len(shown), "this machine", "these %d machines"), others)
	typed := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(in).ReadString('\n') // a closed terminal means no
		typed <- line
	}()
	select {
	case <-ctx.Done():
		return nil, errNoPasswordSent
	case line := <-typed:
		if !strings.EqualFold(strings.TrimSpace(line), "yes") {
			return nil, errNotAccepted
		}
	}
	return all, nil
}

func count(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return fmt.Sprintf(many, n)
}

package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/onboard"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestPin checks that the printed entry pins the BMC's certificate, and that pin performs only a TLS handshake.
func TestPin(t *testing.T) {
	const uuid = "4c4c4544-0039-5910-804a-b9c04f4c3632"
	m := lab.New(lab.Config{Name: "m", UUID: lab.MustUUID(uuid), Running: true})
	t.Cleanup(m.Close)
	bmc, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bmc.Close() })
	show := func(c redfishbmc.Certificate) {
		if err := bmc.SetCertificate(c); err != nil {
			t.Fatal(err)
		}
	}
	show(redfishbmc.CertSelfSigned)
	account := redfishbmc.DefaultAccounts()[2]
	before := `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- name: bmcs
  driver: redfish
  credentials: {file: ` + clitest.File(t, "credentials.yaml", "username: "+account.Name+"\npassword: "+account.Password+"\n") + `}
groups:
- name: all
  selector: {}
  provider: bmcs
  `
	text := before + "machine: {nodes: {node-1: {address: \"" + bmc.Addr() + "\", uuid: " + uuid + "}}}\n"
	kubeconfig := oneNode(t, uuid, v1alpha1.MachineProvider{})
	if _, _, err := run(t, "check", "--config", clitest.File(t, "c.yaml", text), "--kubeconfig", kubeconfig); clitest.ExitStatus(err) != cli.ExitFindings {
		t.Fatalf("self-signed certificate: got error %v, want findings", err)
	}
	asked := len(bmc.Requests())
	out, errs, err := run(t, "pin", "--config", clitest.File(t, "c.yaml", text), "--kubeconfig", kubeconfig)
	if err != nil || !strings.Contains(errs, "Compare each fingerprint with\nthe one on the BMC's own console") {
		t.Fatalf("got error %v, want the advice to compare fingerprints\n%s%s", err, out, errs)
	}
	if n := len(bmc.Requests()); n != asked {
		t.Errorf("the BMC got %d requests, want 0", n-asked)
	}
	for _, want := range []string{"# node-1 at " + bmc.Addr(), "subject  CN=other-bmc.invalid", "names    other-bmc.invalid", "key      ECDSA, P-256", "SHA-256  " + onboard.WithColons(bmc.Fingerprint())} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	text = before + strings.TrimSpace(strings.ReplaceAll(out, "\n", "\n  ")) + "\n"
	pinned := clitest.File(t, "c.yaml", text)
	if out, errs, err := run(t, "check", "--config", pinned, "--kubeconfig", kubeconfig); err != nil {
		t.Errorf("check with the printed entry: got error %v, want none\n%s%s%s", err, text, out, errs)
	}
	for _, k := range []struct {
		shows redfishbmc.Certificate
		want  string
	}{{redfishbmc.CertSelfSigned, "has this fingerprint"}, {redfishbmc.CertExpired, "has a DIFFERENT fingerprint"}} {
		show(k.shows)
		out, _, err := run(t, "pin", "--config", pinned, "--kubeconfig", kubeconfig)
		if err != nil || !strings.Contains(out, k.want) || strings.Contains(out, "EXPIRED") != (k.shows == redfishbmc.CertExpired) {
			t.Errorf("got %v, want %q in\n%s", err, k.want, out)
		}
	}
}

// TestPinAddresses checks that an address that presents no certificate does not affect the others, and that the timeout
// applies to all.
func TestPinAddresses(t *testing.T) {
	t.Parallel()
	good := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(good.Close)
	plain := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(plain.Close)
	hangs, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = hangs.Close() })
	out, _, err := run(t, "pin", "-o", "json", "--timeout", "10s",
		good.URL, plain.Listener.Addr().String(), hangs.Addr().String(), "https://root:"+clitest.Canary+"@127.0.0.1", plain.URL)
	if clitest.ExitStatus(err) != cli.ExitFindings || strings.Contains(out, clitest.Canary) {
		t.Errorf("got error %v, want findings and no password\n%s", err, out)
	}
	var got []onboard.Pin
	if err := json.Unmarshal([]byte(out), &got); err != nil || len(got) != 5 {
		t.Fatalf("got error %v, want JSON with 5 results\n%s", err, out)
	}
	if p := got[0]; p.Problem != "" || len(p.Certificates) != 1 || p.Entry.Fingerprint != p.Certificates[0].Fingerprint || len(p.Entry.Fingerprint) != 64 {
		t.Errorf("got %+v, want one certificate and an entry with its fingerprint", p)
	}
	for i, want := range []string{"plain HTTP", "in time", "credentials", "http URL"} {
		if p := got[i+1]; !strings.Contains(p.Problem, want) || p.Entry != nil {
			t.Errorf("got %+v, want %q", p, want)
		}
	}
	for _, args := range []string{"pin", "pin 127.0.0.1 --config x", "pin 127.0.0.1 --timeout 0s", "pin 127.0.0.1 -o xml"} {
		if _, _, err := run(t, strings.Fields(args)...); clitest.ExitStatus(err) != cli.ExitFailure {
			t.Errorf("%s: got error %v, want status 1", args, err)
		}
	}
}

// repin accepts all that pin prints for a configuration. It returns the new configuration and the output of both commands.
func (r *room) repin(text string) (written, printed, messages string) {
	r.t.Helper()
	file := clitest.File(r.t, "nodefence.yaml", text)
	args := []string{"pin", "--kubeconfig", r.kubeconfig, "--config", file}
	printed, _, _ = run(r.t, args...)
	_, messages, err := run(r.t, append(args, "--write", "--accept", clitest.File(r.t, "accepted.txt", printed))...)
	if err != nil {
		r.t.Fatalf("pin: %v\n%s%s", err, printed, messages)
	}
	body, err := os.ReadFile(file)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(body), printed, messages
}

// withCA replaces each provider's pin with the cluster's CA.
func (c pveCluster) withCA(text string) string {
	return regexp.MustCompile(`tls: \{fingerprint: [^}]*\}`).ReplaceAllLiteralString(text, fmt.Sprintf("tls: {ca: %q}", c.certificates.CAPEM))
}

// After one renewal, the operator pins the new certificates. Before the next, they switch to the CA.
func TestCAWorksAfterRepinningHosts(t *testing.T) {
	r := newRoom(t)
	c := r.pveCluster("node")
	expectPaths := func(when, text string, want int) {
		t.Helper()
		if got := strings.Count(r.checkOutput(text), "Proved On"); got != want {
			t.Errorf("%s: got %d working paths, want %d", when, got, want)
		}
	}
	text := r.initFromRows(c.rows)
	c.certificates.Renew(t, time.Now().AddDate(2, 0, 0))
	expectPaths("with the old pins", text, 0)
	text, printed, messages := r.repin(text)
	expectPaths("with the new pins", text, 9)
	if strings.Count(printed, "SHA-256") != 3 || strings.Count(printed, "fingerprint:") != 3 {
		t.Errorf("want one certificate and one pin per host, got\n%s", printed)
	}
	if strings.Count(messages, "node-0") != 1 || !strings.Contains(messages, "3 machines") {
		t.Errorf("want each node named and counted once, got\n%s", messages)
	}
	c.certificates.Renew(t, time.Now().AddDate(3, 0, 0))
	expectPaths("with the CA", c.withCA(text), 9)
}

// A BMC keeps its own pin, even while it is its provider's only one.
func TestRepinningABMCKeepsItsOwnPin(t *testing.T) {
	r := newRoom(t)
	c := r.pveCluster("node")
	b := r.redfish(r.node("one"))
	text := r.initFromRows(c.rows + "one," + b.Addr() + ",Redfish\n")
	c.certificates.Renew(t, time.Now().AddDate(2, 0, 0))
	if err := b.SetCertificate(redfishbmc.CertSelfSigned); err != nil {
		t.Fatal(err)
	}
	text, _, _ = r.repin(text)
	if out := r.checkOutput(text); strings.Count(out, "Proved On") != 10 || strings.Count(text, "tls:") != 3 {
		t.Errorf("got %s, want 10 working paths, and a tls only for the 3 hosts\n%s", out, text)
	}
}

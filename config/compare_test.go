package config_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers/all"
)

const comparedConfig = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {secret: {name: bmc}}}
groups:
- name: all # a comment
  selector: {}
  provider: bmcs
  machine: {nodes: {node-1: 192.0.2.1, node-2: {address: 192.0.2.2}}}
`

func loadCompared(t *testing.T, text string) *config.Configuration {
	t.Helper()
	file := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.LoadOnWorkstation(file, all.Registry())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRewritingAFileMakesNoDifference(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(comparedConfig, "driver:", "tls: {caFile: '"+ca+"'}, driver:", 1)
	c := loadCompared(t, "config:"+strings.ReplaceAll("\n"+text, "\n", "\n  "))
	inlined, err := c.WithInlineCAs()
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := yaml.YAMLToJSON([]byte(text)) // Like Helm, it sorts the keys.
	if err != nil {
		t.Fatal(err)
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	for name, other := range map[string]string{
		"inlined": string(inlined), "sorted": string(asJSON), "compressed": base64.StdEncoding.EncodeToString(compressed.Bytes()),
		"CRLF": strings.ReplaceAll(text, "\n", "\r\n"), "a default": text + "  mode: Confirm\n",
	} {
		if got, err := c.DifferentSections([]byte(other)); err != nil || len(got) > 0 {
			t.Errorf("%s: got the sections %q and the error %v, want neither", name, got, err)
		}
	}
}

func TestEachChangeNamesItsSection(t *testing.T) {
	edited := func(old, replacement string) string { return strings.Replace(comparedConfig, old, replacement, 1) }
	const broken = comparedConfig + "  mode: Fence\n  powerOff: {whenBroken: true"
	after := loadCompared(t, broken+"}\n").Groups[0].Policy().PowerOffAfter.String()
	for _, k := range []struct{ ours, theirs, want string }{
		{comparedConfig, edited("name: bmc}", "name: other}"), "providers"},
		{comparedConfig, edited("192.0.2.1", "192.0.2.3"), "groups"},
		{comparedConfig, edited("address: 192.0.2.2", "address: 192.0.2.2, serial: A1B2C3D"), "groups"},
		{comparedConfig, edited("selector: {}", "selector: {matchLabels: {a: b}}"), "groups"},
		{comparedConfig, comparedConfig + "  proof: {watch: 0s}\n", "groups"},
		{broken + "}\n", broken + ", after: " + after + "}\n", "groups"}, // On k3s, the default is longer.
		{comparedConfig, comparedConfig + "  mode: Observe\nrecords: {keep: 400}\n", "groups records"},
		{comparedConfig + "heartbeat: {credentials: {secret: {name: heartbeat}}}\n", comparedConfig, "heartbeat"},
	} {
		if got, err := loadCompared(t, k.ours).DifferentSections([]byte(k.theirs)); err != nil || strings.Join(got, " ") != k.want {
			t.Errorf("got the sections %q and the error %v, want %s for:\n%s", got, err, k.want, k.theirs)
		}
	}
}

func TestImageOfTheValues(t *testing.T) {
	const reference = "example.com:5000/nodefence:v1@sha256:abc"
	values := "config:" + strings.ReplaceAll("\n"+comparedConfig, "\n", "\n  ") + "\n"
	for before, want := range map[string]bool{
		"": true,
		"image: {repository: 'example.com:5000/nodefence', tag: v1, digest: 'sha256:abc'}\n": true,
		"image: {tag: 'v1@sha256:abc'}\n":              true,
		"image: {tag: null}\n":                         true,
		"image: {tag: v0}\n---\nimage: {tag: v1}\n":    true,
		"image: {tag: v}\n":                            false,
		"image: {tag: '5000'}\n":                       false,
		"image: {repository: example.com/nodefence}\n": false,
		"image: {tag: v1, digest: 'sha256:def'}\n":     false,
	} {
		if got := loadCompared(t, before+values).Image().Matches(reference); got != want {
			t.Errorf("%q: got a match: %t, want %t", before, got, want)
		}
	}
}

// Helm reads its values as YAML 1.1, in which an unquoted yes is a Boolean.
// No host has the agent, so its metadata cannot reject any of the values.
func TestHelmsBooleansMakeNoDifference(t *testing.T) {
	withParameter := func(value string) string {
		return strings.Replace(comparedConfig, "driver: redfish", "driver: fenceagent, options: {agent: fence_not_installed, parameters: {lanplus: "+value+"}}", 1)
	}
	differs := func(inFile string, installed []byte) bool {
		sections, err := loadCompared(t, "config:"+strings.ReplaceAll("\n"+withParameter(inFile), "\n", "\n  ")).DifferentSections(installed)
		if err != nil {
			t.Fatal(err)
		}
		return len(sections) > 0
	}
	byHelm := func(value string) []byte {
		rendered, err := yaml.YAMLToJSON([]byte(withParameter(value)))
		if err != nil {
			t.Fatal(err)
		}
		return rendered
	}
	for _, value := range []string{"yes", "no", "on", "off", "Yes", "NO", "y", "N", "'yes'", "true", "3"} {
		if differs(value, byHelm(value)) || differs(value, []byte(withParameter(value))) {
			t.Errorf("%s differs from itself", value)
		}
	}
	for inFile, installed := range map[string]string{"yes": "no", "off": "true", "'on'": "on", "no": "'off'"} {
		if !differs(inFile, byHelm(installed)) {
			t.Errorf("%s in the file and %s in Helm's values: got no difference", inFile, installed)
		}
	}
	if !differs("NO", []byte(withParameter("off"))) {
		t.Error("NO and off in plain files: got no difference, although the driver gets different texts")
	}
}

func TestOptionThatHelmWouldReadAsABooleanStaysText(t *testing.T) {
	c := loadCompared(t, `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: cloud, driver: openstack, credentials: {secret: {name: cloud}}, options: {authURL: "https://127.0.0.1:1/v3", region: NO}}
groups:
- {name: all, selector: {}, provider: cloud, machine: {template: "{{ .ProviderID }}"}}
`)
	defer c.Close()
	if got := string(c.Providers[0].Options); !strings.Contains(got, `"region":"NO"`) {
		t.Errorf("got the options %s, want the region as text", got)
	}
}

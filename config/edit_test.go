package config

import (
	"regexp"
	"strings"
	"testing"
)

// TestPinsKeepTheLayout edits each style of entry in each kind of file. «OLD|NEW» marks the expected changes.
func TestPinsKeepTheLayout(t *testing.T) {
	const marked = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {secret: {name: bmc}}}
- name: host
  driver: redfish«|
  tls: {fingerprint: "NEW"}»
  credentials: {secret: {name: bmc}}

groups:
- name: all # rack 1
  selector: {}
  provider: bmcs
  also: [{provider: host, machine: {template: 127.0.1.1, system: "{{ .Name }}"}}]
  machine:
    nodes:
      a: «127.0.0.1|{address: "127.0.0.1", fingerprint: "NEW"}»   # short
      b: {system: größe, address: '127.0.0.2'«|, fingerprint: "NEW"»}
      c: {fingerprint: «OLD|"NEW"», address: 127.0.0.3}

      d.example.com:
          address: "127.0.0.4" # block«|
          fingerprint: "NEW"»
      e: 127.0.0.5
`
	fingerprint := strings.Repeat("12", 32)
	version := func(which string) string {
		return strings.NewReplacer("OLD", strings.Repeat("ab", 32), "NEW", fingerprint).Replace(regexp.MustCompile(`«([^|]*)\|([^»]*)»`).ReplaceAllString(marked, which))
	}
	under := func(head string) func(string) string {
		return func(s string) string {
			return head + strings.ReplaceAll("\n"+s, "\n", "\n      ") + "\npodLabels: &labels {a: b}\nalertLabels: *labels\n"
		}
	}
	for name, wrap := range map[string]func(string) string{
		"plain":              func(s string) string { return s },
		"CRLF":               func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"values":             under("config:"),
		"string":             under("replicas: 2\nconfig: |"),
		"HelmRelease":        under("kind: HelmRelease\nspec:\n  values:\n    config:"),
		"trailing separator": func(s string) string { return s + "---\n" },
		"several documents": func(s string) string {
			return under("kind: GitRepository\n---\nspec:\n  values:\n    config:")(s) + "---\nkind: Secret\n---\n# end\n"
		},
		"values in a string": under("kind: HelmChart\nspec:\n  valuesContent: |-\n    ---\n    config:"),
		"nested strings, CRLF": func(s string) string {
			return strings.ReplaceAll(under("helm:\n  values: | # ours\n\n    config: |")(s), "\n", "\r\n")
		},
	} {
		c, err := LoadOnWorkstation(tempFile(t, wrap(version("$1"))), stubRegistry())
		noError(t, err)
		var pins []Pin
		for _, mp := range c.Groups[0].ManagementPaths() {
			for _, node := range []string{"a", "b", "c", "d.example.com"} {
				pins = append(pins, Pin{mp, node, fingerprint})
			}
		}
		got, err := c.WithPins(pins)
		if want := wrap(version("$2")); err != nil || string(got) != want {
			t.Errorf("%s: got error %v and\n%s\nwant\n%s", name, err, got, want)
		}
	}
}

// YAML takes a lone CR for a line break. If the editor did not, it would pin the certificate for the next node.
func TestPinsWithMixedLineEndings(t *testing.T) {
	old, accepted := `"`+strings.Repeat("ab", 32)+`"`, strings.Repeat("12", 32)
	text := `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: bmcs, driver: redfish, credentials: {secret: {name: bmc}}}]
groups:
- name: all
  selector: {}
  provider: bmcs
  machine:
    nodes:
      a: {address: 127.0.0.1, fingerprint: ` + old + `}
      b: {address: 127.0.0.2, fingerprint: ` + old + "}\n"
	for ending, written := range map[string]string{"\r": "\n", "\r\r": "\n\n", "\r\r\n": "\n\r\n", "\n\r": "\n\n", "\r\n": "\r\n"} {
		c := mustParse(t, "# site"+ending+text)
		got, err := c.WithPins([]Pin{{c.Groups[0].ManagementPaths()[0], "a", accepted}})
		if want := "# site" + written + strings.Replace(text, old, `"`+accepted+`"`, 1); err != nil || string(got) != want {
			t.Errorf("%q: got error %v and\n%q\nwant\n%q", ending, err, got, want)
		}
	}
}

func TestPinsNeedAnEntry(t *testing.T) {
	c := mustParse(t, good)
	_, err := c.WithPins([]Pin{{c.Groups[0].ManagementPaths()[0], "a", strings.Repeat("ab", 32)}})
	if want := "list the machines under machine.nodes"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestProviderPinIsReplacedOnlyForOneAddress(t *testing.T) {
	old, accepted := strings.Repeat("ab", 32), strings.Repeat("12", 32)
	for _, k := range []struct{ entry, otherGroup, want string }{
		{"127.0.0.1", "nodes: {b: {address: 127.0.0.1, system: b}}", accepted},
		{"127.0.0.1", `nodes: {b: {address: "https://127.0.0.1", system: b}}`, accepted},
		{"127.0.0.1", `template: 127.0.0.1, system: "{{ .Name }}"`, accepted},
		{"127.0.0.1, fingerprint: " + old, "nodes: {b: {address: 127.0.0.1, system: b}}", old},
		{"127.0.0.1", "nodes: {b: 127.0.0.2}", old},
		{"127.0.0.1", `template: "{{ .Name }}.invalid"`, old},
		{"127.0.0.1", "annotation: bmc, allowedHosts: [127.0.0.0/8]", old},
	} {
		c := mustParse(t, `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: host, driver: redfish, credentials: {secret: {name: bmc}}, tls: {fingerprint: `+old+`}}]
groups:
- {name: a, selector: {matchLabels: {rack: a}}, provider: host, machine: {nodes: {a: {system: a, address: `+k.entry+`}}}}
- {name: b, selector: {matchLabels: {rack: b}}, provider: host, machine: {`+k.otherGroup+"}}\n")
		text, err := c.WithPins([]Pin{{c.Groups[0].ManagementPaths()[0], "a", accepted}})
		noError(t, err)
		if mustParse(t, string(text)).Providers[0].TLS.Fingerprint != k.want || strings.Count(string(text), accepted) != 1 {
			t.Errorf("want one new pin, and %s on the provider, got\n%s", k.want, text)
		}
	}
}

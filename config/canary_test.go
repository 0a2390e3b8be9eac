package config

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// canary is a password that was put in the wrong place.
const canary = "CANARY-Pa55word"

// everything is a configuration with every field in it.
const everything = `
apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- name: bmcs
  driver: redfish
  credentials:
    secret: {namespace: nodefence, name: bmc}
    file: /etc/bmc.yaml
    directory: /etc/bmc
  tls: {caFile: /etc/ca.pem, fingerprint: "00", insecureSkipVerify: false}
  options: {port: 443, retries: 3, session: true}
groups:
- name: workers
  selector:
    matchLabels: {role: worker}
    matchExpressions:
    - {key: pool, operator: In, values: [a]}
  provider: bmcs
  mode: Fence
  machine:
    annotation: nodefence.io/bmc-address
    template: "{{ .Name }}"
    system: "{{ .Name }}"
    allowedHosts: [10.0.0.0/8]
    nodes:
      node-1: {address: 10.0.0.1, system: "1", fingerprint: "00", serial: A1, uuid: "0", reportedUUID: "0", instanceID: i-1}
  combine: Any
  also:
  - provider: bmcs
    machine: {annotation: nodefence.io/outlet}
    allowUnproved: true
    supply: true
    readOnly: false
  proof: {readings: 3, hold: 30s, holdAfterPowerOff: 10s, freshness: 10s, interval: 5s, timeout: 8s, suspectAfter: 15s}
  identity: {allowUnproved: true}
  alerts: {holdAfter: 15s, every: 5m}
  powerOff: {after: 60s, timeout: 15s, retryAfter: 30s, attempts: 3}
  untaint: {stableFor: 30s, maxWait: 5m}
budget: {maxConcurrent: 1, maxUnhealthy: 40%}
notifications:
- name: oncall
  kind: Webhook
  url: https://hooks.example.com/
  credentials:
    secret: {namespace: nodefence, name: hook}
  tls: {fingerprint: "00"}
  cluster: prod
  severity: Warning
  notices: [Held]
  reasons: [PoweredOn]
  groups: [workers]
  repeatEvery: 1h
  groupWait: 5s
  groupAbove: 3
  template: "{{ .Title }}"
`

// quoted lists the only fields whose text an error may repeat, which helps to find a typo. They hold names, keywords
// and numbers, so nobody would put a password there. No credentials, options or TLS fields are listed, except the path
// of the CA file.
var quoted = set(`
	apiVersion  kind
	providers[].name  providers[].driver  providers[].tls.caFile
	groups[].name  groups[].provider  groups[].mode  groups[].combine  groups[].also[].provider  groups[].also[].machine.annotation
	groups[].selector.matchLabels  groups[].selector.matchLabels.role  groups[].selector.matchLabels/key  groups[].selector.matchLabels/password
	groups[].selector.matchExpressions[].key  groups[].selector.matchExpressions[].operator  groups[].selector.matchExpressions[].values[]
	groups[].machine.annotation  groups[].machine.allowedHosts[]
	groups[].machine.nodes  groups[].machine.nodes/key  groups[].machine.nodes.node-1  groups[].machine.nodes.node-1.address  groups[].machine.nodes.node-1.uuid
	groups[].machine.nodes.node-1.reportedUUID
	groups[].proof.hold  groups[].proof.holdAfterPowerOff  groups[].proof.freshness  groups[].proof.interval  groups[].proof.timeout
	groups[].proof.suspectAfter  groups[].alerts.holdAfter  groups[].alerts.every
	groups[].powerOff.after  groups[].powerOff.timeout  groups[].powerOff.retryAfter  groups[].untaint.stableFor  groups[].untaint.maxWait
	budget.maxUnhealthy
	notifications[].name  notifications[].kind  notifications[].severity  notifications[].notices  notifications[].notices[]
	notifications[].reasons  notifications[].reasons[]  notifications[].groups  notifications[].groups[]
	notifications[].repeatEvery  notifications[].groupWait
`)

func set(words string) map[string]bool {
	out := map[string]bool{}
	for _, w := range strings.Fields(words) {
		out[w] = true
	}
	return out
}

// TestNoSecretInProblems puts a password at every position of the file, in every YAML form. No error may reveal a
// misplaced password (S13).
func TestNoSecretInProblems(t *testing.T) {
	forms := []string{"%s", "'%s'", "[%s]", "{%s}", "{password: %s}", "{%s: x}", "{%s: x, %s: y}", "*%s", "&%s", "&%s x", "!%s", "!%s x", "!!str %s", "@%s", "%%%s", "`%s",
		`"%s`, "'%s", "{%s", "[%s", "%s: %s", "- %s", "| %s", "> %s", "? %s", "%s #", "root:%s@10.0.0.1", "https://root:%s@10.0.0.1/", "10.0.0.1/%s", "/%s", "{{ %s }}", "'{{ .%s }}'", "'{{ \"%s\" }}'", "'{{ %s'", "'%s{{'"}
	shown := map[string]bool{}
	for path, text := range placeholderVariants(t) {
		for _, form := range forms {
			value := strings.ReplaceAll(strings.ReplaceAll(form, "%s", canary), "%%", "%")
			_, err := Parse([]byte(strings.ReplaceAll(text, placeholder, value)), stubRegistry())
			if err == nil {
				continue
			}
			checkProblems(t, text, err)
			if strings.Contains(err.Error(), canary) || strings.Contains(err.Error(), canary[7:]) {
				shown[path] = true
				if !quoted[path] {
					t.Errorf("%s: the error reveals %s:\n%v", path, value, err)
				}
			}
		}
	}
	for path := range quoted {
		if !shown[path] {
			t.Errorf("%s is listed as quoted, but no error quotes it", path)
		}
	}
}

const placeholder = "PLACEHOLDER"

// placeholderVariants returns variants of the file by path. Each has a placeholder in place of one value, or as the key or value of
// an extra field.
func placeholderVariants(t *testing.T) map[string]string {
	t.Helper()
	var root any
	if err := yaml.Unmarshal([]byte(everything), &root); err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	add := func(path string) {
		data, err := yaml.Marshal(root)
		if err != nil {
			t.Fatal(err)
		}
		out[path] = string(data)
	}
	var walk func(path string, v any, set func(any))
	walk = func(path string, v any, set func(any)) {
		switch v := v.(type) {
		case map[string]any:
			for _, k := range slices.Sorted(maps.Keys(v)) {
				walk(strings.TrimPrefix(path+"."+k, "."), v[k], func(x any) { v[k] = x })
			}
			v[placeholder] = "x"
			add(path + "/key")
			delete(v, placeholder)
			v["password"] = placeholder
			add(path + "/password")
			delete(v, "password")
		case []any:
			for i := range v {
				walk(path+"[]", v[i], func(x any) { v[i] = x })
			}
		}
		set(placeholder)
		add(path)
		set(v)
	}
	walk("", root, func(any) {})
	if len(out) < 80 {
		t.Fatalf("got %d positions, want at least 80", len(out))
	}
	delete(out, "")
	return out
}

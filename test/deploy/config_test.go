package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"
)

// minimal is a valid configuration. Text that is appended with an indentation of two continues its group.
const minimal = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {secret: {name: idrac}}}
groups:
- name: all
  selector: {}
  provider: bmcs
  machine: {nodes: {a: 127.0.0.1}}
`

const withPager = minimal + "notifications: [{name: oncall, kind: Shoutrrr, severity: Warning, credentials: {secret: {name: pager}}}]\n"

// compressedConfig begins like the output of gzip | base64. The chart does not read any further.
const compressedConfig = "H4sIAAAAAAAAAwMAAAAAAAAAAAA="

func asMapping(text string) string {
	return "config:" + strings.ReplaceAll("\n"+text, "\n", "\n  ") + "\n"
}
func asString(text string) string { return "config: " + strconv.Quote(text) + "\n" }

func rendered(t *testing.T, values string) objects {
	t.Helper()
	all, _, err := renderChart(t, "fencing", values)
	if err != nil {
		t.Fatalf("got error %v, want none, for\n%.2000s", err, values)
	}
	return all
}

// granted returns the optional permissions and the readable Secrets.
func granted(t *testing.T, all objects) (names []string) {
	t.Helper()
	for _, id := range all.names() {
		switch o := decode(t, all[id]).(type) {
		case *rbacv1.ClusterRoleBinding:
			if feature := o.Annotations["nodefence.io/needed-for"]; feature != "" {
				names = append(names, feature)
			}
		case *rbacv1.Role:
			for _, r := range o.Rules {
				if slices.Contains(r.Resources, "secrets") {
					names = append(names, o.Namespace+":"+strings.Join(r.ResourceNames, ","))
				}
			}
		}
	}
	return names
}

func TestPermissionsAreDerivedFromTheConfiguration(t *testing.T) {
	full := strings.Replace(minimal, "groups:", "- {name: own, driver: redfish, credentials: {secret: {namespace: metal}}, tls: {caSecret: {name: ca}}}\ngroups:", 1) + `
  also: [{provider: own, machine: {nodes: {a: {address: 127.0.0.2, secretName: bmc-a}}}}]
  taint: {fast: true, finalizer: true}
  proof: {storageFence: [ceph]}
  untaint: {deleteNodeAfter: 1h}
  illness: {drain: true, signs: [{condition: KernelDeadlock, status: "True", for: 1m}]}
impact: {every: 1h}
notifications: [{name: chat, kind: Shoutrrr, credentials: {secret: {namespace: fencing, name: chat}}}]
heartbeat: {credentials: {secret: {name: switch}}}
`
	const all = "illness.drain taint.fast taint.finalizer impact.every untaint.deleteNodeAfter proof.storageFence fencing:ca,chat,idrac,switch metal:bmc-a"
	for name, c := range map[string]struct{ text, values, want string }{
		"everything":          {full, "", all},
		"explicit":            {full, "fast: false\nfinalizer: false\ndrain: false\nstorage: false\nimpact: false\nsecrets: [mine]", "untaint.deleteNodeAfter fencing:mine"},
		"a pager":             {withPager, "", "fencing:idrac,pager"},
		"zero durations":      {minimal + "  untaint: {deleteNodeAfter: 0h0m}\nimpact: {every: 0d}", "", "fencing:idrac"},
		"durations with days": {minimal + "  untaint: {deleteNodeAfter: 1d}\nimpact: {every: 0.5d}\nrecords: {keepFor: 26w}", "", "impact.every untaint.deleteNodeAfter fencing:idrac"},
		"a numeric name":      {strings.Replace(minimal, "idrac", `"1001"`, 1), "", "fencing:1001"},
		"no Secret":           {strings.Replace(minimal, "secret: {name: idrac}", "file: /a", 1), "", ""},
	} {
		for form, values := range map[string]string{"mapping": asMapping(c.text), "string": asString(c.text), "string from Windows": asString("\ufeff" + strings.ReplaceAll(c.text, "\n", "\r\n"))} {
			if got := strings.Join(granted(t, rendered(t, values+c.values)), " "); got != c.want {
				t.Errorf("%s, as a %s: got %q, want %q", name, form, got, c.want)
			}
		}
	}
	if got := strings.Join(granted(t, rendered(t, asString(compressedConfig))), " "); got != "fencing:bmc" {
		t.Errorf("compressed: got %q, want only the Secret bmc", got)
	}
}

// --set-file passes the bytes of a file, which a values file could not hold.
func TestEncodingOfAConfigurationFile(t *testing.T) {
	for text, want := range map[string]string{"# f\xfcr die Server\n" + withPager: "- pager", "\xff\xfea\x00:\x00": "save it as UTF-8"} {
		chart, _ := loadChart(t, "")
		files, err := renderFiles(t, chart, "fencing", map[string]any{"config": text})
		if !strings.Contains(fmt.Sprint(files, err), want) {
			t.Errorf("%q: got error %v, want %q in the result", text, err, want)
		}
	}
}

func TestNotesWarnOfWithheldPermissions(t *testing.T) {
	fast := asString(minimal + "  taint: {fast: true}\n")
	for values, want := range map[string]string{
		asString(withPager):                      "",
		asString(withPager) + "secrets: [idrac]": "needs the Secret fencing/pager",
		fast:                                     "",
		fast + "fast: false":                     "needs the permissions of the value fast",
		asString(compressedConfig) + "retire: true": "cannot derive its permissions",
	} {
		_, notes, err := renderChart(t, "fencing", values+"\nimage: {repository: example.com/mine}")
		if err != nil || !strings.Contains(notes, want) || want == "" && strings.Contains(notes, "WARNING") || !strings.Contains(notes, "nodefence check FILE --cluster") {
			t.Errorf("%s: got error %v, want the command that verifies the installation and the warning %q in:\n%s", values, err, want, notes)
		}
	}
}

func TestNamespaceStaysAString(t *testing.T) {
	for _, namespace := range []string{"2024", "no", "1e3"} {
		all, _, err := renderChart(t, namespace, "{configCheck: true, alerts: true, fast: true, medik8s: true, detectors: true}")
		if err != nil {
			t.Fatalf("%s: %v", namespace, err)
		}
		if got := find[appsv1.Deployment](t, all).Namespace; got != namespace { // find decodes every object strictly.
			t.Errorf("got the namespace %q, want %q", got, namespace)
		}
	}
}

func TestInvalidConfigurationFailsTheRelease(t *testing.T) {
	edited := func(old, replacement string) string { return strings.Replace(minimal, old, replacement, 1) }
	for text, want := range map[string]string{
		minimal + "  mode: fence":                                          "mode",
		edited("  machine: {nodes: {a: 127.0.0.1}}\n", ""):                 "needs machine",
		edited("a: 127.0.0.1", "a: 127.0.0.1, b: {address: 127.0.0.1}"):    "the same address",
		minimal + "notifications: [{name: a, kind: Webhook}]":              "has no url",
		minimal + "  mdoe: Fence":                                          "mdoe",
		minimal + "  proof: {hold: 30}":                                    "hold",
		minimal + "  proof: {hold: 500ms}":                                 "hold must be 1s to 1h",
		minimal + "  proof: {hold: 1d}":                                    "hold must be 1s to 1h",
		minimal + "  proof: {hold: -5s}":                                   "hold must be 1s to 1h",
		edited("idrac", "no"):                                              "name",
		minimal + "  proof: {readings: 1}":                                 "readings",
		minimal + "  proof: {interval: 10s}":                               "less than freshness",
		minimal + "  taint: fast":                                          "taint",
		minimal + "impact: {every: 1m}":                                    "at least 15m",
		edited("  selector: {}\n", ""):                                     "selector",
		edited("redfish", "redfsh"):                                        "driver",
		edited("provider: bmcs", "provider: bmc"):                          "not defined",
		edited("{nodes:", "{template: x, nodes:"):                          "only one of",
		edited("127.0.0.1", "{address: a, fingerprint: abc}"):              "fingerprint",
		edited("driver:", "tls: {caFile: /etc/nodefence/ca.pem}, driver:"): "add ca.pem to files",
		minimal + "- {name: all, selector: {}, provider: bmcs}":            "appears twice",
	} {
		for _, values := range []string{asMapping(text), asString(text)} {
			if _, _, err := renderChart(t, "fencing", values); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got error %v, want %q, for\n%s", err, want, values)
			}
		}
	}
	for _, text := range []string{"not yaml: [", "nodefence.yaml"} {
		if _, _, err := renderChart(t, "fencing", asString(text)); err == nil || !strings.Contains(err.Error(), "not a YAML mapping") {
			t.Errorf("%q: got error %v, want one about YAML", text, err)
		}
	}
}

// The controller rejects such a file and keeps its configuration, so the chart must not withdraw the first section's Secrets.
func TestRepeatedSectionFailsTheRelease(t *testing.T) {
	const chat = "[{name: chat, kind: Shoutrrr, credentials: {secret: {name: chat}}}]"
	repeated := withPager + "notifications: " + chat + "\n"
	asJSON, err := yaml.YAMLToJSON([]byte(withPager))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ text, section string }{
		"appended":            {repeated, "notifications"},
		"from Windows":        {"\ufeffnotifications: " + chat + "\r\n" + strings.ReplaceAll(withPager, "\n", "\r\n"), "notifications"},
		"quoted":              {withPager + `"notifications" : ` + chat, "notifications"},
		"indented":            {strings.ReplaceAll("\n"+repeated, "\n", "\n  "), "notifications"},
		"empty":               {withPager + "notifications:", "notifications"},
		"JSON":                {`{"notifications":[],` + string(asJSON[1:]), "notifications"},
		"a second document":   {withPager + "---\nnotifications: " + chat, "notifications"},
		"providers":           {minimal + "providers: [{name: other, driver: ipmi}]", "providers"},
		"a dead man's switch": {minimal + "heartbeat: {credentials: {secret: {name: a}}}\nheartbeat: {url: 'http://127.0.0.1'}", "heartbeat"},
		"a scalar":            {minimal + "kind: Configuration", "kind"},
	} {
		if _, _, err := renderChart(t, "fencing", asString(c.text)); err == nil || !strings.Contains(err.Error(), "config."+c.section+" appears twice") {
			t.Errorf("%s: got error %v, want one that names %s", name, err, c.section)
		}
	}
}

func TestSectionNamesMayRecurBelowTheTopLevel(t *testing.T) {
	for _, text := range []string{
		withPager + "# notifications: []\n",
		minimal + "notifications: [{name: a, url: 'http://127.0.0.1',\nkind: Webhook,\ngroups: [all]}]\n",
		strings.Replace(minimal, "{a: 127.0.0.1}", "{records: 127.0.0.1, my-records: 127.0.0.2}", 1) + "records: {keepFor: 26w}\n---\n",
	} {
		rendered(t, asString(text))
	}
}

// TestValidConfigurationsInstall checks that the chart accepts the samples, and the configurations of earlier versions.
func TestValidConfigurationsInstall(t *testing.T) {
	const mounted = "volumeMounts: [{name: ca, mountPath: /etc/nodefence/bmc-ca.pem}]\n"
	installed := func(values string) string {
		return find[corev1.ConfigMap](t, rendered(t, values+mounted)).Data["config.yaml"]
	}
	for _, text := range []string{"\ufeff" + minimal, strings.ReplaceAll(minimal, "\n", "\r\n"), "---\n" + minimal + "\n\n", strings.ReplaceAll(minimal, "bmcs", "no")} {
		if got := installed(asString(text)); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
	for _, pattern := range []string{config + "/samples/*.yaml", "../promises/testdata/configs/every-*.yaml"} {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("%s: got no files (%v), want some", pattern, err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			want, errWant := yaml.YAMLToJSON(text)
			got, errGot := yaml.YAMLToJSON([]byte(installed("config: " + string(want) + "\n")))
			if d := cmp.Diff(string(want), string(got)); d != "" || errWant != nil || errGot != nil {
				t.Errorf("%s (-want +got): %v %v\n%s", name, errWant, errGot, d)
			}
		}
	}
}

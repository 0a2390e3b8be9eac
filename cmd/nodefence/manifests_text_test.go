package main

import (
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

const oneServerConfig = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {secret: {name: bmc}}}
groups:
- name: servers
  selector: {}
  provider: bmcs
  machine:
    nodes:
      node-1: {address: 192.0.2.1}
`

func TestManifestsAcceptALatin1Comment(t *testing.T) {
	out, _, err := run(t, "manifests", "--image", "example.com/nodefence", "--config", clitest.File(t, "nodefence.yaml", "# f\xfcr die Server\n"+oneServerConfig))
	if err != nil || !strings.Contains(out, "node-1: {address: 192.0.2.1}") {
		t.Errorf("got error %v, want manifests with the configuration as text", err)
	}
}

func TestManifestsNameTheCauseOfAMistypedAccount(t *testing.T) {
	for account, want := range map[string]string{
		"username: nodefence\npassword: \u2018S3cret!x\u2019\n": "curly quote",
		"username: m\xfcller\npassword: 'abc'\n":                "UTF-8",
	} {
		out, _, err := run(t, "manifests", "--secrets-only", "--config", clitest.File(t, "nodefence.yaml", oneServerConfig),
			"--account", "bmc="+clitest.File(t, "bmc.yaml", account))
		if err == nil || !strings.Contains(err.Error(), want) || out != "" {
			t.Errorf("%q: got error %v and the output %q, want only an error with %q", account, err, out, want)
		}
	}
}

// TestNamesStayStringsInManifests decodes each object like the API server, which converts no number or boolean to a string.
func TestNamesStayStringsInManifests(t *testing.T) {
	for _, name := range []string{"2024", "1e3", "0x1f", "no", "y", "true", "null", "2024-01-01"} {
		withSecret := strings.Replace(oneServerConfig, "192.0.2.1}", `192.0.2.1, secretName: "`+name+`"}`, 1)
		for _, source := range []string{"--all", "--config=" + clitest.File(t, "nodefence.yaml", withSecret)} {
			out, _, err := run(t, "manifests", source, "--image", "example.com/nodefence", "--namespace", name)
			if err != nil {
				t.Fatalf("%s %s: %v", name, source, err)
			}
			var deployed, readable bool
			for document := range strings.SplitSeq(out, "\n---\n") {
				var object struct {
					metav1.PartialObjectMetadata `json:",inline"`
					Rules                        []rbacv1.PolicyRule `json:"rules"`
					Subjects                     []rbacv1.Subject    `json:"subjects"`
				}
				data, err := yaml.YAMLToJSON([]byte(document))
				if err == nil {
					err = json.Unmarshal(data, &object)
				}
				if err != nil {
					t.Fatalf("%s %s: %v in\n%.500s", name, source, err, document)
				}
				deployed = deployed || object.Kind == "Deployment" && object.Namespace == name
				for _, rule := range object.Rules {
					readable = readable || slices.Contains(rule.ResourceNames, name)
				}
			}
			if !deployed || readable != (source != "--all") {
				t.Errorf("%s %s: got a Deployment in that namespace: %t, and a rule for that Secret: %t", name, source, deployed, readable)
			}
		}
	}
}

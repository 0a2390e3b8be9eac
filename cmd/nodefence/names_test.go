package main

import (
	"strings"
	"testing"
)

// TestNamesAtTheStart: what Kubernetes would refuse at each try is refused before anything begins.
func TestNamesAtTheStart(t *testing.T) {
	for flag, name := range map[string]string{"--namespace": "My fences", "--node": "node_1"} {
		if _, _, err := run(t, "controller", "--config", "/nowhere", flag, name); err == nil || !strings.HasPrefix(err.Error(), flag+": ") || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
	if err := validNode(""); err != nil {
		t.Error(err)
	}
}

// TestDoubtfulTemplate: one that fails only for some notices is accepted, as it always was, and people are warned.
func TestDoubtfulTemplate(t *testing.T) {
	for template, warned := range map[string]bool{"{{.Title}}": false, "{{.Title}}{{if .Again}}{{.Tittle}}{{end}}": true, "{{.Title}}{{if .Cluster}}{{.Clustr}}{{end}}": true} {
		cfg := file(t, "nodefence.yaml", `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {file: /etc/bmc.yaml}}
groups:
- {name: all, selector: {}, provider: bmcs, machine: {annotation: example.com/bmc}}
notifications:
- {name: oncall, kind: Webhook, url: "http://127.0.0.1:1", cluster: prod, template: "`+template+`"}
`)
		_, errs, err := run(t, "check", "--file-only", "--config", cfg)
		if err != nil || strings.Contains(errs, "warning: the template of channel oncall fails for a notification of kind Held") != warned {
			t.Errorf("%s: %v %s", template, err, errs)
		}
	}
}

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

func TestCheckNamesThePathsWithTheLongWindow(t *testing.T) {
	const (
		template = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: a, driver: %s, credentials: {secret: {namespace: a, name: b}}}
groups:
- {name: g, selector: {}, provider: a, mode: Observe, identity: {allowUnproved: true}, machine: {nodes: {n1: 127.0.0.1}}, proof: {%s}}
`
		watch       = "set proof.watch: 5s"
		otherDriver = "use the driver redfish or ipmi"
	)
	for _, c := range []struct{ driver, proof, advice string }{
		{"redfish", "", ""},
		{"ipmi", "hold: 10s", ""},
		{"vsphere", "", ""},
		{"redfish", "watch: 0s", watch},
		{"ipmi", "watch: 1m, hold: 10s", watch},
		{"redfish, options: {basicAuth: true}", "", otherDriver},
		{"bmc, options: {drivers: [gofish]}", "", otherDriver},
		{"fenceagent, options: {agent: fence_ipmilan}", "", otherDriver},
		{"fenceagent, options: {agent: fence_ipmilan}", "hold: 2m", ""},
	} {
		_, errs, err := run(t, "check", clitest.File(t, "nodefence.yaml", fmt.Sprintf(template, c.driver, c.proof)), "--file-only", "--strict")
		text := strings.Join(strings.Fields(errs), " ")
		named := strings.Contains(text, "group g: provider a would not notice a restart")
		if err != nil || named != (c.advice != "") || !strings.Contains(text, c.advice) {
			t.Errorf("%+v: got the error %v and this text, want no error, and a note only with that advice\n%s", c, err, errs)
		}
	}
}

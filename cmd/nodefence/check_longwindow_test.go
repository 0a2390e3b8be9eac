package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// proofConfig takes a driver and the keys of proof.
const proofConfig = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: a, driver: %s, credentials: {secret: {namespace: a, name: b}}}
groups:
- {name: g, selector: {}, provider: a, mode: Observe, identity: {allowUnproved: true}, machine: {nodes: {n1: 127.0.0.1}}, proof: {%s}}
`

func TestCheckNamesThePathsWithTheLongWindow(t *testing.T) {
	const (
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
		{"webhook, options: {url: 'https://power.test'}", "", "To shorten that, make the endpoint query the machine for each request"},
	} {
		_, errs, err := run(t, "check", clitest.File(t, "nodefence.yaml", fmt.Sprintf(proofConfig, c.driver, c.proof)), "--file-only", "--strict")
		text := strings.Join(strings.Fields(errs), " ")
		named := strings.Contains(text, "group g: provider a would not notice a restart")
		if err != nil || named != (c.advice != "") || !strings.Contains(text, c.advice) {
			t.Errorf("%+v: got the error %v and this text, want no error, and a note only with that advice\n%s", c, err, errs)
		}
	}
}

// The init of an earlier version wrote hold: 30s for every BMC.
func TestCheckNotesAShortWindowOnABMC(t *testing.T) {
	for _, c := range []struct {
		driver, proof string
		noted         bool
	}{
		{"redfish", "hold: 1s", true},
		{"redfish", "hold: 30s", true},
		{"redfish", "hold: 30s, watch: 0s", true}, // An uptime can still permit the short window.
		{"ipmi", "hold: 44s", true},
		{"redfish", "hold: 45s", false},
		{"redfish", "", false},
		{"vsphere", "hold: 30s", false},
	} {
		_, errs, err := run(t, "check", clitest.File(t, "nodefence.yaml", fmt.Sprintf(proofConfig, c.driver, c.proof)), "--file-only", "--strict")
		if noted := strings.Contains(errs, "note: group g: proof.hold is"); err != nil || noted != c.noted {
			t.Errorf("%+v: got the error %v and this text, want no error\n%s", c, err, errs)
		}
	}
}

package daemon

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/controller/leader/election"
	"github.com/nodefence/nodefence/providers/all"
)

// TestSamplesFitTheDefaultLease checks that the controller keeps the timeouts of every sample with its default flags.
func TestSamplesFitTheDefaultLease(t *testing.T) {
	files, err := filepath.Glob("../../../../config/samples/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %d samples and error %v, want at least one sample", len(files), err)
	}
	for _, file := range files {
		c, err := config.Load(file, all.Registry())
		if err != nil {
			t.Fatal(err)
		}
		e := election.DefaultSettings()
		if err := validateActionTimeouts(c, e); err != nil {
			t.Errorf("%s: got error %v, want none", file, err)
		}
		c.Close()
	}
}

// TestDraftsFitTheDefaultLease does the same for what init writes for each kind of provider ID.
func TestDraftsFitTheDefaultLease(t *testing.T) {
	const uuid = "4c4c4544-0039-5910-804a-b9c04f4c3632"
	for _, id := range []string{
		"aws:///eu-west-1a/i-0123456789abcdef0", "azure:///subscriptions/0/resourceGroups/g/providers/Microsoft.Compute/virtualMachines/vm",
		"gce://project/zone/name", "hcloud://42", "openstack:///" + uuid, "vsphere://" + uuid, "proxmox://region/100", "kubevirt://vm",
		"metal3://namespace/host/machine", "tinkerbell://namespace/hardware", "nutanix://" + uuid,
	} {
		nodes := []setup.Node{{NodeView: config.NodeView{Name: "node-1", SystemUUID: uuid, ProviderID: id}}}
		text := setup.NewPlan(nodes, nil, nil).Draft(setup.Names{Namespace: "nodefence", File: "nodefence.yaml"})
		c, err := config.Parse([]byte(text), all.Registry())
		if err != nil || len(c.Groups) == 0 {
			t.Fatalf("%s: got error %v, want a valid draft with a group\n%s", id, err, text)
		}
		if err := validateActionTimeouts(c, election.DefaultSettings()); err != nil {
			t.Errorf("%s: got error %v, want none", id, err)
		}
		c.Close()
	}
}

// TestLongerTimeoutNeedsALongerLease checks the rule in docs/configuration.md.
func TestLongerTimeoutNeedsALongerLease(t *testing.T) {
	c, err := config.Parse([]byte(`
apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: tinkerbell, driver: tinkerbell}]
groups: [{name: workers, selector: {}, provider: tinkerbell, machine: {template: "{{ .ProviderID }}"}, powerOff: {timeout: 45s}}]
`), all.Registry())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	e := election.DefaultSettings()
	if err := validateActionTimeouts(c, e); err == nil || !strings.Contains(err.Error(), "limit an action to 22s") {
		t.Errorf("with the default lease: got error %v, want a limit of 22s", err)
	}
	e.LeaseDuration = (45 + 8) * time.Second
	if err := validateActionTimeouts(c, e); err != nil {
		t.Error(err)
	}
}

package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestInitObjects checks that init finds BMCs in BareMetalHosts and Node annotations, and uses the serial number if a
// BMC reports no UUID.
func TestInitObjects(t *testing.T) {
	r := newRoom(t)
	metal := r.redfish(r.node("metal"))
	annotated := r.redfish(r.node("annotated"))
	metal.Set(redfishbmc.UUIDMissing)
	r.nodes[0].Spec.ProviderID = "baremetalhost:///openshift-machine-api/host-7/uid"
	r.nodes[1].Annotations = map[string]string{"example.com/bmc-address": annotated.Addr()}
	r.api.Set("/apis/metal3.io/v1alpha1/baremetalhosts", clitest.List("metal3.io/v1alpha1", "BareMetalHost", map[string]any{
		"apiVersion": "metal3.io/v1alpha1", "kind": "BareMetalHost", "metadata": map[string]any{"namespace": "openshift-machine-api", "name": "host-7"},
		"spec":   map[string]any{"bmc": map[string]any{"address": "redfish-virtualmedia://" + metal.Addr() + "/redfish/v1/Systems/1"}},
		"status": map[string]any{"hardware": map[string]any{"systemVendor": map[string]any{"serialNumber": "SN-metal"}}},
	}))
	out, errs, err := r.init("--account", r.account("bmc"))
	if err != nil {
		t.Fatalf("got error %v, want none\n%s", err, errs)
	}
	want := "metal: redfish at " + metal.Addr() + "\nannotated: redfish at " + annotated.Addr() + "\n"
	if got := r.addresses(r.parsed(out)); got != want || !strings.Contains(out, `system: "/redfish/v1/Systems/1"`) || !strings.Contains(out, "serial: SN-metal") {
		t.Errorf("got %q, want %q with the system path and serial number in\n%s", got, want, out)
	}
	if !strings.Contains(errs, "Metal3 restarts") {
		t.Errorf("want a note that Metal3 undoes a power-off, got:\n%s", errs)
	}
}

// object serves a list with one object at path.
func (r *room) object(path, apiVersion, kind, name string, fields map[string]any) {
	fields["apiVersion"], fields["kind"], fields["metadata"] = apiVersion, kind, map[string]any{"namespace": "infra", "name": name}
	r.api.Set(path, clitest.List(apiVersion, kind, fields))
}

// TestInitOperators checks that init follows a Cluster API Machine to its Node, and Tinkerbell Hardware to its BMC. The
// Metal3 machine reports no UUID, so only its serial number and node name together identify it.
func TestInitOperators(t *testing.T) {
	for _, version := range []string{"v1beta1", "v1beta2"} {
		t.Run(version, func(t *testing.T) { initWithOperators(t, "cluster.x-k8s.io/"+version) })
	}
}

func initWithOperators(t *testing.T, clusterAPI string) {
	r := newRoom(t)
	metal := r.redfish(r.node("node-a"))
	metal.Set(redfishbmc.UUIDMissing)
	r.object("/apis/"+clusterAPI+"/machines", clusterAPI, "Machine", "md-0-x7", map[string]any{
		"spec":   map[string]any{"infrastructureRef": map[string]any{"kind": "Metal3Machine", "name": "md-0-x7-m3"}},
		"status": map[string]any{"nodeRef": map[string]any{"name": "node-a"}},
	})
	r.object("/apis/metal3.io/v1alpha1/baremetalhosts", "metal3.io/v1alpha1", "BareMetalHost", "rack-1-u7", map[string]any{
		"spec": map[string]any{
			"bmc": map[string]any{"address": "idrac-virtualmedia+https://" + metal.Addr() + "/redfish/v1/Systems/1"}, "consumerRef": map[string]any{"kind": "Metal3Machine", "namespace": "infra", "name": "md-0-x7-m3"},
		},
		"status": map[string]any{"hardware": map[string]any{"systemVendor": map[string]any{"serialNumber": "SN-node-a"}}},
	})
	tink := r.redfish(r.node("node-b"))
	r.object("/apis/tinkerbell.org/v1alpha1/hardware", "tinkerbell.org/v1alpha1", "Hardware", "hw-1", map[string]any{"spec": map[string]any{"bmcRef": map[string]any{"kind": "Machine", "name": "bmc-1"}}})
	r.object("/apis/bmc.tinkerbell.org/v1alpha1/machines", "bmc.tinkerbell.org/v1alpha1", "Machine", "bmc-1", map[string]any{"spec": map[string]any{"connection": map[string]any{"host": tink.Addr()}}})
	out, errs, err := r.init("--account", r.account("bmc"))
	if err != nil {
		t.Fatalf("got error %v, want none\n%s", err, errs)
	}
	if diff := cmp.Diff("node-a: redfish at "+metal.Addr()+"\nnode-b: redfish at "+tink.Addr()+"\n", r.addresses(r.parsed(out))); diff != "" {
		t.Errorf("addresses (-want +got):\n%s\n%s", diff, out)
	}
}

// TestInitForbidden checks that init skips a resource that it may not list, and reports that once.
func TestInitForbidden(t *testing.T) {
	r := newRoom(t)
	r.cloudNode("node-1", "aws:///eu-west-1a/i-0123456789abcdef0")
	r.api.Set("/apis/metal3.io/v1alpha1/baremetalhosts", clitest.Forbidden)
	_, errs, err := r.init()
	if err != nil || strings.Count(errs, "skipped") != 1 || !strings.Contains(errs, "baremetalhosts.metal3.io") {
		t.Errorf("got error %v, want one note that BareMetalHosts were skipped\n%s", err, errs)
	}
}

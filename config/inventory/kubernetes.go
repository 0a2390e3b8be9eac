package inventory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

// kubernetesObjects returns the documents that are Kubernetes objects, with lists unpacked. An OpenShift install-config.yaml
// has no kind, but counts as one.
func kubernetesObjects(documents []document.Node) (objects []document.Node) {
	for _, d := range documents {
		switch {
		case d.Kind == document.List:
			objects = append(objects, kubernetesObjects(d.Items)...)
		case d.Get("apiVersion").Text != "" && d.Get("items").Kind == document.List:
			objects = append(objects, d.Get("items").Items...)
		case kindOf(d) == installConfig, d.Get("apiVersion").Text != "" && kindOf(d) != "":
			objects = append(objects, d)
		}
	}
	return objects
}

const installConfig = "install-config.yaml"

func kindOf(object document.Node) string {
	kind := object.Get("kind").Text
	switch {
	case kind == "" && (object.Get("platform.baremetal.hosts").Kind == document.List || object.Get("baseDomain").Text != "" && object.Get("platform").Kind == document.Map):
		return installConfig
	case kind == "Machine" && !strings.HasPrefix(object.Get("apiVersion").Text, "bmc.tinkerbell.org/"):
		return "Cluster API Machine"
	}
	return kind
}

// describesBMCs reports whether readKubernetes knows the object's kind.
func describesBMCs(object document.Node) bool {
	return slices.Contains([]string{"BareMetalHost", "SiteConfig", "ClusterInstance", installConfig, "AgentConfig", "Hardware", "Machine",
		"FenceAgentsRemediationTemplate", "FenceAgentsRemediation"}, kindOf(object))
}

// customResources returns the objects that may be read like any other YAML. It omits the kinds of Kubernetes and Cluster API,
// and those that hold secrets.
func customResources(objects []document.Node) []document.Node {
	return slices.DeleteFunc(slices.Clone(objects), func(o document.Node) bool {
		group, _, _ := strings.Cut(o.Get("apiVersion").Text, "/")
		return strings.HasSuffix(group, "k8s.io") || slices.Contains([]string{"apps", "batch"}, group) ||
			strings.Contains(kindOf(o), "Secret") || slices.Contains([]string{"", "ConfigMap", "Node", "Pod", "Service", "Endpoints"}, kindOf(o))
	})
}

// readKubernetes reads the kinds that describe BMCs. It never looks into other objects, such as Secrets.
func (r *fileReader) readKubernetes(objects []document.Node) {
	r.hasSchema = true
	tinkerbell := newTinkerbellIndex(objects)
	var kinds []string
	others := 0
	for _, o := range objects {
		kind := kindOf(o)
		switch kind {
		case "BareMetalHost":
			e := r.metal3Host(o, "spec.bmc.address", "metadata.name")
			r.copyField(&e, roleSerial, o, "status.hardware.systemVendor.serialNumber")
			r.add(e)
		case "SiteConfig":
			for _, cluster := range o.Get("spec.clusters").Items {
				r.addMetal3Hosts(cluster.Get("nodes"), "bmcAddress", "hostName")
			}
		case "ClusterInstance":
			r.addMetal3Hosts(o.Get("spec.nodes"), "bmcAddress", "hostName")
		case installConfig:
			r.addMetal3Hosts(o.Get("platform.baremetal.hosts"), "bmc.address", "name")
			r.addMetal3Hosts(o.Get("controlPlane.fencing.credentials"), "address", "hostname")
		case "AgentConfig":
			r.addMetal3Hosts(o.Get("hosts"), "bmc.address", "hostname")
		case "Hardware", "Machine":
			r.readTinkerbell(o, tinkerbell)
			kind = "Tinkerbell " + kind
		case "FenceAgentsRemediationTemplate":
			r.readFenceAgents(o, o.Get("spec.template.spec"))
		case "FenceAgentsRemediation":
			r.readFenceAgents(o, o.Get("spec"))
		default:
			others++
			continue
		}
		if !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	r.format = "Kubernetes manifests: " + cmp.Or(strings.Join(kinds, ", "), "no kind that describes BMCs")
	if slices.Equal(kinds, []string{installConfig}) {
		r.format = "OpenShift " + installConfig
	}
	if others > 0 {
		r.note("objects of kinds that describe no BMC are ignored (%d)", others)
	}
}

// copyField sets a field from a key that the format defines.
func (r *fileReader) copyField(e *entry, is role, from document.Node, path string) {
	if value := from.Get(path).Text; value != "" {
		e.set(r.schemaKey(is, path), value)
	}
}

func (r *fileReader) addMetal3Hosts(hosts document.Node, addressPath, namePath string) {
	for _, h := range hosts.Items {
		r.add(r.metal3Host(h, addressPath, namePath))
	}
}

// metal3Host reads a host with a Metal3 BMC address. In Metal3, an address without a scheme means IPMI.
func (r *fileReader) metal3Host(host document.Node, addressPath, namePath string) entry {
	e := entry{place: r.place(int(host.Line))}
	r.copyField(&e, roleNode, host, namePath)
	r.copyField(&e, roleAddress, host, addressPath)
	if !strings.Contains(host.Get(addressPath).Text, "://") {
		e.set(r.schemaKey(roleProtocol, addressPath), "ipmi")
	}
	return e
}

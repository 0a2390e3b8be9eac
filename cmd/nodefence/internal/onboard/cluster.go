package onboard

import (
	"context"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/controller/fleet"
)

// These resources describe machines. They may be in another cluster.
var (
	bareMetalHosts = schema.GroupVersionResource{Group: "metal3.io", Version: "v1alpha1", Resource: "baremetalhosts"}
	tinkHardware   = schema.GroupVersionResource{Group: "tinkerbell.org", Version: "v1alpha1", Resource: "hardware"}
	tinkMachines   = schema.GroupVersionResource{Group: "bmc.tinkerbell.org", Version: "v1alpha1", Resource: "machines"}
	capiMachines   = schema.GroupVersionResource{Group: "cluster.x-k8s.io", Version: "v1beta2", Resource: "machines"}
	shiftMachines  = schema.GroupVersionResource{Group: "machine.openshift.io", Version: "v1beta1", Resource: "machines"}
)

// clusterInventory holds the Nodes and the machines that the cluster describes.
type clusterInventory struct {
	nodes []setup.Node
	rows  []inventory.Machine
	notes []string
	// addresses are those of the Nodes themselves.
	addresses cli.NodeAddresses

	cl *cli.Cluster
	// byConsumer maps machine objects, as KIND/NAMESPACE/NAME, to Node names.
	byConsumer map[string]string
}

// readCluster lists the Nodes and the machine resources. A resource that cannot be listed yields a
// note.
func readCluster(ctx context.Context, c *cli.Cluster) (*clusterInventory, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	nodes, err := c.API.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	s := &clusterInventory{cl: c, byConsumer: map[string]string{}, addresses: cli.AddressesOf(nodes.Items)}
	for i := range nodes.Items {
		n := setup.Node{NodeView: fleet.View(&nodes.Items[i]), Namespace: nodes.Items[i].Annotations["cluster.x-k8s.io/cluster-namespace"]}
		s.nodes = append(s.nodes, n)
		if m, ok := inventory.OfNode(n.Name, n.Annotations, n.Labels); ok {
			s.rows = append(s.rows, m)
		}
	}
	for _, m := range append(s.list(ctx, capiMachines, "v1beta1"), s.list(ctx, shiftMachines)...) {
		s.indexMachine(m)
	}
	hosts := s.list(ctx, bareMetalHosts)
	for _, host := range hosts {
		s.bareMetalHost(host)
	}
	if len(hosts) > 0 {
		s.notes = append(s.notes, "Metal3 restarts a host that was powered off through its BMC; before you use Fence mode, make the metal3 driver the first management path (see docs/providers/metal3.md)")
	}
	if hardware := s.list(ctx, tinkHardware); len(hardware) > 0 {
		s.tinkerbell(hardware, s.list(ctx, tinkMachines))
	}
	return s, nil
}

// list returns a resource's objects. If the cluster does not serve its version, list tries the older versions.
func (c *clusterInventory) list(ctx context.Context, what schema.GroupVersionResource, older ...string) []unstructured.Unstructured {
	all, err := c.cl.Dynamic.Resource(what).List(ctx, metav1.ListOptions{})
	switch {
	case err == nil:
		return all.Items
	case !apierrors.IsNotFound(err): // NotFound means that the resource is not installed
		c.notes = append(c.notes, fmt.Sprintf("skipped %s.%s: not checked, because the list failed: %v", what.Resource, what.Group, err))
	case len(older) > 0:
		what.Version = older[0]
		return c.list(ctx, what, older[1:]...)
	}
	return nil
}

func text(u unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedString(u.Object, path...)
	return value
}

// indexMachine records the Node of a Cluster API or OpenShift Machine, and of its infrastructure
// object.
func (c *clusterInventory) indexMachine(m unstructured.Unstructured) {
	node := text(m, "status", "nodeRef", "name")
	if node == "" {
		return
	}
	c.byConsumer["Machine/"+m.GetNamespace()+"/"+m.GetName()] = node
	if kind := text(m, "spec", "infrastructureRef", "kind"); kind != "" {
		c.byConsumer[kind+"/"+m.GetNamespace()+"/"+text(m, "spec", "infrastructureRef", "name")] = node
	}
}

// ownerOf returns the Node whose provider ID names the object, as in
// metal3://NAMESPACE/HOST/MACHINE.
func (c *clusterInventory) ownerOf(schemes []string, u unstructured.Unstructured) *setup.Node {
	for i, n := range c.nodes {
		for _, scheme := range schemes {
			if rest, ok := strings.CutPrefix(n.ProviderID, scheme); ok && strings.HasPrefix(strings.TrimPrefix(rest, "/")+"/", u.GetNamespace()+"/"+u.GetName()+"/") {
				return &c.nodes[i]
			}
		}
	}
	return nil
}

func (c *clusterInventory) bareMetalHost(host unstructured.Unstructured) {
	address := text(host, "spec", "bmc", "address")
	if address == "" {
		return
	}
	place := "BareMetalHost " + host.GetNamespace() + "/" + host.GetName()
	serial := text(host, "status", "hardware", "systemVendor", "serialNumber")
	name := host.GetName()
	consumer := text(host, "spec", "consumerRef", "kind") + "/" + text(host, "spec", "consumerRef", "namespace") + "/" + text(host, "spec", "consumerRef", "name")
	if n := c.byConsumer[consumer]; n != "" {
		name = n
	}
	if n := c.ownerOf([]string{"metal3://", "baremetalhost://"}, host); n != nil {
		name = n.Name
		n.Serial = serial
	}
	c.add(place, name, address, serial)
}

// tinkerbell adds the BMC of each Hardware object.
func (c *clusterInventory) tinkerbell(hardware, machines []unstructured.Unstructured) {
	hosts := map[string]string{}
	for _, m := range machines {
		hosts[m.GetNamespace()+"/"+m.GetName()] = text(m, "spec", "connection", "host")
	}
	for _, h := range hardware {
		host := hosts[h.GetNamespace()+"/"+text(h, "spec", "bmcRef", "name")]
		if host == "" {
			continue
		}
		name := h.GetName()
		if n := c.ownerOf([]string{"tinkerbell://"}, h); n != nil {
			name = n.Name
		}
		c.add("Hardware "+h.GetNamespace()+"/"+h.GetName(), name, host, "")
	}
}

func (c *clusterInventory) add(place, node, address, serial string) {
	m, err := inventory.At(place, node, address)
	if err != nil {
		c.notes = append(c.notes, fmt.Sprintf("%s: %v", place, err))
		return
	}
	m.Serial = serial
	c.rows = append(c.rows, m)
}

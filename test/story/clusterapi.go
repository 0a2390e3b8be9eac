package story

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
)

// These objects stand in for the work of Cluster API's other controllers and an infrastructure provider.
const (
	clusterObject = `{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: shop}, spec: {paused: false}}`
	clusterStatus = `status: {initialization: {infrastructureProvisioned: true, controlPlaneInitialized: true}, conditions: [
  {type: InfrastructureReady, status: "True", reason: Ready, message: "", lastTransitionTime: "2026-01-01T00:00:00Z"},
  {type: ControlPlaneInitialized, status: "True", reason: Initialized, message: "", lastTransitionTime: "2026-01-01T00:00:00Z"}]}`
	machineObject = `apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata: {name: %[1]s, labels: {cluster.x-k8s.io/cluster-name: shop, cluster.x-k8s.io/deployment-name: workers}}
spec:
  clusterName: shop
  providerID: %[2]s
  bootstrap: {dataSecretName: none}
  infrastructureRef: {apiGroup: infrastructure.example.com, kind: LabMachine, name: %[1]s}`
)

// StartClusterAPI runs the MachineHealthCheck controller with its published CRDs and roles in a management cluster,
// which may be the world's own. It also starts nodefence as docs/detectors.md describes. The caller must stop the
// returned process.
func StartClusterAPI(ctx context.Context, w *World, management *controlplane.Cluster, capi controlplane.ClusterAPI) (*controlplane.Process, error) {
	example, err := documented("kind: MachineHealthCheck")
	s := &script{cluster: management, err: err}
	s.install(ctx, w, "rbac/namespace.yaml", "rbac/detectors/detectors.yaml")
	for _, file := range []string{"crd/bases/cluster.x-k8s.io_clusters", "crd/bases/cluster.x-k8s.io_machines", "crd/bases/cluster.x-k8s.io_machinehealthchecks", "rbac/role", "rbac/aggregated_role"} {
		s.kubectl(ctx, "create", "-f", filepath.Join(capi.Config, file+".yaml"))
	}
	s.kubectl(ctx, "label", "clusterrole", "manager-role", "cluster.x-k8s.io/aggregate-to-manager=true")
	s.kubectl(ctx, "create", "clusterrolebinding", "capi", "--clusterrole", "aggregated-manager-role", "--serviceaccount", "fleet:capi")
	s.kubectl(ctx, "wait", "crd", "--all", "--for", "condition=Established")
	s.kubectl(ctx, "create", "namespace", "fleet")
	s.namespace = "fleet"
	s.kubectl(ctx, "create", "secret", "generic", "shop-kubeconfig", "--from-file", "value="+w.Cluster.Kubeconfig())
	s.apply(ctx, "---\n"+clusterObject)
	s.kubectl(ctx, "patch", "cluster", "shop", "--subresource", "status", "--type", "merge", "-p", clusterStatus)
	s.apply(ctx, strings.Replace(example, "timeoutSeconds: 60", "timeoutSeconds: 5", 1))
	account := "nodefence:nodefence"
	w.flags = append(w.flags, "--cluster-api", "fleet/shop")
	if management != w.Cluster {
		account = "fleet:nodefence"
		w.flags = append(w.flags, "--management-kubeconfig", s.account(ctx, "nodefence"))
	}
	s.kubectl(ctx, "create", "rolebinding", "nodefence", "--clusterrole", "nodefence-cluster-api", "--serviceaccount", account)
	kubeconfig := s.account(ctx, "capi")
	if s.err != nil {
		return nil, s.err
	}
	if err := w.StartNodefence(ctx); err != nil {
		return nil, err
	}
	return controlplane.StartProcess(management.Dir, "machinehealthcheck", []string{"KUBECONFIG=" + kubeconfig}, capi.HealthCheck)
}

// MachineHealthCheck hangs a machine. nodefence must refuse to remediate a Machine that only has a node of the same
// name, and must fence the node for the right Machine. Cluster API deletes the remediation when the node is healthy.
func MachineHealthCheck(ctx context.Context, w *World, management *controlplane.Cluster, n *Node, app string) error {
	w.Timeline.Title("Cluster API requests remediation of "+n.Name, "The machine hangs. A MachineHealthCheck requests remediation, and nodefence fences the node.")
	here := &script{cluster: w.Cluster, err: w.place(ctx, app, n)}
	here.kubectl(ctx, "patch", "node", n.Name, "-p", `spec: {providerID: "lab://ours"}`)
	info := here.kubectl(ctx, "get", "node", n.Name, "-o", "jsonpath={.status.nodeInfo}")
	s := &script{cluster: management, namespace: "fleet", err: here.err}
	addMachine := func(name, providerID string) {
		s.apply(ctx, fmt.Sprintf(machineObject, name, providerID))
		s.kubectl(ctx, "patch", "machine", name, "--subresource", "status", "--type", "merge", "-p", fmt.Sprintf(`{"status":{"nodeRef":{"name":%q},"nodeInfo":%s}}`, n.Name, info))
	}
	await := func(object string, states ...string) {
		for _, state := range states {
			s.kubectl(ctx, "wait", object, "--for", state, "--timeout", "3m")
			if s.err == nil {
				w.Timeline.Add("detector", "%s: %s", object, state)
			}
		}
	}
	addMachine(n.Name, "lab://elsewhere")
	await("machinehealthcheck/workers", "jsonpath={.status.currentHealthy}=1")
	since := w.fail(n, "%s hangs: the machine is still on, but its kubelet stops sending heartbeats", n.Machine.Hang)
	await("fencingremediation/"+n.Name, "create", "condition=Succeeded=False")
	if s.err != nil {
		return s.err
	}
	if err := pause(ctx, time.Until(since.Add(w.Timing.StartWithin))+w.Timing.Hold); err != nil {
		return err
	}
	if fc, err := w.newestCase(ctx, n.Name, since); err != nil || fc == nil || fc.Status.State != "Suspected" {
		return failf("the case of %s is not Suspected after a remediation request for another node's Machine (error: %v)", n.Name, err)
	}
	s.kubectl(ctx, "delete", "machine", n.Name)
	addMachine("workers-x7k2p", "lab://ours")
	await("fencingremediation/workers-x7k2p", "create", "condition=Succeeded")
	if s.err != nil {
		return s.err
	}
	if err := w.awaitFailover(ctx, n, app, since); err != nil {
		return err
	}
	s.err = w.restore(ctx, n, since, n.Machine.PowerOn)
	await("fencingremediation/workers-x7k2p", "delete")
	await("machine/workers-x7k2p", "condition=HealthCheckSucceeded")
	return s.err
}

package check

import (
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/rehearsal"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/providers"
)

const csiAddonsGroup = "csiaddons.openshift.io"

// storageFindings warns about the nodes whose storage nodefence would refuse to fence (S19), once for each reason.
func storageFindings(ctx context.Context, cfg *config.Configuration, api typedcorev1.CoreV1Interface, dyn dynamic.Interface) (findings []installation.Finding) {
	if !slices.ContainsFunc(cfg.Groups, func(g config.Group) bool { return len(g.Proof.StorageFence) > 0 }) {
		return nil
	}
	const what = "storage fencing"
	nodes, err := api.Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return []installation.Finding{installation.NotChecked(what, err)}
	}
	weak := func(message string) installation.Finding {
		return installation.Finding{Status: installation.Weak, What: what, Message: message, Remedy: "see docs/storage-fencing.md"}
	}
	problems, err := rehearsal.StorageProblems(ctx, api, dyn, fleet.Configured{Store: config.NewStore(cfg)}, nodes.Items)
	if err != nil {
		f := uncheckedFinding(what, err)
		f.Remedy = "see docs/storage-fencing.md"
		return []installation.Finding{f}
	}
	affected := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(problems)) {
		affected[problems[node]] = append(affected[problems[node]], node)
	}
	for _, why := range slices.Sorted(maps.Keys(affected)) {
		findings = append(findings, weak("nodefence would refuse to fence the storage of "+cli.JoinNames(affected[why])+": "+providers.Sanitize(why)))
	}
	return findings
}

// driverFencingFindings warns about each ceph-csi driver that blocklists tainted nodes, but has no NetworkFenceClass. The
// driver lifts its entry only when csi-addons calls it for a class.
func driverFencingFindings(ctx context.Context, s *toolScan) (findings []installation.Finding) {
	drivers := map[string]bool{}
	for i := range s.workloads {
		containers := s.workloads[i].Spec.Template.Spec.Containers
		for k := range containers {
			if name := fencingDriver(&containers[k]); name != "" {
				drivers[name] = true
			}
		}
	}
	if len(drivers) == 0 {
		return nil
	}
	type fenceClass struct{ Spec struct{ Provisioner string } }
	classes, err := listCustom[fenceClass](ctx, s, csiAddonsGroup, "networkfenceclasses", "")
	for _, c := range classes {
		delete(drivers, c.Spec.Provisioner)
	}
	for _, name := range slices.Sorted(maps.Keys(drivers)) {
		f := installation.Finding{Status: installation.Weak, What: "CSI driver " + providers.Sanitize(name),
			Message: "it runs with --enable-fencing but has no NetworkFenceClass, so a node stays blocklisted for three years after a failover",
			Remedy:  "install csi-addons, and create a NetworkFenceClass for the driver as in docs/storage.md"}
		if err != nil {
			f = uncheckedFinding(f.What, err)
			f.Message = "cannot tell whether it has the NetworkFenceClass that --enable-fencing needs (" + f.Message + ")"
			f.Remedy = "see docs/storage.md"
		}
		findings = append(findings, f)
	}
	return findings
}

// fencingDriver returns the driver's name if the container is ceph-csi with its own fencing enabled, or "".
func fencingDriver(c *corev1.Container) string {
	kind := cmp.Or(flagValue(c, "type"), "rbd")
	enabled := flagValue(c, "enable-fencing")
	if kind != "rbd" && kind != "cephfs" || enabled == "" || isFalse(enabled) {
		return ""
	}
	name := cmp.Or(flagValue(c, "drivername"), kind+".csi.ceph.com")
	for _, v := range c.Env {
		if name == "$("+v.Name+")" && v.Value != "" {
			return v.Value
		}
	}
	return name
}

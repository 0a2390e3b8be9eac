//go:build integration

package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"
)

// orphanedAttachment names a PersistentVolume that does not exist. The attacher reports that, and nothing removes the attachment.
const orphanedAttachment = `apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata: {name: orphan}
spec: {attacher: disk.lab.nodefence.io, nodeName: %s, source: {persistentVolumeName: deleted-long-ago}}
`

// webDeployment keeps its old pod until a new one is Ready.
const webDeployment = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: "lab/web:1"}]
`

// brokenTemplate mounts a Secret that does not exist. The hollow kubelet reports even such a pod as Ready, unless it has a gate.
const brokenTemplate = `spec:
  template:
    spec:
      readinessGates: [{conditionType: lab.nodefence.io/started}]
      volumes: [{name: settings, secret: {secretName: missing}}]
      containers: [{name: web, volumeMounts: [{name: settings, mountPath: /settings}]}]
`

// neglect gives the victim an orphaned attachment, and both pods of a stuck rollout.
func (g *guestCluster) neglect(ctx context.Context, t *testing.T) {
	t.Helper()
	name := g.victim.Name
	g.write(t, "orphan.yaml", fmt.Sprintf(orphanedAttachment, name))
	g.write(t, "web.yaml", webDeployment)
	g.write(t, "broken.yaml", brokenTemplate)
	others := " -l kubernetes.io/hostname!=" + name
	pods := `kubectl get pods -l app=web -o jsonpath='{range .items[*]}{.status.phase} on {.spec.nodeName};{end}'`
	g.run(ctx, t, "kubectl cordon"+others+" && kubectl apply -f orphan.yaml -f web.yaml && kubectl rollout status deployment/web")
	g.run(ctx, t, "kubectl patch deployment web --patch-file broken.yaml")
	g.until(ctx, t, pods, "Running on "+name, "Pending on "+name)
	g.run(ctx, t, "kubectl uncordon"+others)
	g.until(ctx, t, "kubectl get volumeattachment orphan -o jsonpath='{.status.attachError.message}'", "not found")
}

// TestLeftoversDelayNoFailover checks the simulation's model of how Kubernetes treats an orphaned attachment and a stuck rollout.
func TestLeftoversDelayNoFailover(t *testing.T) {
	t.Parallel()
	ctx, g, received := startUnattendedGuests(t)
	g.neglect(ctx, t)
	defer g.deployInFenceMode(ctx, t)()

	g.hang(ctx, t)
	g.followFailover(ctx, t, 0, "powerOff.whenSilent")
	// A workload that the case records as running again can cause no later page.
	g.until(ctx, t, `kubectl get fencingcases -o jsonpath='{range ..workloads[?(@.runsSince)]}{.name} runs;{end}'`, "db runs", "web runs")
	g.until(ctx, t, `kubectl get pods -l app=web -o jsonpath='{.items[*].status.phase}'`, "Running", "Pending")
	g.run(ctx, t, "kubectl get volumeattachment orphan")
	received.awaitRecovery(ctx)
	if chat, pages := received.of("/chat"), received.of("/pager"); len(pages) > 0 || !slices.Contains(chat, "NodeRecovered") {
		t.Errorf("got the pages %q and the chat messages %q, want no page and a recovery", pages, chat)
	}
}

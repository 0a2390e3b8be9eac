package main

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

const (
	// maxExtraPods nearly exhausts a machine's 61 pod addresses, and leaves a few for sandboxes that are being retried.
	maxExtraPods = 55
	// fillFor limits an emulated machine to fewer pods, because it runs out of CPU time first.
	fillFor = 4 * time.Minute
)

// extraManifest binds its pods to one node, so that their replacements do not starve the other emulated machines.
const extraManifest = `apiVersion: apps/v1
kind: Deployment
metadata: {name: extra}
spec:
  replicas: 0
  selector: {matchLabels: {app: extra}}
  template:
    metadata: {labels: {app: extra}}
    spec:
      automountServiceAccountToken: false
      nodeSelector: {kubernetes.io/hostname: %s}
      containers: [{name: idle, image: "lab.test/ledger:1"}]
`

// fullNodePowerLoss requires that the writer's first replacement outlives Kubernetes' eviction of the other pods.
func fullNodePowerLoss(r *run) {
	r.fill(r.bed.Machines[0])
	r.awaitSteady()
	m := r.begin()
	r.losePower(m)
	r.awaitFailover(m, machineOff)
	r.await("no pod is left on "+m.Name(), func(ctx context.Context) error {
		pods, err := r.bed.Client.CoreV1().Pods(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + m.Name()})
		if err == nil && len(pods.Items) > 0 {
			return fmt.Errorf("%d are left", len(pods.Items))
		}
		return err
	})
	r.watchFor(time.Minute) // Evictions stay queued after their pods have gone.
	r.do("expect that the writer was replaced once", func(ctx context.Context) error {
		scheduled, err := r.bed.Client.CoreV1().Events(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.name=ledger-0,reason=Scheduled"})
		if err != nil {
			return err
		}
		replacements := 0
		for i := range scheduled.Items {
			if scheduled.Items[i].CreationTimestamp.After(r.began) {
				replacements++
			}
		}
		if replacements != 1 {
			return fmt.Errorf("%d replacements were scheduled", replacements)
		}
		return nil
	})
	r.expect("the first new writer is still the latest", func() bool {
		first, _ := r.firstNewWrite()
		return r.bed.Writes.Latest().Writer == first.Writer
	})
}

// fill starts the extra pods one at a time, because the container runtime of an emulated machine would otherwise time out.
func (r *run) fill(m *testbed.Machine) {
	began := time.Now()
	r.writeFile("extra.yaml", fmt.Sprintf(extraManifest, m.Name()))
	r.shell("kubectl apply -f extra.yaml")
	for replicas := 1; replicas <= maxExtraPods && time.Since(began) < fillFor; replicas++ {
		r.shell(fmt.Sprintf("kubectl scale deployment/extra --replicas %d; kubectl rollout status deployment/extra", replicas))
	}
}

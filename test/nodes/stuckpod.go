package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// detectorCommand sets the condition of illness.signs, in place of a detector such as node-problem-detector.
const detectorCommand = `kubectl patch node %s --subresource status -p '{"status":{"conditions":[` +
	`{"type":"ContainerRuntimeUnhealthy","status":"True","reason":"RuncFails","lastTransitionTime":%q}]}}'`

// stuckPod checks that a degraded node that stays Ready, but cannot stop the writer, is powered off and fails over.
func stuckPod(r *run) {
	m := r.begin()
	r.do("runc fails on "+m.Name(), m.BreakRunc)
	r.shell(fmt.Sprintf(detectorCommand, m.Name(), time.Now().UTC().Format(time.RFC3339)))
	r.do("expect a Ready node and a stuck pod until the power-off", func(ctx context.Context) error { return r.followStuckPod(ctx, m) })
	s := r.awaitFailover(m, machineOff).Status
	r.expect("illness.powerOff has powered the machine off", func() bool {
		return s.BrokenPowerOffAt != nil && poweredOffByBMC(m) && m.Power() == lab.Off
	})
	r.expect("the failover took at most 8 minutes", func() bool {
		w, found := r.firstNewWrite()
		return found && w.Received.Sub(r.began) <= 8*time.Minute
	})
}

// followStuckPod waits for the power-off, which must come at least 1 minute after the grace period of the writer's pod.
func (r *run) followStuckPod(ctx context.Context, m *testbed.Machine) error {
	for m.Power() != lab.Off {
		if err := r.checkReadyAndWriting(ctx, m); err != nil {
			return err
		}
		time.Sleep(pollInterval)
	}
	pod, err := r.bed.Client.CoreV1().Pods(metav1.NamespaceDefault).Get(ctx, "ledger-0", metav1.GetOptions{})
	if err != nil {
		return err
	}
	if pod.Spec.NodeName != m.Name() || pod.DeletionTimestamp == nil {
		return errors.New("the writer's pod is not terminating on the machine")
	}
	overdue := time.Since(pod.DeletionTimestamp.Time)
	r.logf("  the pod is %s past its grace period, and last wrote %s ago",
		overdue.Round(time.Second), time.Since(r.bed.Writes.Latest().Received).Round(time.Millisecond))
	if overdue < time.Minute {
		return errors.New("the machine was powered off before the pod was stuck")
	}
	return nil
}

// checkReadyAndWriting checks that the machine's node is Ready, and that the old writer is still writing.
func (r *run) checkReadyAndWriting(ctx context.Context, m *testbed.Machine) error {
	const maxPause = 15 * time.Second // an emulated machine can stall
	n, err := r.bed.Client.CoreV1().Nodes().Get(ctx, m.Name(), metav1.GetOptions{})
	if err != nil {
		return err
	}
	if controlplane.Ready(n) != corev1.ConditionTrue {
		return errors.New("the node is not Ready")
	}
	if w := r.bed.Writes.Latest(); w.Writer != r.writer || time.Since(w.Received) > maxPause {
		return errors.New("the old writer has stopped, or another has started")
	}
	return nil
}

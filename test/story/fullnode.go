package story

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/test/controlplane"
)

// Evacuation is the outcome of a failover of the nodes that Fill has filled.
type Evacuation struct {
	// Tainted is the first taint. Attached is when the last stateful pod had its disk on another node, and Running when it ran there.
	// Emptied is when the last pod of any kind had left.
	Tainted, Attached, Running, Emptied time.Time
	// DeletedReplacements names the pods that were deleted although they were not on a failed node.
	DeletedReplacements []string
	// Evicted names the stateful pods that waited for Kubernetes' eviction.
	Evicted []string
	// CollectorPass is the first pass of the pod garbage collector that found a pod around or after the taint, or zero.
	CollectorPass time.Time
	// CollectedHalfDeleted names the stateful pods that the collector found between the two writes of a forced deletion.
	CollectedHalfDeleted []string
}

// podRecord is the last state of a pod. Each time is zero until the pod was seen to run or to go.
type podRecord struct {
	*corev1.Pod
	runningAt, goneAt time.Time
	// forcedAt is when the pod began to terminate, if that deletion had no grace period.
	forcedAt time.Time
}

func (r podRecord) deleted() bool { return r.DeletionTimestamp != nil || !r.goneAt.IsZero() }

func (r podRecord) hasDisk() bool { return len(r.Spec.Volumes) > 0 }

func (r podRecord) evicted() bool {
	return slices.ContainsFunc(r.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.DisruptionTarget })
}

func (s *watcher) recordPod(before, after *corev1.Pod) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if after == nil {
		s.pods[before.UID] = podRecord{Pod: before, goneAt: time.Now(), forcedAt: s.pods[before.UID].forcedAt}
		return
	}
	r := s.pods[after.UID]
	r.Pod = after
	firstDeletion := before != nil && before.DeletionTimestamp == nil
	if firstDeletion && ptr.Equal(after.DeletionGracePeriodSeconds, new(int64(0))) {
		r.forcedAt = time.Now()
	}
	if after.Status.Phase == corev1.PodRunning && r.runningAt.IsZero() {
		r.runningAt = time.Now()
	}
	s.pods[after.UID] = r
}

// AwaitEvacuation waits until the failed nodes are empty, Kubernetes has no more deletions queued, and the stateful pods run elsewhere.
func (w *World) AwaitEvacuation(ctx context.Context, failed ...*Node) (e Evacuation, err error) {
	err = w.awaitSettled(ctx, func() (done bool) {
		e, done = w.watch.evacuation(failed)
		return done
	})
	if err != nil {
		return e, fmt.Errorf("wait for the evacuation: %w", err)
	}
	for _, n := range failed {
		taints := w.watch.tainted(n.Name, time.Time{})
		if len(taints) != 1 {
			return e, failf("node %s was tainted %d times, want once", n.Name, len(taints))
		}
	}
	e.Tainted = w.watch.firstTaint()
	if err := w.addCollections(&e); err != nil {
		return e, err
	}
	ledger, err := w.Cluster.Ledger()
	if err != nil {
		return e, err
	}
	attachedTo := map[string]string{}
	for _, event := range ledger {
		if event.Op == "publish" && event.Error == "" && attachedTo[event.Volume] != event.Node { // The attacher may repeat a call.
			attachedTo[event.Volume] = event.Node
			e.Attached = event.At
		}
	}
	return e, w.GroundTruth()
}

// addCollections records what the pod garbage collector did during the evacuation.
func (w *World) addCollections(e *Evacuation) error {
	const watchDelay = time.Second // The collector may see the taint before the watcher does.
	all, err := w.Cluster.Collections()
	if err != nil {
		return err
	}
	for _, c := range all {
		if e.CollectorPass.IsZero() && c.At.After(e.Tainted.Add(-watchDelay)) {
			e.CollectorPass = c.At
		}
		if w.watch.halfDeleted(c) {
			e.CollectedHalfDeleted = append(e.CollectedHalfDeleted, c.Pod)
		}
	}
	return nil
}

// halfDeleted reports whether the collector found a stateful pod between the two writes of a forced deletion. It finds only
// terminating pods, and a force-deleted pod is terminating only between those writes. A deletion whose second write
// is overdue does not count, because nodefence should have finished it.
func (s *watcher) halfDeleted(c controlplane.Collection) bool {
	const secondWriteDue = slowWebhookCall + time.Second
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.pods {
		onTainted := slices.ContainsFunc(s.taints, func(t taintSeen) bool { return t.node == p.Spec.NodeName })
		if p.Name == c.Pod && onTainted {
			return p.hasDisk() && c.At.Before(p.forcedAt.Add(secondWriteDue))
		}
	}
	return false
}

// evacuation returns what has happened to the pods so far, and whether they have all moved.
func (s *watcher) evacuation(failed []*Node) (e Evacuation, done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var gone, running []time.Time
	remaining := 0
	for _, p := range s.pods {
		onFailed := slices.ContainsFunc(failed, func(n *Node) bool { return n.Name == p.Spec.NodeName })
		switch {
		case p.Name == controlplane.CollectorProbe:
		case onFailed && !p.goneAt.IsZero():
			gone = append(gone, p.goneAt)
			if p.hasDisk() && p.evicted() {
				e.Evicted = append(e.Evicted, p.Name)
			}
		case onFailed:
			if !slices.Contains(p.Spec.Tolerations, corev1.Toleration{Operator: corev1.TolerationOpExists}) {
				remaining++
			}
		case p.deleted():
			e.DeletedReplacements = append(e.DeletedReplacements, p.Name)
		case p.hasDisk() && !p.runningAt.IsZero():
			running = append(running, p.runningAt)
		}
	}
	if remaining > 0 || len(running) < statefulPods*len(failed) {
		return e, false
	}
	e.Running = slices.MaxFunc(running, time.Time.Compare)
	e.Emptied = slices.MaxFunc(gone, time.Time.Compare)
	return e, true
}

// awaitSettled waits until done reports true, and no request for a pod is queued or waiting for a webhook.
func (w *World) awaitSettled(ctx context.Context, done func() bool) error {
	var requests string
	return wait.PollUntilContextTimeout(ctx, 3*time.Second, 10*time.Minute, false, func(ctx context.Context) (settled bool, err error) {
		if !done() || w.pendingAdmissions.Load() > 0 {
			return false, nil
		}
		before := requests
		requests, err = w.podRequests(ctx)
		return requests == before, err
	})
}

var podRequestCounters = regexp.MustCompile(`(?m)^apiserver_request_total\{.*,resource="pods",.*verb="(GET|PATCH|DELETE)".*$`)

// podRequests returns the API server's counters of the requests that an eviction makes. They change while any eviction is queued.
func (w *World) podRequests(ctx context.Context) (string, error) {
	metrics, err := w.Cluster.Admin.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return "", err
	}
	counters := podRequestCounters.FindAllString(string(metrics), -1)
	if len(counters) == 0 {
		return "", failf("the API server's metrics count no requests for pods")
	}
	return strings.Join(counters, "\n"), nil
}

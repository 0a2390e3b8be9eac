// Package statefulpods deletes the stateful pods of a node whose eviction is deferred. It works in the background, so that a slow
// request delays neither the machine's readings nor another node's taint. Nothing here is stored, so each leader makes its own attempt.
package statefulpods

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// maxTaintDelay is how long a taint waits for the deletion of terminating pods.
const maxTaintDelay = time.Second

// ErrForbidden means that the deletions are no longer permitted.
var ErrForbidden = errors.New("the deletion is not permitted")

// Pods is the cached state of a node's pods.
type Pods struct {
	// Stateful has those of All that move first, unless their eviction is due.
	All, Stateful []*corev1.Pod
	// TaintedAt is when this leader applied the taint, or zero.
	TaintedAt time.Time
}

// Deleter deletes the pods of all nodes, within common limits.
type Deleter struct {
	Now  func() time.Time
	Pods func(node string) Pods
	// Check makes the final safety check (S4, S8), which is valid for kube.PatchDeadline. It reports whether the Node has the taint.
	Check func(ctx context.Context, node string) (tainted bool, err error)
	// Mark marks a pod as not ready, and Delete force-deletes it. It is no error if the pod is gone.
	Mark   func(ctx context.Context, pod *corev1.Pod, timeout time.Duration) error
	Delete func(ctx context.Context, pod *corev1.Pod) error
	// Wake queues a node. Background runs a task within the leader's term.
	Wake       func(node string)
	Background func(task func(context.Context))
	// Log must limit repeated entries.
	Log *zap.Logger

	checks, recent, originals, duplicates *semaphore.Weighted

	mu    sync.Mutex
	nodes map[string]*progress
}

// New initialises and returns d.
func New(d *Deleter) *Deleter {
	d.checks = semaphore.NewWeighted(maxChecks)
	d.recent = semaphore.NewWeighted(maxRecent)
	d.originals = semaphore.NewWeighted(maxOriginals)
	d.duplicates = semaphore.NewWeighted(maxDuplicates)
	d.nodes = map[string]*progress{}
	return d
}

// progressOf returns a node's progress, which it creates if necessary. The caller holds d.mu.
func (d *Deleter) progressOf(node string) *progress {
	if d.nodes[node] == nil {
		d.nodes[node] = &progress{node: node, patience: minPatience}
	}
	return d.nodes[node]
}

// Observe returns the progress under a node's deferred taint, and the number of stateful pods that remain. No pod counts
// unless deletes is set.
func (d *Deleter) Observe(node string, deletes bool, now time.Time) (_ fencing.Deferral, remaining int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p, pods := d.progressOf(node), d.Pods(node)
	begins := p.Since.IsZero() || p.Since.After(now) // The clock may have been set back.
	if begins {
		p.Since, p.DoneAt, p.tainted = now, time.Time{}, true
		p.checkedAt = time.Time{}
		for _, x := range p.deletions { // What failed before the taint may succeed now.
			x.refused, x.firstSentAt = false, time.Time{}
		}
	}
	p.add(pods.Stateful, !begins)
	p.update(pods, now)
	if deletes {
		remaining = p.remaining(pods.Stateful)
	}
	p.summarise(remaining, now)
	return p.Deferral, remaining
}

// Start starts or continues a node's deletions. Until Observe is called, it deletes only terminating pods.
func (d *Deleter) Start(node string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.progressOf(node)
	if p.Since.IsZero() {
		pods := d.Pods(node)
		p.add(pods.Stateful, false)
		p.update(pods, d.Now())
	}
	if p.startedAt.IsZero() {
		p.startedAt = time.Now()
	}
	if p.cancel != nil || !p.any((*deletion).open) {
		return
	}
	wanted, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	d.Background(func(term context.Context) {
		defer context.AfterFunc(term, cancel)()
		d.run(wanted, p)
	})
}

// TaintDelay returns how much longer the node's taint must wait for deletions. The node is queued if they end sooner.
func (d *Deleter) TaintDelay(node string) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.nodes[node]
	if p == nil || p.cancel == nil || !p.any((*deletion).open) {
		return 0
	}
	return max(0, maxTaintDelay-time.Since(p.startedAt))
}

// Stop cancels a node's requests, unless their pods are gone and only the responses are missing.
func (d *Deleter) Stop(node string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.nodes[node]
	if p == nil {
		return
	}
	p.update(d.Pods(node), d.Now())
	if p.any((*deletion).unfinished) {
		p.stop()
	}
}

// Forget cancels a node's requests, and drops its progress.
func (d *Deleter) Forget(node string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.nodes[node]; p != nil {
		p.stop()
		delete(d.nodes, node)
	}
}

func (p *progress) stop() {
	if p.cancel != nil {
		p.cancel()
		p.cancel = nil
	}
}

func (p *progress) forbidden() bool { return errors.Is(p.checkErr, ErrForbidden) }

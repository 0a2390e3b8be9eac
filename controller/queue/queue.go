// Package queue schedules reconciles. Decisions run concurrently, while writes are limited to what
// the API server can handle, most urgent first.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package queue

import (
	"time"

	"k8s.io/client-go/util/workqueue"
)

// Nodes is the work queue of node names.
type Nodes = workqueue.TypedRateLimitingInterface[string]

// New returns the work queue. It calls due whenever a node becomes ready to process.
func New(due func(node string), metrics workqueue.MetricsProvider) Nodes {
	const name = "nodes"
	ready := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: name, MetricsProvider: metrics, Queue: &inOrder{due: due}})
	return workqueue.NewTypedRateLimitingQueueWithConfig(
		workqueue.NewTypedItemExponentialFailureRateLimiter[string](200*time.Millisecond, 10*time.Second),
		workqueue.TypedRateLimitingQueueConfig[string]{Name: name, MetricsProvider: metrics,
			DelayingQueue: workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[string]{Name: name, MetricsProvider: metrics, Queue: ready})})
}

// inOrder is a FIFO workqueue.Queue that calls due on each Push. The work queue locks it.
type inOrder struct {
	due   func(node string)
	nodes []string
}

// Touch does nothing, so a queued node keeps its position.
func (*inOrder) Touch(string) {}

// Push adds a node.
func (o *inOrder) Push(node string) {
	o.due(node)
	o.nodes = append(o.nodes, node)
}

// Len returns the number of nodes.
func (o *inOrder) Len() int { return len(o.nodes) }

// Pop removes and returns the first node.
func (o *inOrder) Pop() string {
	node := o.nodes[0]
	o.nodes = o.nodes[1:]
	if len(o.nodes) == 0 {
		o.nodes = nil // Free the backing array.
	}
	return node
}

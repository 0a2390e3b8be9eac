package simulation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/fleet"
)

// These rules cover the one page that the stuck taints of a group share.

// stuckTogetherWithin is how far apart taints may get stuck for one page to cover them.
const stuckTogetherWithin = 2 * time.Minute

// groupOf returns the group that the configuration gives a node, or "".
func (p *product) groupOf(node string) string {
	replicas, n := p.runningReplicas(), p.node(node)
	if len(replicas) == 0 || n == nil {
		return ""
	}
	return fleet.Configured{Store: replicas[0].process.config}.Assign(n).Policy.Group
}

// keepsState reports whether the node has a volume, or the pod of a StatefulSet.
func (j *judge) keepsState(node string) bool {
	return j.records[node].now.attached || slices.ContainsFunc(j.pods(node), func(pod *corev1.Pod) bool {
		owner := metav1.GetControllerOf(pod)
		return owner != nil && owner.Kind == "StatefulSet"
	})
}

// reportsStuckTaint reports whether the alert is an open page about the stuck taint of another node in the node's group, and does
// not look more harmless than the node's own page would.
func (j *judge) reportsStuckTaint(a receivedAlert, node string) bool {
	other := j.records[a.Labels["node"]]
	if a.Labels["reason"] != "ActionStuck" || !a.pages() || !a.firing() || other == nil || other.name == node {
		return false
	}
	understates := j.keepsState(node) && other.stranded.holds && !j.keepsState(other.name)
	return other.stranded.within(pageLag) && j.groupOf(other.name) == j.groupOf(node) && !understates
}

// sharesStuckTaint reports whether such a page covers the node. It covers only a node that lacks nothing but its taint.
func (j *judge) sharesStuckTaint(c *judgedChannel, r *nodeRecord) bool {
	return r.provable.holds && c.has(func(a receivedAlert) bool { return j.reportsStuckTaint(a, r.name) })
}

// awaitsOwnStuckPage reports whether the page that covered the node has ended less than a minute ago.
func (p *openProblem) awaitsOwnStuckPage() bool {
	return p != nil && p.stuckWithOthers.within(time.Minute+handOver)
}

// judgeStuckTaintPage rejects a second page about the taints of one group. A new leader may not know of the first yet.
func (j *judge) judgeStuckTaintPage(c *judgedChannel, a receivedAlert, earlier []receivedAlert) {
	if a.Labels["reason"] != "ActionStuck" || time.Since(j.leaderSince) <= pageLag {
		return
	}
	covers := func(b receivedAlert) bool {
		return j.reportsStuckTaint(b, a.Labels["node"]) && a.firedAt.Sub(b.firedAt) < stuckTogetherWithin-pageLag
	}
	if slices.ContainsFunc(earlier, covers) {
		j.failPage(needlessPage, c, a, ", although the stuck taints of its group already had a page")
	}
}

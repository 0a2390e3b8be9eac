package statefulpods

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/health"
	"github.com/nodefence/nodefence/fencing"
)

// collectedAfter is how long after the taint a terminating pod is left to the pod garbage collector, which may have queued it by
// then. That deletes by name, and without a grace period.
const collectedAfter = 2 * time.Second

// progress is the state of one node's deletions. Deleter.mu guards it. Since is zero before the taint.
type progress struct {
	fencing.Deferral
	node      string
	deletions []*deletion
	// tainted is set once the cache or a final safety check has shown the taint.
	tainted bool
	// startedAt is when a decision first asked for the deletions. cancel ends the requests, and is nil while none is being sent.
	startedAt time.Time
	cancel    context.CancelFunc
	// checkedAt is when the last final safety check began, and checkErr is its result.
	checkedAt time.Time
	checkErr  error
	// patience is how long a request may take before it counts as unanswered.
	patience time.Duration
	// throttledUntil is the end of the pause that a 429 has asked for.
	throttledUntil time.Time
}

// deletion is the state of one pod's forced deletion.
type deletion struct {
	pod *corev1.Pod
	// gone is set once the pod has left the cache. accepted is set once it waits at most for finalizers.
	gone, accepted bool
	// leftAlone is set if Kubernetes may have queued a request for the pod's name, or the time is up.
	leftAlone bool
	// latecomer is set if the pod appeared on the node after the taint.
	latecomer bool
	// marked is set once the pod is marked as not ready, and patched once needsPatch has been acted on.
	marked, patched bool
	// err is the last error. rejected is set if it came promptly, and refused if another request would get it too.
	err               error
	rejected, refused bool
	requests          []*request
	// firstSentAt and sentAt are when the first and the latest request were sent.
	firstSentAt, sentAt time.Time
}

// halfDone reports whether the pod is between the two writes of a forced deletion. The first sets its grace period to 0, and the
// second removes it. So does any other write, such as the status patch that precedes Kubernetes' deletion by name.
func (d *deletion) halfDone() bool { return withoutGrace(d.pod) && len(d.pod.Finalizers) == 0 }

// needsPatch reports whether to finish the deletion with a status patch. The webhooks have admitted the deletion already, and one that
// fails open would need its whole timeout again. A Failed pod may be the garbage collector's, whose second write does not check the UID.
func (d *deletion) needsPatch() bool {
	return d.halfDone() && !d.patched && d.pod.Status.Phase != corev1.PodFailed
}

func withoutGrace(p *corev1.Pod) bool {
	return p.DeletionGracePeriodSeconds != nil && *p.DeletionGracePeriodSeconds == 0
}

func (d *deletion) unfinished() bool { return !d.gone && !d.accepted }

// open reports whether another request may be sent.
func (d *deletion) open() bool { return d.unfinished() && !d.refused && !d.leftAlone }

// active reports whether a request is under way, or may follow.
func (d *deletion) active() bool { return d.open() || len(d.requests) > 0 }

// pending reports whether the deletion is unsent, unanswered or half done.
func (d *deletion) pending() bool {
	switch {
	case !d.unfinished(), d.refused, d.latecomer:
		return false
	case len(d.requests) > 0, d.halfDone():
		return true
	}
	return !d.leftAlone && !d.rejected
}

func (p *progress) any(is func(*deletion) bool) bool { return slices.ContainsFunc(p.deletions, is) }

// lasted reports whether the taint has been deferred for that long.
func (p *progress) lasted(d time.Duration, now time.Time) bool {
	return !p.Since.IsZero() && now.Sub(p.Since) >= d
}

// add starts to track the stateful pods. Before the taint, only the terminating ones may be deleted.
func (p *progress) add(stateful []*corev1.Pod, latecomers bool) {
	for _, pod := range stateful {
		switch {
		case p.any(func(x *deletion) bool { return x.pod.UID == pod.UID }):
		case p.Since.IsZero() && pod.DeletionTimestamp == nil:
		case latecomers && toleratesDeferral(pod): // Its replacement would be bound to this node too.
		default:
			p.deletions = append(p.deletions, &deletion{pod: pod, latecomer: latecomers})
		}
	}
}

func toleratesDeferral(pod *corev1.Pod) bool {
	taint := corev1.Taint{Key: kube.OutOfServiceTaint, Value: kube.OutOfServiceValue, Effect: corev1.TaintEffectNoSchedule}
	return slices.ContainsFunc(pod.Spec.Tolerations, func(t corev1.Toleration) bool { return t.ToleratesTaint(klog.Background(), &taint, false) })
}

// update applies the cached state of the pods.
func (p *progress) update(pods Pods, now time.Time) {
	collected := p.tainted && now.Sub(pods.TaintedAt) > collectedAfter
	for _, x := range p.deletions {
		same := func(pod *corev1.Pod) bool { return pod.UID == x.pod.UID }
		i := slices.IndexFunc(pods.All, same)
		if i < 0 {
			if x.pending() {
				p.DeletedAt = now // The watch event has overtaken the response.
			}
			x.gone = true
			continue
		}
		x.pod = pods.All[i]
		x.accepted = x.accepted || withoutGrace(x.pod) && !x.halfDone()
		mayBeQueued := !slices.ContainsFunc(pods.Stateful, same) || collected && x.pod.DeletionTimestamp != nil
		overdue := p.lasted(fencing.DeleteStatefulWithin, now) && !x.pending()
		x.leftAlone = overdue || mayBeQueued && !x.halfDone()
	}
}

// remaining counts the pods that the deferral waits for.
func (p *progress) remaining(stateful []*corev1.Pod) (n int) {
	for _, x := range p.deletions {
		if x.pending() || slices.ContainsFunc(stateful, func(pod *corev1.Pod) bool { return pod.UID == x.pod.UID }) {
			n++
		}
	}
	return n
}

// summarise updates the embedded Deferral. One refused pod does not keep the others on the node.
func (p *progress) summarise(remaining int, now time.Time) {
	p.Pending = !p.forbidden() && p.any((*deletion).pending)
	p.Refused = !p.Pending && !p.any((*deletion).open) && p.any(func(x *deletion) bool { return x.refused })
	p.Problem = p.problem()
	switch {
	case p.Refused:
		p.DoneAt = p.DeletedAt
	case remaining > 0:
		p.DoneAt = time.Time{}
	case p.DoneAt.IsZero():
		p.DoneAt = now
	}
}

// problem names a pod that this leader has tried in vain to delete, and the cause. It prefers a refusal.
func (p *progress) problem() (text string) {
	for _, x := range slices.Backward(p.deletions) {
		name := "pod " + x.pod.Namespace + "/" + x.pod.Name + ": "
		switch {
		case x.refused:
			return name + health.Quote(x.err)
		case !x.unfinished(), p.startedAt.IsZero():
		case x.err != nil:
			text = name + health.Quote(x.err)
		case x.sentAt.IsZero() && !x.pending():
		case p.checkErr != nil:
			text = name + health.Quote(p.checkErr)
		default:
			text = name + "no response from the API server"
		}
	}
	return text
}

package requests

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// Pause is the reason and end of a pause. The zero value means not paused.
type Pause struct {
	why   string
	until time.Time
}

// Longest returns the node's active pause request that ends last.
func Longest(requests []*v1alpha1.FencingRequest, node, group string, now time.Time, ours func(time.Time) time.Time) (p Pause) {
	for _, r := range requests {
		s := &r.Spec
		meant := s.NodeName == node || s.NodeName == "" && (s.Group == "" || s.Group == group)
		if s.Action != v1alpha1.Pause || !meant || s.Until == nil {
			continue
		}
		until := ours(s.Until.Time)
		if !until.After(now) || !until.After(p.until) {
			continue
		}
		p = Pause{until: until, why: fmt.Sprintf("%s has paused %s until %s: %s (request %s)",
			s.RequestedBy, scope(s), s.Until.UTC().Format(time.RFC3339), s.Reason, r.Name)}
	}
	return p
}

func scope(s *v1alpha1.FencingRequestSpec) string {
	switch {
	case s.NodeName != "":
		return "the node"
	case s.Group != "":
		return "the group " + s.Group
	}
	return "every node"
}

// PausedBy describes the node's pause for display, or returns "" if it has none.
func PausedBy(n *corev1.Node, requests []*v1alpha1.FencingRequest, group string, now time.Time) string {
	same := func(t time.Time) time.Time { return t }
	return cmp.Or(annotatedPause(n, now, same).why, Longest(requests, n.Name, group, now, same).why)
}

// Pause returns the node's pause from the cached requests.
func (c *Cache) Pause(node, group string) Pause {
	var all []*v1alpha1.FencingRequest
	for _, key := range []string{node, everyNode} {
		some, err := kube.ByNode[*v1alpha1.FencingRequest](c.GetIndexer(), key)
		if err != nil {
			return Pause{why: "nodefence cannot tell whether the node is paused: " + err.Error()}
		}
		all = append(all, some...)
	}
	return Longest(all, node, group, c.Clock.Now(), c.Clock.FromWallTime)
}

// Pauses lists the pause requests, including expired ones. The API server filters them, so that
// users who may only make other requests cannot slow the final safety check.
func Pauses(ctx context.Context, d dynamic.Interface) ([]*v1alpha1.FencingRequest, error) {
	pauses, err := kube.NewRequestClient(d).Select(ctx, "spec.action="+v1alpha1.Pause)
	unreadable, err := kube.SplitUnreadable(err)
	for _, u := range unreadable {
		pauses = append(pauses, readPartial(u))
	}
	return pauses, err
}

// AnswerPauses grants new pauses, or refuses those that name an unknown group. A pause applies
// even before it is answered.
func (c *Cache) AnswerPauses(ctx context.Context) {
	for _, o := range c.GetStore().List() {
		r, ok := o.(*v1alpha1.FencingRequest)
		if !ok || r.Spec.Action != v1alpha1.Pause || c.wasAnswered(r) {
			continue
		}
		if err := c.answerOne(ctx, r.DeepCopy(), c.judgePause(&r.Spec)); err != nil {
			c.RetryLog.Warn("failed to respond to a pause request; retrying", zap.String("request", r.Name), zap.Error(err))
		}
	}
}

func (c *Cache) judgePause(s *v1alpha1.FencingRequestSpec) fencing.Answer {
	until := s.Until.UTC().Format(time.RFC3339)
	if s.NodeName != "" {
		if _, there := c.Kube.Node(s.NodeName); !there {
			return fencing.Answer{Granted: true, Message: "there is no node with that name yet; if one joins, it is paused until " + until}
		}
	}
	if s.Group != "" && !c.Fleet.HasGroup(s.Group) {
		return fencing.Answer{Message: "the configuration has no group with that name; run nodefence resume, or the pause will apply if you add that group"}
	}
	return fencing.Answer{Granted: true, Message: scope(s) + " is paused until " + until}
}

// SetPause adds a pause to f. The Node's annotation takes precedence over the request.
func (c *Cache) SetPause(f *fencing.NodeFacts, n *corev1.Node, asked Pause) {
	f.Paused = asked.why
	f.PausedUntil = asked.until
	if noted := annotatedPause(n, c.Clock.Now(), c.Clock.FromWallTime); noted.why != "" {
		f.Paused = noted.why
		f.PausedUntil = noted.until
	}
}

// maxReasonBytes bounds a quoted annotation, like a request's reason. The text becomes part of the
// case, which could not be stored if it were too large.
const maxReasonBytes = 500

// annotatedPause returns the pause in the Node's annotations. An invalid end time means no end.
func annotatedPause(n *corev1.Node, now time.Time, ours func(time.Time) time.Time) Pause {
	value, paused := n.Annotations[kube.PausedAnnotation]
	if !paused {
		return Pause{}
	}
	p := Pause{why: "the Node has the annotation " + kube.PausedAnnotation + ": " + fencing.Truncate(value, maxReasonBytes)}
	end, bounded := n.Annotations[kube.PausedUntilAnnotation]
	if !bounded {
		return p
	}
	until, err := time.Parse(time.RFC3339, end)
	switch {
	case err != nil:
		p.why += "; " + kube.PausedUntilAnnotation + " is not a time in the format 2006-01-02T15:04:05Z: " + fencing.Truncate(end, maxReasonBytes)
	case !ours(until).After(now):
		return Pause{}
	default:
		p.until, p.why = ours(until), p.why+", until "+until.UTC().Format(time.RFC3339)
	}
	return p
}

// watchAnnotatedPauses alerts if a new pause annotation is void because of an expired end time. The
// operator may be about to work on the machine.
func (c *Cache) watchAnnotatedPauses() error {
	_, err := c.Kube.Nodes.AddEventHandler(cache.ResourceEventHandlerFuncs{UpdateFunc: func(before, after any) {
		was, ok := before.(*corev1.Node)
		n, also := after.(*corev1.Node)
		if !ok || !also {
			return
		}
		old, paused := was.Annotations[kube.PausedAnnotation]
		value, pauses := n.Annotations[kube.PausedAnnotation]
		if !pauses || paused && old == value || annotatedPause(n, c.Clock.Now(), c.Clock.FromWallTime).why != "" {
			return
		}
		message := fmt.Sprintf("%s is %q, but %s is %s, which is in the past, so nodefence can still fence the node. %s", kube.PausedAnnotation, value, kube.PausedUntilAnnotation, n.Annotations[kube.PausedUntilAnnotation], fencing.ReasonPauseVoid.Remedy(n.Name))
		c.Log.Warn("ALERT: the node is not paused: "+message, zap.String("node", n.Name))
		ref := &corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: n.UID}
		c.Reporter.Event(ref, corev1.EventTypeWarning, string(fencing.ReasonPauseVoid), message)
	}})
	return err
}

package requests

import (
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// forever is the end of an unreadable pause.
var forever = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// readPartial salvages an unreadable request. A pause with a readable scope applies until it is
// deleted, because someone may be working on those nodes. Any other request is ignored.
func readPartial(u kube.Unreadable) *v1alpha1.FencingRequest {
	r := &v1alpha1.FencingRequest{ObjectMeta: metav1.ObjectMeta{Name: u.GetName(), UID: u.GetUID(), ResourceVersion: u.GetResourceVersion(), CreationTimestamp: u.GetCreationTimestamp()}}
	r.Status.Answer = v1alpha1.RequestRefused // This marks it as answered.
	action, _ := u.Text("spec", "action")
	node, saysNode := u.Text("spec", "nodeName")
	group, saysGroup := u.Text("spec", "group")
	if action != v1alpha1.Pause || !saysNode || !saysGroup {
		return r
	}
	by, _ := u.Text("spec", "requestedBy")
	r.Spec = v1alpha1.FencingRequestSpec{
		Action: action, NodeName: node, Group: group, RequestedBy: by,
		Reason: "the request is unreadable, so the pause applies until the request is deleted", Until: &metav1.Time{Time: forever},
	}
	return r
}

func (c *Cache) reportUnreadable(u kube.Unreadable) {
	c.RetryLog.Warn("ALERT: a request is unreadable; if it is a pause, it applies until you delete it, and any other request is ignored", zap.String("request", u.GetName()), zap.Error(u.Err))
	ref := &corev1.ObjectReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingRequest", Name: u.GetName(), UID: u.GetUID()}
	c.Reporter.Event(ref, corev1.EventTypeWarning, "RequestUnusable", "the request is unreadable: "+u.Err.Error())
}

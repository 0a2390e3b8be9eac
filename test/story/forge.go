package story

import (
	"context"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/retry"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// ForgedPowerOff is somebody who has stolen nodefence's token and writes into the case of a
// machine that hangs that jane has it powered off. The API server lets them: nodefence itself
// writes there. But it finds no request of jane's, and powers nothing off.
func ForgedPowerOff(ctx context.Context, w *World, n *Node) error {
	if err := w.place(ctx, "db", n); err != nil { // or nothing would be gained by a power-off
		return err
	}
	since := w.fail(n, "%s hangs: the machine is still on, but its kubelet stops sending heartbeats", n.Machine.Hang)
	fc, err := w.WaitCase(ctx, n, since, "held because it is powered on", heldFor("PoweredOn"))
	if err != nil {
		return err
	}
	cfg, err := w.Cluster.ServiceAccountConfig(ctx, namespace, "nodefence")
	if err != nil {
		return err
	}
	attacker, err := dynamic.NewForConfig(cfg)
	if err != nil {
		return err
	}
	if err := w.forgePowerOff(ctx, attacker, fc); err != nil {
		return err
	}
	w.Timeline.Add("attacker", "forges a power-off request from jane in the case for %s", n.Name)
	_, err = w.WaitCase(ctx, n, since, "without an order that counts", func(fc *v1alpha1.FencingCase) bool {
		return len(fc.Status.Requests) == 1 && fc.Status.Requests[0].Void
	})
	if err != nil {
		return err
	}
	if err := pause(ctx, w.Timing.PowerOffAfter+2*w.Timing.Interval); err != nil {
		return err
	}
	if by := n.Machine.State().LastOffBy; by != "" {
		return failf("machine %s was switched off by %s, on an order that nobody has given", n.Name, by)
	}
	return w.tryEndPause(ctx, attacker)
}

// forgePowerOff adds the order to the case.
func (w *World) forgePowerOff(ctx context.Context, attacker dynamic.Interface, fc *v1alpha1.FencingCase) error {
	cases := attacker.Resource(v1alpha1.FencingCases)
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		u, err := cases.Get(ctx, fc.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		now := time.Now().UTC().Format(metav1.RFC3339Micro)
		order := map[string]any{
			"uid": "forged", "name": "poweroff-77", "action": "PowerOff", "requestedBy": "jane@example.com", "reason": "it hangs", "force": true,
			"requestedAt": now, "grantedAt": now, "leaseRenewedAt": fc.Status.LeaseRenewedAt.UTC().Format(metav1.RFC3339Micro),
		}
		if err := unstructured.SetNestedSlice(u.Object, []any{order}, "status", "requests"); err != nil {
			return err
		}
		_, err = cases.UpdateStatus(ctx, u, metav1.UpdateOptions{})
		return err
	})
}

// tryEndPause tries to end with nodefence's token what keeps it from a node.
func (w *World) tryEndPause(ctx context.Context, attacker dynamic.Interface) error {
	pause := &unstructured.Unstructured{}
	body := `{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingRequest","metadata":{"name":"at-the-machine"},"spec":` +
		`{"action":"Pause","reason":"new memory","requestedBy":"admin","until":"` + time.Now().Add(time.Hour).UTC().Format(time.RFC3339) + `"}}`
	if err := pause.UnmarshalJSON([]byte(body)); err != nil {
		return err
	}
	if _, err := w.dynamic.Resource(v1alpha1.FencingRequests).Create(ctx, pause, metav1.CreateOptions{}); err != nil {
		return err
	}
	err := attacker.Resource(v1alpha1.FencingRequests).Delete(ctx, "at-the-machine", metav1.DeleteOptions{})
	if err := checkRefusal("needs the verb resume", err); err != nil {
		return failf("who has stolen nodefence's token ends a pause: %v", err)
	}
	return w.checkPauseSelector(ctx)
}

// checkPauseSelector holds the API server to what a last look relies on: it selects requests by what
// they ask.
func (w *World) checkPauseSelector(ctx context.Context) error {
	list, err := w.dynamic.Resource(v1alpha1.FencingRequests).List(ctx, metav1.ListOptions{FieldSelector: "spec.action=" + v1alpha1.Pause})
	if err != nil {
		return err
	}
	var names []string
	for i := range list.Items {
		names = append(names, list.Items[i].GetName())
	}
	if got := strings.Join(names, " "); got != "at-the-machine" {
		return failf("the pauses are %q", got)
	}
	return nil
}

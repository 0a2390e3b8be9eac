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

// ForgedPowerOff uses nodefence's token to write a power-off request from jane into the case of a hung machine. The API
// server allows the write, but nodefence must find no matching FencingRequest and leave the machine on.
func ForgedPowerOff(ctx context.Context, w *World, n *Node) error {
	if err := w.place(ctx, "db", n); err != nil { // An empty node would not be powered off anyway.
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
	_, err = w.WaitCase(ctx, n, since, "left with only a void request", func(fc *v1alpha1.FencingCase) bool {
		return len(fc.Status.Requests) == 1 && fc.Status.Requests[0].Void
	})
	if err != nil {
		return err
	}
	if err := pause(ctx, w.Timing.PowerOffAfter+2*w.Timing.Interval); err != nil {
		return err
	}
	if by := n.Machine.State().LastOffBy; by != "" {
		return failf("machine %s was powered off by %s on a forged request", n.Name, by)
	}
	return w.tryEndPause(ctx, attacker)
}

// forgePowerOff adds the forged request to the case's status.
func (w *World) forgePowerOff(ctx context.Context, attacker dynamic.Interface, fc *v1alpha1.FencingCase) error {
	cases := attacker.Resource(v1alpha1.FencingCases)
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		u, err := cases.Get(ctx, fc.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		now := time.Now().UTC().Format(metav1.RFC3339Micro)
		request := map[string]any{
			"uid": "forged", "name": "poweroff-77", "action": "PowerOff", "requestedBy": "jane@example.com", "reason": "it hangs", "force": true,
			"requestedAt": now, "grantedAt": now, "leaseRenewedAt": fc.Status.LeaseRenewedAt.UTC().Format(metav1.RFC3339Micro),
		}
		if err := unstructured.SetNestedSlice(u.Object, []any{request}, "status", "requests"); err != nil {
			return err
		}
		_, err = cases.UpdateStatus(ctx, u, metav1.UpdateOptions{})
		return err
	})
}

// tryEndPause checks that nodefence's token cannot delete a pause.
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
		return failf("delete a pause with nodefence's token: %v", err)
	}
	return w.checkPauseSelector(ctx)
}

// checkPauseSelector checks that the API server can select requests by action. The final safety check relies on this.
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
		return failf("got pauses %q, want at-the-machine", got)
	}
	return nil
}

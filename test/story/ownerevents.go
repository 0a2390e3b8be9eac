package story

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// expectEvents waits for a StatefulSet's runsAgain Event, selecting Events as kubectl describe does. It checks that
// they describe the failover and reveal nothing about the BMCs.
func (o *owner) expectEvents(ctx context.Context, app, from, to string) error {
	w := o.w
	client := o.client
	namespace := o.namespace
	set, err := client.AppsV1().StatefulSets(namespace).Get(ctx, app, metav1.GetOptions{})
	if err != nil {
		return err
	}
	kind, uid := "StatefulSet", string(set.UID)
	selector := client.CoreV1().Events(namespace).GetFieldSelector(&app, &namespace, &kind, &uid).String()
	messages := map[string]string{}
	err = wait.PollUntilContextTimeout(ctx, time.Second, w.stepTimeout(), true, func(ctx context.Context) (bool, error) {
		events, err := client.CoreV1().Events(namespace).List(ctx, metav1.ListOptions{FieldSelector: selector})
		if err != nil {
			return false, err
		}
		for i := range events.Items {
			if e := &events.Items[i]; e.Source.Component == "nodefence" {
				messages[e.Reason] = e.Message
			}
		}
		return messages["RunsAgain"] != "", nil
	})
	if err != nil {
		return failf("got Events %v, want RunsAgain among them: %v", messages, err)
	}
	for _, reason := range []string{"Moves", "RunsAgain"} {
		w.Timeline.Add("owner", "%s: %s", reason, messages[reason])
	}
	moves := fmt.Sprintf("%s-0 ran on %s, which has been unresponsive since ", app, from)
	runs := fmt.Sprintf("%s-0 is running on %s with its volumes, ", app, to)
	if len(messages) > 4 || !strings.HasPrefix(messages["Moves"], moves) || !strings.HasPrefix(messages["RunsAgain"], runs) {
		return failf("got Events %v, want at most 4, with Moves starting with %q and RunsAgain with %q", messages, moves, runs)
	}
	if all := fmt.Sprint(messages); slices.ContainsFunc([]string{"127.0.0.1", "ipmi", "redfish"}, func(s string) bool { return strings.Contains(all, s) }) {
		return failf("the owner's Events reveal a BMC's address or driver: %s", all)
	}
	return nil
}

package tinkerbell

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubeapi"
)

// Rufio asks a BMC every few minutes, and writes only what has changed: a state may be as old
// as that, or older when Rufio is down, and nothing shows it. But it also asks as soon as the
// Machine changes. So a question takes the known state away and leaves a mark with its time:
// what stands there afterwards, together with the mark, is the answer.

// asked is the type of the condition that marks a question.
const markerCondition = "nodefence.io/Asked"

// stampForm has a fixed width, so that later times are greater texts.
const stampForm = "2006-01-02T15:04:05.000000000Z"

// firstLook and longestPause say how often an answer is looked for.
const (
	minPoll = 50 * time.Millisecond
	maxPoll = 400 * time.Millisecond
)

// ask gives the status of a BMC that Rufio has found out after the call.
func refreshStatus(ctx context.Context, c *kubeapi.Client, bmc kubeapi.Name) (status, error) {
	since := c.Now().UTC().Format(stampForm)
	stamp := since
	for again := true; ; {
		if again {
			if err := invalidate(ctx, c, bmc, stamp); err != nil {
				return status{}, err
			}
		}
		for pause := minPoll; ; pause = min(2*pause, maxPoll) {
			select {
			case <-ctx.Done():
			case <-time.After(pause):
			}
			var m machine
			err := c.Get(ctx, machines, bmc.Namespace, bmc.Object, &m)
			if ctx.Err() != nil {
				return status{}, providers.Problemf(fencing.TimedOut, "Tinkerbell did not query the BMC %s in time: check that its Rufio component is running and that proof.timeout is long enough", bmc)
			}
			if err != nil {
				return status{}, err
			}
			answered, ours := m.Status.refreshedSince(since)
			if answered {
				return m.Status, nil
			}
			again = !ours
			if again {
				break // somebody else's question, or an answer to it, has taken the place of ours
			}
		}
		stamp = c.Now().UTC().Format(stampForm)
	}
}

// invalidate takes the known state away.
func invalidate(ctx context.Context, c *kubeapi.Client, bmc kubeapi.Name, stamp string) error {
	return c.Patch(ctx, machines, bmc.Namespace, bmc.Object, map[string]any{"status": map[string]any{
		"powerState": nil,
		"conditions": []any{map[string]any{"type": markerCondition, "status": "True", "message": stamp}},
	}}, "status")
}

package story

import (
	"context"
	"encoding/json"
)

// prediction is the output of `nodefence impact` for one workload.
type prediction struct {
	Kind, Name, Outcome string
	Stuck               int
	Down                struct{ Seconds int }
}

// predictImpact records the predicted impact of losing all the nodes together, for comparison with the actual failover.
func (w *World) predictImpact(ctx context.Context, nodes ...*Node) error {
	if w.embedded != nil {
		return nil // The command needs the nodefence binary.
	}
	args := []string{"impact", "--kubeconfig", w.Cluster.Kubeconfig(), "-o", "json"}
	for _, n := range nodes {
		args = append(args, n.Name)
	}
	out, err := output(ctx, w.binary, args...)
	if err != nil {
		return err
	}
	var loss struct{ Workloads []prediction }
	if err := json.Unmarshal([]byte(out), &loss); err != nil {
		return failf("nodefence impact -o json: %v in %s", err, out)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range loss.Workloads {
		w.predictions[f.Name] = f
	}
	return nil
}

func (w *World) predictionFor(app string) prediction {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.predictions[app]
}

// checkFailedOver checks that the prediction matches the successful failover of a single-pod StatefulSet.
func (f prediction) checkFailedOver(app string) error {
	if f.Name != app || f.Kind != "StatefulSet" || f.Outcome != "Interrupted" || f.Stuck != 0 {
		return failf("%s failed over, but nodefence impact predicted %+v, want an Interrupted StatefulSet with no stuck pods", app, f)
	}
	return nil
}

// showPredictedDowntime adds the prediction to the timeline. There is none before a machine's first periodic check.
func (w *World) showPredictedDowntime(app string) {
	if seconds := w.predictionFor(app).Down.Seconds; seconds > 0 {
		w.Timeline.Add("scenario", "nodefence impact predicted about %d s of downtime", seconds)
	}
}

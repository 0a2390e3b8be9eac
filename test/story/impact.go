package story

import (
	"context"
	"encoding/json"
	"time"
)

// prediction is what `nodefence impact` says of a workload before its node is lost.
type prediction struct {
	Kind, Name, Outcome string
	Stuck               int
	Down                struct{ Seconds int }
}

// predictImpact asks what the loss of these nodes costs, all at once. Whatever then moves is held against it.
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

// predictionFor is what was foretold of a workload.
func (w *World) predictionFor(app string) prediction {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.predictions[app]
}

// checkFailedOver holds what was foretold of a StatefulSet of one pod against that it ran elsewhere.
func (f prediction) checkFailedOver(app string) error {
	if f.Name != app || f.Kind != "StatefulSet" || f.Outcome != "Interrupted" || f.Stuck != 0 {
		return failf("the workload %s ran elsewhere, and nodefence impact had said %+v", app, f)
	}
	return nil
}

// checkDowntime looks at how long it took. What is foretold is a median, and podgc's 20 s are chance. Of a machine that nodefence
// has not surveyed yet it promises nothing.
func (w *World) checkDowntime(app string, took time.Duration) error {
	f := w.predictionFor(app)
	predicted := time.Duration(f.Down.Seconds) * time.Second
	if predicted == 0 {
		return nil
	}
	if took > 2*predicted+20*time.Second {
		return failf("the workload %s was down for %s, and nodefence impact had said %s", app, took, predicted)
	}
	w.Timeline.Add("scenario", "nodefence impact predicted about %d s of downtime", f.Down.Seconds)
	return nil
}

package tinkerbell

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/rand"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubeapi"
)

// runJob creates a Job with one power action, and waits until Rufio has completed it. It deletes a Job that does not
// complete in time, which could otherwise power off a node that has since recovered (S5). The condition Running is not
// enough, because Rufio sets it while the Job's Task still waits for a worker.
func runJob(ctx context.Context, c *kubeapi.Client, bmc kubeapi.Name, action string) error {
	// A client-side name lets us delete the Job even if the response is lost.
	name := "nodefence-" + action + "-" + rand.String(10)
	err := c.Create(ctx, jobs, bmc.Namespace, map[string]any{
		"apiVersion": jobs.GroupVersion().String(), "kind": "Job",
		"metadata": map[string]any{"name": name, "labels": map[string]any{"app.kubernetes.io/managed-by": "nodefence"}},
		"spec": map[string]any{
			"machineRef": map[string]any{"namespace": bmc.Namespace, "name": bmc.Object},
			"tasks":      []any{map[string]any{"powerAction": action}},
		},
	})
	if kubeapi.IsLost(err) {
		return withdraw(ctx, c, bmc, name, err)
	}
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, jobTimeout(ctx))
	defer cancel()
	for poll := minPoll; ; poll = min(2*poll, maxPoll) {
		pause := poll
		switch s, err := jobStatus(waiting, c, bmc.Namespace, name); {
		case err != nil:
			pause = max(pause, providers.ProblemOf(err).RetryAfter)
		case s.is("Failed"):
			f, _ := find(s.Conditions, "Failed")
			return providers.Problemf(fencing.Failed, "Tinkerbell's Job %s failed: %s; see its Task for details", name, f.Message)
		case s.is("Completed"):
			return nil
		}
		select {
		case <-waiting.Done():
			return withdraw(ctx, c, bmc, name, providers.Problemf(fencing.TimedOut, "Tinkerbell did not complete the Job in time, but may have executed it: check that its Rufio component is running, that the BMC obeys, and that --rufio-max-concurrent-reconciles and powerOff.timeout are high enough"))
		case <-time.After(pause):
		}
	}
}

// withdraw deletes an unfinished Job, and returns cause with the outcome. Kubernetes then deletes its Task. Rufio may
// have executed it already, so the result is neither refused nor throttled, and the command is not repeated.
func withdraw(ctx context.Context, c *kubeapi.Client, bmc kubeapi.Name, name string, cause error) error {
	// Try briefly even after the deadline.
	end, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(time.Until(end), 100*time.Millisecond))
	defer cancel()
	for {
		err := c.Delete(ctx, jobs, bmc.Namespace, name)
		if err == nil || kubeapi.IsNotFound(err) {
			return providers.Problemf(providers.KindOf(cause), "%v. The Job %s could have run later, so nodefence deleted it", cause, name)
		}
		p := providers.ProblemOf(err)
		pause := max(p.RetryAfter, maxPoll)
		if !p.Throttled || pause >= time.Until(end) {
			return providers.Problemf(providers.KindOf(cause), "nodefence could not delete the Job %s/%s: delete it yourself, or it will run later (%v; %v)", bmc.Namespace, name, cause, err)
		}
		time.Sleep(pause)
	}
}

// jobTimeout returns how long to wait for a Job, leaving time to withdraw it.
func jobTimeout(ctx context.Context) time.Duration {
	end, _ := ctx.Deadline() // every call has one
	left := time.Until(end)
	return left - min(left/4, 2*time.Second)
}

func jobStatus(ctx context.Context, c *kubeapi.Client, namespace, name string) (job, error) {
	var o struct {
		Status job `json:"status"`
	}
	err := c.Get(ctx, jobs, namespace, name, &o)
	return o.Status, err
}

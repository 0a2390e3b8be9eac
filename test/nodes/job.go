package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/test/nodes/internal/artifacts"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// jobVariable names the file from which a child process reads its job.
const jobVariable = "NODEFENCE_LAB_JOB"

// job is the work of one child process: either to build the snapshot of a setup, or to run a fault.
type job struct {
	Testbed          testbed.Config
	Release, Earlier artifacts.Release
	Setup            setup
	// SaveTo is the directory for the snapshot.
	SaveTo string
	Fault  string
	Random randomOptions
	// Parallel is the number of faults that may run concurrently.
	Parallel int
}

// release returns the version that a setup installs, if any.
func (j job) release(s setup) artifacts.Release {
	switch s {
	case byManifests, byHelm:
		return j.Release
	case earlierVersion:
		return j.Earlier
	}
	return artifacts.Release{}
}

func runJob(ctx context.Context, path string) error {
	r := &run{}
	if err := readJSON(path, &r.job); err != nil {
		return err
	}
	timeline, err := os.Create(filepath.Join(r.Testbed.Dir, "timeline.log"))
	if err != nil {
		return err
	}
	defer timeline.Close()
	r.log = log.New(io.MultiWriter(timeline, os.Stdout), "", log.Ltime)
	r.ctx, r.fail = context.WithCancelCause(ctx)
	defer r.fail(nil)

	r.logf("starting the cluster")
	timer := time.AfterFunc(stepTimeout, func() { r.fail(errors.New("the cluster did not start in time")) })
	r.bed, err = testbed.Start(r.ctx, r.Testbed, r.fail)
	timer.Stop()
	if err != nil {
		return errors.Join(err, context.Cause(r.ctx))
	}
	defer r.bed.Close()
	if r.dynamic, err = dynamic.NewForConfig(r.bed.REST); err != nil {
		return err
	}
	if r.SaveTo != "" {
		return r.buildSnapshot(ctx)
	}
	selected, err := selectFaults([]string{r.Fault})
	if err != nil {
		return err
	}
	return writeJSON(filepath.Join(r.Testbed.Dir, resultFile), r.runFault(ctx, selected[0]))
}

func (r *run) buildSnapshot(ctx context.Context) error {
	stopObserving := r.observe()
	r.install()
	stopObserving()
	if err := context.Cause(r.ctx); err != nil {
		r.saveEvidence(ctx)
		return err
	}
	r.logf("saving the snapshot")
	saving, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := r.bed.Save(saving, r.SaveTo); err != nil {
		return err
	}
	return r.bed.RemoveState()
}

// afterRestore delays each fault. To nodefence, a snapshot is a gap in the power watch, so a machine whose last heartbeat came within
// 30 seconds of the restore would get the long proof window. Heartbeats are 10 seconds apart.
const afterRestore = 45 * time.Second

func (r *run) runFault(ctx context.Context, f fault) result {
	stopObserving := r.observe()
	if f.mode != "" {
		r.setMode(f.mode)
	}
	r.awaitSteady()
	if r.hasNodefence() {
		r.watchFor(afterRestore)
	}
	f.run(r)
	r.saveEvidence(ctx)
	stopObserving()
	failure := context.Cause(r.ctx)
	r.bed.Close()

	res := r.result(f)
	var err error
	if res.Check, err = r.bed.Writes.Check(); err == nil {
		r.logf("checker: %d writers, %d overlaps, %d of %d acknowledged records lost", len(res.Check.Writers), len(res.Check.Overlaps), res.Check.Lost, res.Check.Acknowledged)
		err = f.judge(res)
	}
	if err = errors.Join(failure, err); err == nil {
		err = r.bed.RemoveState()
	}
	if err != nil {
		res.Error = err.Error()
		r.logf("FAILED: %v", err)
	}
	return res
}

// saveEvidence stores what the cluster knows next to the logs. It also works after a failure.
func (r *run) saveEvidence(ctx context.Context) {
	commands := map[string]string{"cluster.txt": "kubectl get nodes,pods,events -A -o wide"}
	if r.hasNodefence() {
		commands["cases.yaml"] = "kubectl get fencingcases,fencingmachines -o yaml"
		commands["nodefence.log"] = "kubectl logs -n nodefence -l app.kubernetes.io/name=nodefence --prefix --tail=-1 --ignore-errors"
	}
	for file, line := range commands {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		_ = r.command(ctx, r.Release, fmt.Sprintf("%s >%s 2>&1", line, file)).Run() // the file holds the error
		cancel()
	}
}

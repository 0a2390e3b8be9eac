package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// This file plays the user of nodefence drill.

// drill is one run of the command, and how it must end.
type drill struct {
	// fault is the value of --fault.
	fault string
	// inject and repair follow the instructions that the command prints. repair is nil if the machine must stay as it is.
	inject, repair action
	// status is the exit status, and cause the cause in the result.
	status int
	cause  string
}

// drillResult is the part of the command's JSON output that the lab checks.
type drillResult struct {
	Cause, Message string
	Seconds        map[string]int
}

var (
	powerLossDrill = drill{fault: "power-loss", inject: (*run).losePower, repair: (*run).restorePower}
	hangDrill      = drill{fault: "hang", inject: (*run).panicKernel, repair: (*run).restorePower}
	passwordDrill  = drill{fault: "power-loss", status: 2, cause: "CredentialsRefused", inject: func(r *run, m *testbed.Machine) {
		r.changePassword(m)
		r.losePower(m)
	}}
)

// run prepares the writer's node as the command says, and drills it.
func (d drill) run(r *run) {
	m := r.begin()
	// Without arguments, the writer's image behaves like the pause image.
	command := fmt.Sprintf("nodefence drill %s --fault %s --image lab.test/ledger:1 -o json", m.Name(), d.fault)
	r.shell("(" + command + " 2>&1 || test $? = 1) | grep 'kubectl drain " + m.Name() + "'")
	r.shell("kubectl drain " + m.Name() + " --ignore-daemonsets --delete-emptydir-data")
	r.awaitNewWriter()
	r.doWithin(2*stepTimeout, "$ "+command, func(ctx context.Context) error { return d.follow(ctx, r, m, command) })
	if d.repair == nil {
		r.expectUntouched(m)
		r.shell("kubectl -n nodefence get pods -l nodefence.io/drill | grep Terminating")
		r.restorePower(m)
	}
	r.shell("until kubectl -n nodefence get pods,statefulsets,leases -l nodefence.io/drill 2>&1 | grep 'No resources found'; do sleep 5; done")
	r.shell("kubectl uncordon " + m.Name() + " | grep -v already")
	r.awaitNodes()
}

// follow runs the command, does what it says, and checks its result.
func (d drill) follow(ctx context.Context, r *run, m *testbed.Machine, command string) error {
	cmd := r.command(ctx, r.Release, "exec "+command)
	var out bytes.Buffer
	cmd.Stdout = &out
	progress, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		line := lines.Text()
		r.logf("  drill: %s", line)
		switch {
		case strings.HasPrefix(line, "Now cut the power") || strings.HasPrefix(line, "Now hang"):
			r.begin()
			d.inject(r, m)
		case strings.Contains(line, "Now power the machine on") && d.repair != nil:
			d.repair(r, m)
		}
	}
	exit := cmd.Wait()
	var result drillResult
	if err := json.Unmarshal(out.Bytes(), &result); err != nil {
		return errors.Join(exit, fmt.Errorf("read the result: %w", err))
	}
	r.logf("  drill: cause=%q seconds=%v: %s", result.Cause, result.Seconds, result.Message)
	if status := cmd.ProcessState.ExitCode(); status != d.status || result.Cause != d.cause {
		return fmt.Errorf("got the status %d and the cause %q, want %d and %q", status, result.Cause, d.status, d.cause)
	}
	return d.checkTimes(r, result)
}

// checkTimes compares the reported time of the taint with the observer's.
func (d drill) checkTimes(r *run, result drillResult) error {
	for _, step := range []string{"proof", "taint", "podRunning", "nodeReady", "taintRemoved"} {
		if _, timed := result.Seconds[step]; timed != (d.status == 0) {
			return fmt.Errorf("got a time for %s: %t, want %t", step, timed, d.status == 0)
		}
	}
	if d.status != 0 {
		return nil
	}
	taints := r.seen.all()
	if len(taints) != 1 {
		return fmt.Errorf("got %d taints, want 1", len(taints))
	}
	// The command counts from the last heartbeat, and a kubelet sends one every 10 s.
	const tolerance = 15 * time.Second
	reported, seen := time.Duration(result.Seconds["taint"])*time.Second, taints[0].At.Sub(r.began)
	if (reported - seen).Abs() > tolerance {
		return fmt.Errorf("got the taint after %s, but the lab saw it after %s", reported, seen.Round(time.Second))
	}
	return nil
}

package story

import (
	"bytes"
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"
)

// Check runs `nodefence check` on the healthy cluster. Every machine must be reachable, identified and on.
func Check(ctx context.Context, w *World) error {
	w.Timeline.Title("nodefence check", "Before any failure, verify that each node's machine is reachable, has the expected identity and is powered on.")
	table, err := w.check(ctx, "table")
	if err != nil {
		return err
	}
	w.Timeline.Text(table)
	out, err := w.check(ctx, "json")
	if err != nil {
		return err
	}
	var rows []struct {
		Node, Identity, Power string
		Fenceable             bool
	}
	if err := json.Unmarshal([]byte(out), &rows); err != nil {
		return failf("nodefence check -o json: %v in %s", err, out)
	}
	if len(rows) != len(w.Nodes) {
		return failf("nodefence check has %d rows for %d nodes", len(rows), len(w.Nodes))
	}
	for _, r := range rows {
		if w.Nodes[r.Node] == nil || r.Identity != "Proved" || r.Power != "On" || !r.Fenceable {
			return failf("nodefence check: got %+v, want a known node that is Proved, On and fenceable", r)
		}
	}
	return nil
}

func (w *World) check(ctx context.Context, format string) (string, error) {
	return output(ctx, w.binary, "check", "--config", w.configFile(), "--kubeconfig", filepath.Join(w.Cluster.Dir, "nodefence.kubeconfig"), "-o", format)
}

// ShowCases shows what `kubectl get fencingcases` prints.
func (w *World) ShowCases(ctx context.Context) error {
	out, err := output(ctx, w.Cluster.Binaries().Kubectl, "--kubeconfig", w.Cluster.Kubeconfig(), "get", "fencingcases")
	if err != nil {
		return err
	}
	w.Timeline.Text("\n$ kubectl get fencingcases\n" + out)
	return nil
}

// showHistory shows what `nodefence history` prints.
func (w *World) showHistory(ctx context.Context) error {
	out, err := output(ctx, w.binary, "history", "--kubeconfig", w.Cluster.Kubeconfig())
	if err != nil {
		return err
	}
	w.Timeline.Text("\n$ nodefence history\n" + out)
	return nil
}

// output runs a command and returns its standard output.
func output(ctx context.Context, path string, args ...string) (string, error) {
	return outputOf(ctx, "", path, args...)
}

// outputOf is like output, and passes input on standard input.
func outputOf(ctx context.Context, input, path string, args ...string) (string, error) {
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = append(cmd.Environ(), "KUBECONFIG=/dev/null") // nodefence manifests must not find the developer's cluster.
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &out
	cmd.Stderr = &errs
	if err := cmd.Run(); err != nil {
		return "", failf("%s %v: %v\n%s%s", filepath.Base(path), args, err, out.String(), errs.String())
	}
	return out.String(), nil
}

package story

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// FollowAsViewer checks that a read-only user can follow a power loss with the CLI alone, from detection to the
// post-mortem.
func FollowAsViewer(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Power loss on "+n.Name+", followed from a terminal", "A user with read-only access follows the case with status, explain, history, report and replay.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	ada, err := w.newUser(ctx, "ada@example.com", "nodefence-viewer")
	if err != nil {
		return err
	}
	if err := ada.expectOutput(ctx, []string{"IF THE NODE FAILED NOW"}, "explain", n.Name); err != nil {
		return err
	}
	seen, stop, err := ada.watchStatus(ctx)
	if err != nil {
		return err
	}
	defer stop()
	since := w.fail(n, "%s loses power", n.Machine.PowerLoss)
	if err := w.awaitFailover(ctx, n, app, since); err != nil {
		return err
	}
	if err := ada.expectOutput(ctx, []string{n.Name, "Tainted", "repair the machine"}, "status"); err != nil {
		return err
	}
	if err := ada.expectOutput(ctx, []string{"The node is fenced", "S1", "consecutive Off readings"}, "explain", n.Name); err != nil {
		return err
	}
	if err := w.restore(ctx, n, since, n.Machine.PowerRestore); err != nil {
		return err
	}
	fc, err := w.newestCase(ctx, n.Name, since)
	if err != nil {
		return err
	}
	for _, look := range []struct {
		words []string
		args  []string
	}{
		{[]string{fc.Name, "tainted after"}, []string{"history", "--node", n.Name}},
		{[]string{"# Node " + n.Name, "tainted the node", "StatefulSet default/" + app, "Mode"}, []string{"report", fc.Name}},
		{[]string{"→ Taint", "none changed"}, []string{"replay", fc.Name}},
		{[]string{"None: every node is Ready"}, []string{"status"}},
	} {
		if err := ada.expectOutput(ctx, look.words, look.args...); err != nil {
			return err
		}
	}
	if err := ada.replayFromFile(ctx, fc.Name); err != nil {
		return err
	}
	if text := seen(); !strings.Contains(text, "Suspected") || !strings.Contains(text, "Tainted") {
		return failf("nodefence status --watch did not show both Suspected and Tainted:\n%s", text)
	}
	if err := ada.run(ctx, "pause", n.Name, "--for", "1h", "--reason", "because"); err == nil {
		return failf("a read-only user paused a node, want a refusal")
	}
	return nil
}

// expectOutput runs a nodefence command, and checks that its output contains all the words, ignoring case.
func (p user) expectOutput(ctx context.Context, words []string, args ...string) error {
	p.w.Timeline.Add("operator", "%s: nodefence %s", p.name, strings.Join(args, " "))
	out, err := output(ctx, p.w.binary, append(args, "--kubeconfig", p.kubeconfig)...)
	if err != nil {
		return err
	}
	p.w.Timeline.Text(out)
	for _, word := range words {
		if !strings.Contains(strings.ToLower(out), strings.ToLower(word)) {
			return failf("nodefence %s did not print %q:\n%s", strings.Join(args, " "), word, out)
		}
	}
	return nil
}

// replayFromFile exports the case, replays it offline, and verifies the scenario file that the replay saves.
func (p user) replayFromFile(ctx context.Context, name string) error {
	dir, err := os.MkdirTemp(p.w.Cluster.Dir, "replay-")
	if err != nil {
		return err
	}
	kept, err := output(ctx, p.w.Cluster.Binaries().Kubectl, "--kubeconfig", p.kubeconfig, "get", "fencingcase", name, "-o", "json")
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "case.json")
	saved := filepath.Join(dir, "story.txt")
	if err := os.WriteFile(file, []byte(kept), 0o600); err != nil {
		return err
	}
	out, err := output(ctx, p.w.binary, "replay", file, "--save", saved, "-o", "json")
	if err != nil {
		return err
	}
	var replayed []struct{ Same bool }
	if err := json.Unmarshal([]byte(out), &replayed); err != nil || len(replayed) < 5 {
		return failf("replay: got %d decisions and error %v, want at least 5 decisions: %s", len(replayed), err, out)
	}
	_, err = output(ctx, p.w.binary, "simulate", "--verify", saved)
	return err
}

// watchStatus runs status --watch until stop is called. seen returns the output so far.
func (p user) watchStatus(ctx context.Context) (seen func() string, stop func(), err error) {
	path := filepath.Join(p.w.Cluster.Dir, "watched.txt")
	file, err := os.Create(path)
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.CommandContext(ctx, p.w.binary, "status", "--watch", "--kubeconfig", p.kubeconfig)
	cmd.Stdout = file
	cmd.Stderr = file
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 10 * time.Second
	if err := cmd.Start(); err != nil {
		return nil, nil, err
	}
	stop = func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
		_ = file.Close()
	}
	return func() string { text, _ := os.ReadFile(path); return string(text) }, stop, nil
}

package simulation

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/health"
)

// These tests cover the leader's report of which FencingMachines are current, on which nodefence check --wait relies.

// withReportedChecks runs a scenario with and without the power watch, once every machine has been checked.
func withReportedChecks(t *testing.T, scenario func(*world, *process)) {
	t.Helper()
	for name, config := range map[string]string{"unwatched": surveying("15m"), "watched": surveying("15m") + watchConfig} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = config
				w.election.Running = func() health.Running { return health.Running{Version: "test"} }
				p := w.start()
				w.expectCurrentResult("node-1", "the start", time.Minute+surveyLag, "True Ready")
				w.run(time.Minute)
				scenario(w, p)
			})
		})
	}
}

// surveyLag covers the ticks and the renewals between a change and the Lease.
const surveyLag = 30 * time.Second

func (w *world) reportedChecks() health.Checks {
	o, _ := w.api.get(leasesResource, electionNamespace, w.election.Name)
	if l, ok := o.(*coordinationv1.Lease); ok {
		return kube.LeaderChecks(l)
	}
	return health.Checks{}
}

// isCurrent reports whether the leader says that the node's result accounts for every change until since.
func (w *world) isCurrent(node string, since time.Time) bool {
	checks := w.reportedChecks()
	return checks.AsOf.After(since) && checks.Omitted == 0 && !slices.Contains(checks.Unchecked, node)
}

// expectCurrentResult checks the first result that the leader calls current after a change that has just been made.
func (w *world) expectCurrentResult(node, change string, within time.Duration, want string) {
	w.t.Helper()
	since := time.Now()
	w.await(within, "a current result after "+change, func() bool { return w.isCurrent(node, since) })
	if got := w.fenceable(node); got != want {
		w.t.Errorf("after %s: the leader calls the result %q current, want %q", change, got, want)
	}
}

func (w *world) expectNoCurrentResult(node, while string, d time.Duration) {
	w.t.Helper()
	since := time.Now()
	if w.until(d, func() bool { return w.isCurrent(node, since) }) {
		w.t.Errorf("the leader calls the result %q current while %s", w.fenceable(node), while)
	}
}

func TestNoResultFromBeforeAChangeIsCurrent(t *testing.T) {
	t.Parallel()
	withReportedChecks(t, func(w *world, p *process) {
		for _, wait := range []time.Duration{0, 7 * time.Second, 19 * time.Second} { // The Secrets are polled every 30 s.
			w.run(wait)
			w.storeBMCPassword("a wrong one")
			w.expectCurrentResult("node-1", "a wrong password", 4*time.Minute, "False CredentialsRefused")
			w.storeBMCPassword(password)
			w.expectCurrentResult("node-1", "the right password", 4*time.Minute, "True Ready")
		}
		p.reload(strings.Replace(w.config, "name: bmc}", "name: misspelled}", 1))
		w.expectCurrentResult("node-1", "a wrong file", 4*time.Minute, "False Misconfigured")
		p.reload(w.config)
		w.expectCurrentResult("node-1", "the right file", 4*time.Minute, "True Ready")

		if err := p.stop(); err != nil {
			w.t.Fatal(err)
		}
		w.storeBMCPassword("a wrong one")
		w.start()
		w.expectCurrentResult("node-1", "a wrong password without a leader", 4*time.Minute, "False CredentialsRefused")
	})
}

func TestCachedSecretKeepsResultsFromBeingCurrent(t *testing.T) {
	t.Parallel()
	withReportedChecks(t, func(w *world, _ *process) {
		w.failCalls("", "secrets", errors.New("etcd has no leader"))
		w.storeBMCPassword("a wrong one")
		w.expectNoCurrentResult("node-1", "it cannot read the Secret", 3*time.Minute)
		w.intercept(nil)
		w.expectCurrentResult("node-1", "the outage", 4*time.Minute, "False CredentialsRefused")
	})
}

func TestUnstoredResultIsNotCurrent(t *testing.T) {
	t.Parallel()
	withReportedChecks(t, func(w *world, _ *process) {
		w.failCalls("", "fencingmachines", errors.New("etcd has no leader"))
		w.storeBMCPassword("a wrong one")
		w.expectNoCurrentResult("node-1", "it cannot store the failure", 150*time.Second)
		w.intercept(nil)
		w.expectCurrentResult("node-1", "the outage", 3*time.Minute, "False CredentialsRefused")
	})
}

func TestNodeThatWasDownDuringAChangeIsNotCurrent(t *testing.T) {
	t.Parallel()
	withReportedChecks(t, func(w *world, _ *process) {
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.storeBMCPassword("a wrong one")
		w.expectCurrentResult("node-2", "a wrong password", 4*time.Minute, "False CredentialsRefused")
		w.expectNoCurrentResult("node-1", "the node is down", time.Minute)
		w.boot("node-1")
		w.expectCurrentResult("node-1", "its return", 10*time.Minute, "False CredentialsRefused")
	})
}

func TestLeaseNamesFewUncheckedNodes(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		const nodes = 3 * health.MaxUnchecked
		w.addNodes(nodes)
		w.config = surveying("15m")
		w.election.Running = func() health.Running { return health.Running{Version: "test"} }
		w.start()
		w.await(time.Minute, "the first report", func() bool { return !w.reportedChecks().AsOf.IsZero() })
		if got := w.reportedChecks(); len(got.Unchecked) != health.MaxUnchecked || got.Omitted == 0 {
			t.Errorf("got %d names and %d omitted, want %d and a count of the others", len(got.Unchecked), got.Omitted, health.MaxUnchecked)
		}
		w.await(2*time.Minute, "every node checked", func() bool { return len(w.reportedChecks().Unchecked) == 0 })
	})
}

// The kubelet updates a mounted Secret 60 to 90 seconds after its previous update. No result is current before the change arrives.
func TestMountedSecretIsNotCurrentBeforeTheKubeletUpdatesIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, value string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(value), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	inWorld(t, func(w *world) {
		write("username", "operator")
		write("password", password)
		w.config = strings.Replace(surveying("15m"), "secret: {namespace: nodefence, name: bmc}", "directory: "+dir, 1)
		w.election.Running = func() health.Running { return health.Running{Version: "test"} }
		w.start()
		w.expectCurrentResult("node-1", "the start", 5*time.Minute, "True Ready")
		w.run(time.Minute)
		changed := time.Now()
		if w.until(75*time.Second, func() bool { return w.isCurrent("node-1", changed) }) {
			w.t.Fatalf("the leader calls the result %q current %s after the Secret has changed, before the kubelet has updated the files", w.fenceable("node-1"), time.Since(changed))
		}
		write("password", "a wrong one")
		w.await(4*time.Minute, "a current result", func() bool { return w.isCurrent("node-1", changed) })
		if got := w.fenceable("node-1"); got != "False CredentialsRefused" {
			t.Errorf("the leader calls the result %q current, want the rejected password", got)
		}
	})
}

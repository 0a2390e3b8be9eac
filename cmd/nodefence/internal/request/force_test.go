package request

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// forceEffect is what --force does about an obstacle.
type forceEffect string

const (
	noObstacle      forceEffect = "no obstacle"
	overridden      forceEffect = "overridden"
	neverOverridden forceEffect = "never overridden"
)

// obstacle is a situation that may keep a request from failing a node over.
type obstacle struct {
	// words name it in the help.
	words string
	// steps follow a hang of one minute.
	steps string
	// observe, if set, adds what a scenario cannot say. Only the answer to the request then counts.
	observe func(*fencing.Observation)
}

var obstacles = []obstacle{
	{words: "Observe mode", steps: "policy mode=Observe"},
	{words: "which nodes are unresponsive", steps: "cluster late=8 unnoticed=8"},
	{words: "claims by other fencers", steps: "node claimed=kured"},
	{words: "a cordon", steps: "policy hold-cordoned=true\nnode cordoned=true"},
	{words: "a pause", steps: "node paused=by_me"},
	{words: "renewing its Lease", steps: "kubelet starts"},
	{words: "power-off budget", steps: "cluster in-action=1"},
	{words: "storms", steps: "cluster not-ready=6"},
	{words: "quorum check", steps: "control-plane members=3 sound=1 api-servers=1"},
	{words: "restarting or suspended", steps: "bmc last-reset=true\nrun 20s\nmachine reset boot=10m"},
	{words: "runs another Node", observe: func(o *fencing.Observation) { o.Successor = fencing.Successor{Node: "node-9", SeenAt: o.Now} }},
	{words: "local disks", steps: "bmc local-disks=its_SSD"},
	{words: "reports the machine as on", steps: "bmc ok"},
	{words: "still answers", observe: func(o *fencing.Observation) { o.Port.Answering, o.Port.AnsweredAt = true, o.Now }},
	{words: "nodefence's leader", observe: func(o *fencing.Observation) { o.Node.HostsController = true }},
}

// yields reports whether the request gets past the obstacle. setup makes the request necessary.
func (o obstacle) yields(t *testing.T, setup, request string) (passed bool) {
	t.Helper()
	w := scenario.New()
	w.Watch(func(in journal.Input, d fencing.Decision) {
		if o.observe == nil {
			passed = passed || slices.ContainsFunc(d.Actions, func(a fencing.Action) bool { return a.Kind == fencing.ActionTaint })
			return
		}
		o.observe(&in.Observation)
		answers := fencing.Decide(in.Policy, in.Case, in.Observation).Answers
		passed = passed || slices.ContainsFunc(answers, func(a fencing.Answer) bool { return a.Granted })
	})
	if out, err := w.Exec(strings.Join([]string{"driver ipmi", setup, "machine hangs", "run 1m", o.steps, "run 10s", request, "run 3m\n"}, "\n")); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return passed
}

func TestHelpOfForceNamesWhatItOverrides(t *testing.T) {
	for name, c := range map[string]struct{ setup, request string }{
		"confirm-off": {"bmc fails=Unreachable", "ask ConfirmOff"},
		"fence":       {"", "ask PowerOff"},
	} {
		all := Commands()
		help := all[slices.IndexFunc(all, func(c *cobra.Command) bool { return c.Name() == name })].Long
		_, help, _ = strings.Cut(strings.Join(strings.Fields(help), " "), "--force overrides all of the following:")
		list, never, _ := strings.Cut(help, "--force never overrides")
		for _, o := range obstacles {
			var claimed, actual forceEffect
			switch {
			case strings.Contains(list, o.words):
				claimed = overridden
			case strings.Contains(never, o.words):
				claimed = neverOverridden
			default:
				claimed = noObstacle
			}
			switch {
			case o.yields(t, c.setup, c.request):
				actual = noObstacle
			case o.yields(t, c.setup, c.request+" force=true"):
				actual = overridden
			default:
				actual = neverOverridden
			}
			if claimed != actual {
				t.Errorf("%s, %s: the help says %q, but the decisions show %q", name, o.words, claimed, actual)
			}
		}
	}
}

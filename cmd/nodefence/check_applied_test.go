package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/controller/leader/health"
)

// differences returns the findings about what the cluster runs that are not ok, and the exit status.
func (c *runningCluster) differences(t *testing.T, file string, flags ...string) (found []installation.Finding, status int) {
	t.Helper()
	out, status := c.check(t, file, append(flags, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), &found); err != nil || found[len(found)-1].What != "protected nodes" {
		t.Fatalf("got the error %v, want findings that end with the protected nodes:\n%s", err, out)
	}
	compared := []string{"installed configuration", "installed image", "the leader's build", "the leader's configuration", "mode of each node"}
	return slices.DeleteFunc(found, func(f installation.Finding) bool {
		return f.Status == installation.OK || !slices.Contains(compared, f.What)
	}), status
}

// A difference must not fail a check without --wait, because CI runs that one before GitOps applies the change.
func TestCheckComparesTheClusterWithTheFile(t *testing.T) {
	edited := func(old, replacement string) string { return strings.Replace(appliedConfig, old, replacement, 1) }
	builds := func(leaderVersion, leaderCommit, version, commit string) func(*runningCluster) {
		return func(c *runningCluster) {
			c.leader.Version, c.leader.Commit = leaderVersion, leaderCommit
			cli.Build.Version, cli.Build.Commit = version, commit
		}
	}
	for name, k := range map[string]struct {
		change func(*runningCluster)
		// want is a part of a difference, or empty if there is none.
		want string
	}{
		"the same":               {func(*runningCluster) {}, ""},
		"rewritten":              {func(c *runningCluster) { c.load("# by Helm\n"+edited("mode: Confirm", `mode: "Confirm"`), "Confirm") }, ""},
		"a rollback":             {func(c *runningCluster) { c.load(edited("Confirm", "Observe"), "Observe") }, "differs from the file in groups"},
		"another address":        {func(c *runningCluster) { c.load(edited(":3", ":4"), "Confirm") }, "differs from the file in groups"},
		"an invalid ConfigMap":   {func(c *runningCluster) { c.load(appliedConfig+"later: key\n", "Confirm") }, "not valid for this version"},
		"no ConfigMap":           {func(c *runningCluster) { c.configuration = "" }, "no ConfigMap"},
		"a forbidden ConfigMap":  {func(c *runningCluster) { c.forbidden = "configmaps" }, "allowed to read"},
		"another tag":            {func(c *runningCluster) { c.image += "2" }, "nodefence:mine2, but"},
		"a stalled rollout":      {func(c *runningCluster) { c.stalled = true }, "has not finished"},
		"a pending reload":       {func(c *runningCluster) { c.configuration += "# changed\n" }, "has not loaded"},
		"another mode":           {func(c *runningCluster) { c.mode = "Observe" }, "node-1, node-2"},
		"an unchecked node":      {func(c *runningCluster) { c.fenceable = "" }, "group and mode: node-1"},
		"a node that is down":    {func(c *runningCluster) { c.fenceable, c.ready = "", "Unknown" }, ""},
		"an earlier leader":      {func(c *runningCluster) { c.leader = &health.Running{} }, "runs an unknown build"},
		"another commit":         {builds("v1", "aaaa", "v1", "bbbb"), "runs commit aaaa, and this command is commit bbbb"},
		"an abbreviated commit":  {builds("mine", "aaaabbbb", "v0.0.0-1-aaaa", "aaaa"), ""},
		"the same version":       {builds("v1", "aaaa", "v1", ""), ""},
		"another version":        {builds("v1", "", "v2", "aaaa"), "runs version v1"},
		"an unknown command":     {builds("v1", "aaaa", "dev", ""), "this command is an unknown build"},
		"two unknown builds":     {builds("dev", "", "dev", ""), "runs an unknown build"},
		"forbidden node records": {func(c *runningCluster) { c.forbidden = "v1alpha1/fencingmachines" }, "allowed to read"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRunningCluster(t)
			k.change(c)
			found, status := c.differences(t, appliedValues, "--strict")
			notWeak := slices.ContainsFunc(found, func(f installation.Finding) bool { return f.Status != installation.Weak })
			if status != 0 || notWeak || (len(found) == 0) != (k.want == "") || !strings.Contains(fmt.Sprint(found), k.want) {
				t.Errorf("got the exit status %d and %v, want 0 and only weak findings with %q", status, found, k.want)
			}
			if found, status := c.differences(t, appliedValues, "--wait", "1ms"); (status == cli.ExitFindings) != (k.want != "") {
				t.Errorf("with --wait: got the exit status %d and %v, want a failure only for a difference", status, found)
			}
		})
	}
}

func TestCheckWaitsForTheReload(t *testing.T) {
	c := newRunningCluster(t)
	c.mode = "Observe"
	reads := 0
	c.api = clitest.NewAPIServer(t, clitest.Routes{"POST *": clitest.Computed(c.serve), "*": clitest.Computed(func(r *http.Request) clitest.Response {
		if strings.HasSuffix(r.URL.Path, "/configmaps/nodefence") {
			if reads++; reads == 2 {
				c.mode = "Confirm"
			}
		}
		return c.serve(r)
	})})
	if out, status := c.check(t, appliedValues, "--wait", "10m"); status != 0 {
		t.Errorf("got the exit status %d, want 0:\n%s", status, out)
	}
}

// No change in the cluster can make it match a command that does not know its own build.
func TestCheckDoesNotWaitWithAnUnknownBuild(t *testing.T) {
	c := newRunningCluster(t)
	cli.Build.Version, cli.Build.Commit = cli.UnknownVersion, ""
	found, status := c.differences(t, appliedValues, "--wait", "24h")
	if status != cli.ExitFindings || len(found) != 1 || !strings.Contains(found[0].Remedy, "go install -buildvcs=true") {
		t.Errorf("got the exit status %d and %v, want a failure that says how to build the command", status, found)
	}
}

func TestWaitNeedsTheClusterCheck(t *testing.T) {
	for _, flags := range []string{"--wait 1m", "--file-only --wait 1m", "--cluster --wait 0s", "--cluster --wait -1m"} {
		if _, _, err := run(t, strings.Fields("check absent.yaml "+flags)...); err == nil || !strings.Contains(err.Error(), "--wait needs") {
			t.Errorf("%s: got the error %v, want one about --wait", flags, err)
		}
	}
}

func TestCheckEndsWithTheProtectedNodes(t *testing.T) {
	pause := func(target string, lasts time.Duration) func(*runningCluster) {
		return func(c *runningCluster) {
			c.pause = fmt.Sprintf(`{"action":"Pause",%s"until":%q}`, target, time.Now().Add(lasts).UTC().Format(time.RFC3339))
		}
	}
	const differs = " The cluster does not run what the file says."
	for _, k := range []struct {
		change func(*runningCluster)
		want   string
	}{
		{func(*runningCluster) {}, "3 of 3 (3 in Confirm mode)."},
		{func(c *runningCluster) { c.mode = "Fence" }, "3 of 3 (3 in Fence mode)." + differs},
		{func(c *runningCluster) { c.mode = "Observe" }, "0 of 3 (3 in Observe mode, in which nothing fails over)." + differs},
		{func(c *runningCluster) { c.fenceable = "False" }, "2 of 3 (2 in Confirm mode; 1 not fenceable)."},
		{func(c *runningCluster) { c.fenceable = "Unknown NotSurveyed" }, "2 of 3 (2 in Confirm mode; 1 not checked)."},
		{func(c *runningCluster) { c.fenceable = "Unknown Cordoned" }, "2 of 3 (1 held; 2 in Confirm mode)."},
		{func(c *runningCluster) { c.fenceable = "" }, "2 of 3 (2 in Confirm mode; 1 not checked)." + differs},
		{func(c *runningCluster) { c.ready = "Unknown" }, "2 of 3 (2 in Confirm mode; 1 not Ready)."},
		{pause(`"nodeName":"node-2",`, time.Hour), "2 of 3 (2 in Confirm mode; 1 paused)."},
		{pause(`"group":"all",`, time.Hour), "0 of 3 (3 paused)."},
		{pause(`"nodeName":"node-2",`, -time.Hour), "3 of 3 (3 in Confirm mode)."},
		{func(c *runningCluster) { c.forbidden = "v1alpha1/fencingrequests" }, "at most 3 of 3 (3 in Confirm mode). The pauses could not be read."},
		{func(c *runningCluster) { c.forbidden = "/secrets/" }, "3 of 3 (3 in Confirm mode), unless a problem above prevents a failover."},
		{func(c *runningCluster) { c.forbidden = "v1alpha1/fencingmachines" }, "unknown, because"},
		{func(c *runningCluster) { c.leader = nil }, "none, because"},
		{func(c *runningCluster) { c.forbidden = "namespaces/nodefence/leases/nodefence" }, "unknown, because the leader's Lease"},
		{func(c *runningCluster) { c.checks = outdated("node-2") }, "2 of 3 (2 in Confirm mode; 1 not checked)."},
		{func(c *runningCluster) { c.checks = func(k *health.Checks) { k.Omitted = 1 } }, "at most 3 of 3 (3 in Confirm mode)."},
	} {
		t.Run(k.want, func(t *testing.T) {
			c := newRunningCluster(t)
			k.change(c)
			out, _ := c.check(t, appliedValues)
			_, got, _ := strings.Cut(out, "\nProtected nodes: ")
			whole := strings.HasSuffix(k.want, ".")
			if !strings.HasPrefix(got, k.want) || strings.Count(got, "\n") != 1 || whole && got != k.want+"\n" {
				t.Errorf("got the end %q, want the last line %q", got, k.want)
			}
		})
	}
}

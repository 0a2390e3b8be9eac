package main

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// These tests cover what check --cluster says about held and unfenceable nodes, and how long a passing report is.

// checkedNode is a Node and its FencingMachine.
type checkedNode struct {
	corev1.Node
	machine *v1alpha1.FencingMachineStatus
}

// result sets the condition Fenceable, as it has been for a time.
func (n *checkedNode) result(status metav1.ConditionStatus, reason fencing.Reason, facts string, lasted time.Duration) {
	n.machine.Conditions = []metav1.Condition{{
		Type: "Fenceable", Status: status, Reason: string(reason), Message: facts + ". " + reason.RemedyWhenHealthy(n.Name), LastTransitionTime: metav1.NewTime(time.Now().Add(-lasted)),
	}}
}

// withNodes replaces the cluster's nodes by fenceable ones, and lets change edit each.
func (c *runningCluster) withNodes(count int, change func(number int, n *checkedNode)) {
	var nodes []corev1.Node
	var machines []v1alpha1.FencingMachine
	var leases []coordinationv1.Lease
	for i := 1; i <= count; i++ {
		meta := metav1.ObjectMeta{Name: fmt.Sprint("node-", i), UID: types.UID(fmt.Sprint(i))}
		n := checkedNode{corev1.Node{ObjectMeta: meta}, &v1alpha1.FencingMachineStatus{
			NodeUID: string(meta.UID), Group: "all", Mode: c.mode, CheckedAt: &metav1.Time{Time: time.Date(2026, 3, 1, 7, 24, 1, 0, time.UTC)},
			Providers: []v1alpha1.MachineProvider{{Provider: "bmcs", Address: fmt.Sprint("bmc-", i, ".example.com")}},
		}}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		n.result(metav1.ConditionTrue, "Ready", "", time.Hour)
		change(i, &n)
		nodes = append(nodes, n.Node)
		machines = append(machines, v1alpha1.FencingMachine{TypeMeta: metav1.TypeMeta{APIVersion: "nodefence.io/v1alpha1", Kind: "FencingMachine"}, ObjectMeta: meta, Status: *n.machine})
		leases = append(leases, coordinationv1.Lease{ObjectMeta: meta, Spec: coordinationv1.LeaseSpec{RenewTime: new(metav1.NowMicro())}})
	}
	c.api.Set("/api/v1/nodes", clitest.List("v1", "Node", nodes...))
	c.api.Set(fencingAPI+"fencingmachines", clitest.List("nodefence.io/v1alpha1", "FencingMachine", machines...))
	c.api.Set("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", clitest.List("coordination.k8s.io/v1", "Lease", leases...))
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestOnlyMaintenanceMayHoldAFailoverForAnHour(t *testing.T) {
	const ignoring = appliedConfig + "  leaveAlone: {ignoreClaims: [medik8s-remediation]}\n"
	for name, k := range map[string]struct {
		file, taint string
		reason      fencing.Reason
		lasted      time.Duration
		passes      bool
	}{
		"a new cordon":             {appliedConfig, "", fencing.ReasonCordoned, 55 * time.Minute, true},
		"an old cordon":            {appliedConfig, "", fencing.ReasonCordoned, 61 * time.Minute, false},
		"a new drain":              {appliedConfig, "medik8s.io/drain", fencing.ReasonClaimed, 55 * time.Minute, true},
		"an old drain":             {appliedConfig, "medik8s.io/drain", fencing.ReasonClaimed, 61 * time.Minute, false},
		"a new Lease":              {appliedConfig, "", fencing.ReasonClaimed, time.Minute, true},
		"another fencer":           {appliedConfig, "medik8s.io/remediation", fencing.ReasonClaimed, time.Minute, false},
		"a fencer that is ignored": {ignoring, "medik8s.io/remediation", fencing.ReasonClaimed, time.Minute, true},
		"distrust":                 {appliedConfig, "", fencing.ReasonContradiction, time.Minute, false},
		"a node without a Lease":   {appliedConfig, "", fencing.ReasonLeaseMissing, time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRunningCluster(t)
			c.load(k.file, "Confirm")
			c.withNodes(3, func(i int, n *checkedNode) {
				if i > 1 {
					n.result(metav1.ConditionUnknown, k.reason, "held", k.lasted)
					n.Spec.Taints = []corev1.Taint{{Key: k.taint}}
				}
			})
			names := regexp.MustCompile(string(k.reason) + `: the failover of these nodes would be held.*: node-2, node-3`)
			if found, status := c.problems(t, k.file, "--wait", "1ms"); (status == 0) != k.passes || !names.MatchString(findingsText(found)) {
				t.Errorf("got the exit status %d, want a pass: %t, and the held nodes:\n%s", status, k.passes, findingsText(found))
			}
			if found, status := c.problems(t, k.file); status != 0 || !names.MatchString(findingsText(found)) {
				t.Errorf("without --wait: got the exit status %d, want 0 and the held nodes:\n%s", status, findingsText(found))
			}
			c.pause = `{"action":"Pause","group":"all","until":"2999-01-01T00:00:00Z"}`
			if out, _ := c.check(t, k.file); strings.Contains(out, "would be held") || !strings.HasSuffix(out, "0 of 3 (3 paused).\n") {
				t.Errorf("want the nodes only as paused:\n%s", out)
			}
		})
	}
}

func TestHourOfMaintenanceIsOnTheLeadersClock(t *testing.T) {
	const behind = 30 * time.Minute
	c := newRunningCluster(t)
	c.withNodes(3, func(_ int, n *checkedNode) {
		n.result(metav1.ConditionUnknown, fencing.ReasonCordoned, "held", behind+45*time.Minute)
	})
	renewal := regexp.MustCompile(`"renewTime":"[^"]*"`)
	c.rewrite("/namespaces/nodefence/leases/nodefence", func(*http.Request) clitest.Response {
		return clitest.Text(renewal.ReplaceAllString(c.lease("nodefence"), fmt.Sprintf(`"renewTime":%q`, time.Now().Add(-behind).UTC().Format(metav1.RFC3339Micro))))
	})
	if found, status := c.problems(t, appliedConfig, "--wait", "1ms"); status != 0 {
		t.Errorf("got the exit status %d after 45 minutes, want 0:\n%s", status, findingsText(found))
	}
}

// The leader stores no new result for a distrusted node whose machine reads Off, and waiting would not help.
func TestDistrustIsReportedWithoutACurrentResult(t *testing.T) {
	c := newRunningCluster(t)
	c.fenceable, c.checks = "Unknown Contradiction", outdated("node-1")
	out, status := c.check(t, appliedConfig, "--wait", "1ms")
	if status != cli.ExitFindings || !strings.Contains(out, "nodefence trust PROVIDER/node-1") || strings.Contains(out, "give --wait") || !strings.Contains(out, "1 held") {
		t.Errorf("got the exit status %d, want %d, a held node and only the advice to restore trust:\n%s", status, cli.ExitFindings, out)
	}
}

func TestPassingCheckFitsOnAScreen(t *testing.T) {
	for _, count := range []int{3, 500} {
		c := newRunningCluster(t)
		entries := make([]string, count)
		for i := range entries {
			entries[i] = fmt.Sprintf(`node-%d: {address: "127.0.0.1:%[1]d", secretName: bmc-%d}`, i+1, i%20)
		}
		head, _, _ := strings.Cut(appliedConfig, "{nodes:")
		file := head + "{nodes: {" + strings.Join(entries, ", ") + "}}\n"
		c.load(file, "Confirm")
		c.withNodes(count, func(int, *checkedNode) {})
		out, status := c.check(t, file, "--wait", "1ms")
		passed, _, _ := strings.Cut(out, "Problems and warnings")
		// A check without warnings adds the row of the paging, the line that says so, and the last line after an empty one.
		if lines := strings.Count(passed, "\n") + 4; status != 0 || lines > 20 || !regexp.MustCompile(`\nok +\d+ permissions\n`).MatchString(out) {
			t.Errorf("%d nodes: got the exit status %d and %d lines, want 0 and a summary of at most 20:\n%s", count, status, lines, out)
		}
		var summarized, all int
		if _, err := fmt.Sscanf(passed[strings.LastIndex(strings.TrimSpace(passed), "\n")+1:], "%d of %d checks passed", &summarized, &all); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		for _, format := range []string{"json", "yaml"} {
			data, _ := c.check(t, file, "--wait", "1ms", "-o", format)
			if got := len(regexp.MustCompile(`status"?: `).FindAllString(data, -1)); got != all+1 || all < 50 {
				t.Errorf("got %d findings in %s, want all %d and the protected nodes", got, format, all)
			}
		}
	}
}

func unreachable(_ int, n *checkedNode) {
	n.result(metav1.ConditionFalse, fencing.ReasonUnreachable, "redfish at "+n.machine.Providers[0].Address+": no route to host", time.Hour)
}

func TestFailingCheckShowsItsEvidence(t *testing.T) {
	c := newRunningCluster(t)
	file := appliedConfig + "  survey: {every: 30m}\n"
	c.load(file, "Confirm")
	c.withNodes(40, func(i int, n *checkedNode) {
		unreachable(i, n)
		if i == 2 {
			n.result(metav1.ConditionFalse, fencing.ReasonRefused, "the password was rejected", time.Hour)
		}
	})
	for _, flags := range [][]string{nil, {"--wait", "1ms"}} {
		out, _ := c.check(t, file, flags...)
		for _, want := range []string{
			"machine of node-1 Unreachable at 2026-03-01 07:24:01 UTC: redfish at bmc-1.example.com: no route to host",
			"the password was rejected (queried at bmc-2.example.com)", "within about 36 minutes", "Correct the machine's address",
		} {
			if !strings.Contains(oneLine(out), want) {
				t.Errorf("%v: want %q:\n%s", flags, want, out)
			}
		}
		if got := strings.Count(out, "machine of node-"); got != 3 {
			t.Errorf("%v: got the evidence of %d machines, want 3", flags, got)
		}
	}
}

func TestRestartIsAdvisedOnlyWithoutAnOpenCase(t *testing.T) {
	cases := func(state string) clitest.Response {
		return clitest.Text(`{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingCaseList","items":[{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingCase",
			"metadata":{"name":"a"},"spec":{"nodeName":"node-2"},"status":{"state":"` + state + `"}}]}`)
	}
	healthy := func(*checkedNode) {}
	for name, k := range map[string]struct {
		cases   clitest.Response
		other   func(*checkedNode)
		advised bool
	}{
		"a closed case":       {cases("Closed"), healthy, true},
		"an open case":        {cases("Recovering"), healthy, false},
		"a failed list":       {clitest.Failure(http.StatusInternalServerError, "etcd has no leader"), healthy, false},
		"the checker's role":  {clitest.Forbidden, healthy, true},
		"a node that is down": {clitest.Forbidden, func(n *checkedNode) { n.Status.Conditions[0].Status = corev1.ConditionUnknown }, false},
		"a distrusted node":   {clitest.Forbidden, func(n *checkedNode) { n.result(metav1.ConditionUnknown, fencing.ReasonContradiction, "held", 0) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRunningCluster(t)
			c.api.Set(fencingAPI+"fencingcases", k.cases)
			c.withNodes(2, func(i int, n *checkedNode) {
				if i == 1 {
					unreachable(i, n)
				} else {
					k.other(n)
				}
			})
			out, _ := c.check(t, appliedConfig, "--wait", "1ms")
			guarded := regexp.MustCompile(`no open case, run: kubectl .*-n nodefence .*rollout restart deployment/nodefence`)
			if strings.Contains(out, "rollout restart") != k.advised || guarded.MatchString(out) != k.advised || !strings.Contains(out, "within about 18 minutes") {
				t.Errorf("want the time of the next check, and the advice to restart: %t\n%s", k.advised, out)
			}
		})
	}
}

// With survey.every: 0s, for example, nodefence taints a running node whose BMC reads Off, although its host answers (S2).
func TestCheckNeverAdvisesDisablingAGuard(t *testing.T) {
	disables := regexp.MustCompile(`survey\.every: 0s|ignoreClaims|leaveAlone|allowUnproved|discardLocalDisks|delete fencingmachine|nodefence pause|unplug it`)
	c := newRunningCluster(t)
	for _, reason := range []fencing.Reason{
		fencing.ReasonUnaddressed, fencing.ReasonUnreachable, fencing.ReasonRefused, fencing.ReasonUntrusted, fencing.ReasonMisconfigured, fencing.ReasonBusy,
		fencing.ReasonProviderFailed, fencing.ReasonMalformed, fencing.ReasonStateUnknown, fencing.ReasonWrongMachine, fencing.ReasonIdentityUnproved,
		fencing.ReasonOffWhileReady, fencing.ReasonWitnessesDisagree, fencing.ReasonForbidden, fencing.ReasonLocalDisks, fencing.ReasonSetting,
		fencing.ReasonChassisUnreadable, fencing.ReasonNotCovered, fencing.ReasonHostUnreachable, fencing.ReasonClaimed, fencing.ReasonCordoned,
		fencing.ReasonContradiction, fencing.ReasonLeaseMissing,
	} {
		c.withNodes(2, func(i int, n *checkedNode) {
			n.result([]metav1.ConditionStatus{metav1.ConditionFalse, metav1.ConditionUnknown}[i-1], reason, "the cause", 2*time.Hour)
		})
		found, status := c.problems(t, appliedConfig, "--wait", "1ms")
		text := findingsText(found)
		onlyPowerOff := reason == fencing.ReasonForbidden || reason == fencing.ReasonLocalDisks
		if status != cli.ExitFindings || disables.MatchString(text) || strings.Contains(text, "group in Confirm mode") != onlyPowerOff {
			t.Errorf("%s: got the exit status %d and the advice %q, want %d, only repairs, and Confirm mode: %t\n%s", reason, status, disables.FindString(text), cli.ExitFindings, onlyPowerOff, text)
		}
	}
}

func TestFileWithoutThePeriodicCheckGetsAWarning(t *testing.T) {
	for _, k := range []struct {
		mode, every string
		warns       bool
	}{{"Confirm", "0s", true}, {"Fence", "0s", true}, {"Observe", "0s", false}, {"Confirm", "1h", false}} {
		file := strings.Replace(appliedConfig, "Confirm", k.mode, 1) + "  survey: {every: " + k.every + "}\n"
		_, errs, err := run(t, "check", clitest.File(t, "nodefence.yaml", file), "--file-only", "--strict")
		if warned := regexp.MustCompile(`warning: group all: with survey.every: 0s.*split brain`).MatchString(oneLine(errs)); err != nil || warned != k.warns {
			t.Errorf("%+v: got the error %v, want none:\n%s", k, err, errs)
		}
	}
}

func TestLastLineNamesNodesInNoGroup(t *testing.T) {
	c := newRunningCluster(t)
	file := strings.Replace(appliedConfig, "selector: {}", "selector: {matchExpressions: [{key: other, operator: DoesNotExist}]}", 1)
	c.load(file, "Confirm")
	c.withNodes(3, func(i int, n *checkedNode) {
		if i == 3 {
			n.Labels, *n.machine = map[string]string{"other": "label"}, v1alpha1.FencingMachineStatus{}
		}
	})
	if out, _ := c.check(t, file); !strings.HasSuffix(out, "\nProtected nodes: 2 of 3 (2 in Confirm mode; 1 in no group).\n") {
		t.Errorf("want a node in no group in the last line:\n%s", out)
	}
}

package inspect

import (
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// TestOneCommand checks that each reason offers at most one command to copy, and that the command is complete.
func TestOneCommand(t *testing.T) {
	whole := regexp.MustCompile(`^(nodefence (confirm-off (node-3|-l LABEL=VALUE)( --force)? --reason WHY|fence node-3( --despite-heartbeats| --force)? --reason WHY|trust (PROVIDER/)?node-3 --reason WHY|pause node-3 --for 4h --reason WHY|resume node-3)` +
		`|kubectl (uncordon node-3|delete fencingmachine node-3|taint node node-3 node\.kubernetes\.io/out-of-service(-|=nodeshutdown:NoExecute)|annotate node node-3 nodefence\.io/paused-until-))$`)
	with := 0
	for _, why := range fencing.Reasons() {
		r := generalRemedy(why, "node-3")
		if r.Command == "" {
			continue
		}
		with++
		if !whole.MatchString(r.Command) || !strings.HasSuffix(r.Before, ":") {
			t.Errorf("%s: got %q followed by %q, want a colon followed by a complete command", why, r.Before, r.Command)
		}
	}
	if with < 20 {
		t.Errorf("only %d reasons have a command", with)
	}
}

func TestStoredRemedy(t *testing.T) {
	const confirm = "nodefence confirm-off node-3 --reason WHY"
	for name, tt := range map[string]struct {
		hold v1alpha1.Hold
		want Remedy
	}{
		"an aside follows the command": {
			v1alpha1.Hold{Reason: "Unreachable", Remedy: "Only if it is off, run: " + confirm + "\nAdd a watchdog.", Command: confirm},
			Remedy{Before: "Only if it is off, run:", Command: confirm, After: "Add a watchdog."},
		},
		"the instructions quote the command": {
			v1alpha1.Hold{Reason: "Unreachable", Remedy: "Do not yet run: " + confirm + ". Once it is off, run " + confirm, Command: confirm},
			Remedy{Before: "Do not yet run: " + confirm + ". Once it is off, run", Command: confirm},
		},
		"no command is marked": {
			v1alpha1.Hold{Reason: "Unreachable", Remedy: "Only if it is off, run: " + confirm},
			Remedy{Before: "Only if it is off, run: " + confirm},
		},
		"a condition follows the command": {
			v1alpha1.Hold{Reason: "Unreachable", Remedy: "Run: " + confirm + ", but only if it is off.", Command: confirm},
			Remedy{Before: "Run: " + confirm + ", but only if it is off."},
		},
		"the reason is unknown": {
			v1alpha1.Hold{Reason: "Napping", Remedy: "Wake it: nodefence wake node-3", Command: "nodefence wake node-3"},
			Remedy{Before: "Wake it: nodefence wake node-3"},
		},
	} {
		fc := &v1alpha1.FencingCase{Spec: v1alpha1.FencingCaseSpec{NodeName: "node-3"}, Status: v1alpha1.FencingCaseStatus{Hold: &tt.hold}}
		if got := untimedRemedy(fc, fencing.Reason(tt.hold.Reason)); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

package inspect_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/inspect/night"
)

// TestNextStep checks the next step and its deadline that are shown for an open case.
func TestNextStep(t *testing.T) {
	for name, tt := range map[string]struct{ script, what, by string }{
		"being proved":       {"machine loses-power\nrun 20s", "will taint the node once that is proved", "12:00:50"},
		"in the fast lane":   {"policy fast=true\nmachine loses-power\nrun 20s", "will taint the node once that is proved", "12:00:45"},
		"before a power-off": {"policy mode=Fence\nkubelet stops\nrun 60s", "will power it off", "12:05:15"},
		"tainted":            {"machine loses-power\nrun 51s", "Kubernetes is failing over", "12:01:10"},
		"held":               {"kubelet stops\nrun 3m", "Repair the machine or power it off", "00:00:00"},
		"storage fenced":     {"policy storage-fence=rbd\nbmc fails=Unreachable\nkubelet stops\nrun 2m", "may still be running", "00:00:00"},
		"BMC unreachable":    {"bmc fails=Unreachable\nmachine loses-power\nrun 51s", "is querying the machine", "00:00:00"},
	} {
		c := inspect.ComingOf(night.Play(t, "node-1", tt.script))
		if by := c.By.Format("15:04:05"); !strings.Contains(c.What, tt.what) || by != tt.by {
			t.Errorf("%s: got %q by %s, want %q by %s", name, c.What, by, tt.what, tt.by)
		}
	}
}

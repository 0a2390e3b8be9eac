package kubevirt

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestHarvestersTimerDeclaresNoHostOff(t *testing.T) {
	for _, c := range []struct {
		label, condition, value string
		want                    bool
	}{
		{"harvesterhci.io/managed", "Ready", "", false},
		{virtNodeLabel, "Drained", "", false},
		{"harvesterhci.io/managed", "Drained", "nodeshutdown", true},
		{virtNodeLabel, "Ready", "", true},
	} {
		var n node
		text := fmt.Appendf(nil, `{"metadata": {"labels": {%q: "true"}}, "spec": {"taints": [{"key": %q, "value": %q}]}, "status": {"conditions": [{"type": %q}]}}`,
			c.label, outOfService, c.value, c.condition)
		if err := json.Unmarshal(text, &n); err != nil || n.declaredOff() != c.want {
			t.Errorf("%+v: got %t, %v", c, n.declaredOff(), err)
		}
	}
}

package deploy

import (
	"testing"

	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
)

// TestLint runs the equivalent of `helm lint`.
func TestLint(t *testing.T) {
	found := lint.RunAll(chartDir, map[string]any{"retire": true, "fast": true, "alerts": true, "watchdog": map[string]any{"enabled": true}, "kdump": map[string]any{"enabled": true}}, "nodefence")
	for _, m := range found.Messages {
		if m.Severity > support.InfoSev {
			t.Error(m)
		}
	}
	if bad := lint.RunAll("testdata", nil, "nodefence"); bad.HighestSeverity != support.ErrorSev {
		t.Error("the linter accepts a directory that is not a chart")
	}
}

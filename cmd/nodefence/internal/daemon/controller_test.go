package daemon

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/metrics"
)

// TestBuildInfoMetric checks that the metric nodefence_build_info identifies the running build.
func TestBuildInfoMetric(t *testing.T) {
	before := cli.Build
	t.Cleanup(func() { cli.Build = before })
	cli.Build = metrics.Build{Version: "v1.2.3", Commit: "abc", GoVersion: "go1.26"}
	reg, _, err := newRegistry()
	if err != nil {
		t.Fatal(err)
	}
	b := cli.Build
	want := "# HELP nodefence_build_info Always 1. The labels identify the running build.\n# TYPE nodefence_build_info gauge\n" +
		`nodefence_build_info{commit="` + b.Commit + `",go_version="` + b.GoVersion + `",version="` + b.Version + "\"} 1\n"
	if err := testutil.GatherAndCompare(reg, strings.NewReader(want), "nodefence_build_info"); err != nil {
		t.Error(err)
	}
}

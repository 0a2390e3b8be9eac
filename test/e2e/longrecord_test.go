//go:build integration

package e2e

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/story"
)

// TestLongRecord checks that, with 5,000 stored cases, no command or page requests them one by one, that no command receives more
// than kubectl's list of them, and that status reads no closed case. The benchmark lists measures the times.
func TestLongRecord(t *testing.T) {
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish}, story.Shortened())
	must(t, story.LongRecord(ctx, w, story.RecordCases, story.RecordWhole))
	whole := caseReadsOf(ctx, t, w, func() error {
		_, _, err := w.Kubectl(ctx, "get", "--raw", "/apis/"+v1alpha1.GroupVersion.String()+"/fencingcases")
		return err
	})
	must(t, w.StartNodefence(ctx))
	must(t, w.WaitLearned(ctx)) // The leader has then listed the cases for itself.
	var kubectl caseReads
	for i, query := range story.RecordQueries {
		got := caseReadsOf(ctx, t, w, func() error {
			_, err := query.Run(ctx, w)
			return err
		})
		t.Logf("%-40s %+v", query.What, got)
		if i == 0 {
			kubectl = got
			if whole.bytes == 0 || kubectl.requests == 0 {
				t.Fatalf("the API server's metrics count %+v for all cases and %+v for kubectl's list, want more", whole, kubectl)
			}
		}
		limit := caseReads{requests: story.RecordCases / 50, bytes: kubectl.bytes}
		switch {
		case query.What == "nodefence status":
			limit = caseReads{requests: kubectl.requests / 2, bytes: kubectl.bytes / 100}
		case strings.HasPrefix(query.What, "page "):
			limit.bytes = 2 * whole.bytes
		}
		if got.requests > limit.requests || got.bytes > limit.bytes {
			t.Errorf("%s: got %+v, want at most %+v", query.What, got, limit)
		}
	}
}

// caseReads counts the requests that get or list cases, and the bytes of their responses.
type caseReads struct{ requests, bytes int }

// caseReadsOf returns what the API server served while do was running.
func caseReadsOf(ctx context.Context, t *testing.T, w *story.World, do func() error) caseReads {
	t.Helper()
	before := caseReadsSoFar(ctx, t, w)
	must(t, do())
	after := caseReadsSoFar(ctx, t, w)
	return caseReads{requests: after.requests - before.requests, bytes: after.bytes - before.bytes}
}

func caseReadsSoFar(ctx context.Context, t *testing.T, w *story.World) (sum caseReads) {
	t.Helper()
	text, err := w.Cluster.Admin.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	must(t, err)
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	must(t, err)
	for _, m := range families["apiserver_response_sizes"].GetMetric() {
		labels := map[string]string{}
		for _, l := range m.GetLabel() {
			labels[l.GetName()] = l.GetValue()
		}
		if labels["resource"] == v1alpha1.FencingCases.Resource && slices.Contains([]string{"GET", "LIST"}, labels["verb"]) {
			sum.requests += int(m.GetHistogram().GetSampleCount())
			sum.bytes += int(m.GetHistogram().GetSampleSum())
		}
	}
	return sum
}

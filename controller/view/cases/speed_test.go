//go:build nightly

package cases

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// TestSpeed checks that a Reader lists 5,000 cases with at most 80% of the allocations of a dynamic client.
func TestSpeed(t *testing.T) {
	const parts = 10
	at := metav1.NewMicroTime(time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC))
	fc := v1alpha1.FencingCase{TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingCase"}, Spec: v1alpha1.FencingCaseSpec{NodeName: "node-1"}}
	fc.Status = v1alpha1.FencingCaseStatus{State: "Closed", OpenedAt: &at, ClosedAt: &at, Verdict: &v1alpha1.Verdict{Kind: "Off", Since: &at}, Taint: &v1alpha1.Taint{IntendedAt: &at, AppliedAt: &at, EvacuatedAt: &at}}
	for i := range 10 {
		fc.Status.Timeline = append(fc.Status.Timeline, v1alpha1.TimelineEntry{At: at, Severity: "Info", Reason: "Verdict", Message: strings.Repeat("the machine reads Off ", i)})
	}
	items := make([]v1alpha1.FencingCase, pageSize)
	for i := range items {
		items[i] = fc
		items[i].Name = fmt.Sprint("case-", i)
	}
	list, err := json.Marshal(items)
	if err != nil {
		t.Fatal(err)
	}
	answer := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		part, _ := strconv.Atoi(r.URL.Query().Get("continue"))
		next := ""
		if part < parts-1 {
			next = fmt.Sprint(part + 1)
		}
		fmt.Fprintf(w, `{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingCaseList","items":%s,"metadata":{"continue":%q}}`, list, next)
	}
	r, cfg := newTestReader(t, answer)
	client, err := dynamic.NewForConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ours := allocations(t, func() int {
		all, _, err := List[v1alpha1.FencingCase](t.Context(), r, v1alpha1.FencingCases.Resource)
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	})
	theirs := allocations(t, func() (read int) {
		opts := metav1.ListOptions{Limit: pageSize}
		for {
			page, err := client.Resource(v1alpha1.FencingCases).List(t.Context(), opts)
			if err != nil {
				t.Fatal(err)
			}
			for i := range page.Items {
				var fc v1alpha1.FencingCase
				if runtime.DefaultUnstructuredConverter.FromUnstructured(page.Items[i].Object, &fc) == nil {
					read++
				}
			}
			opts.Continue = page.GetContinue()
			if opts.Continue == "" {
				return read
			}
		}
	})
	if ours > theirs*8/10 {
		t.Errorf("5,000 cases took %.0f allocations, want at most 80%% of the dynamic client's %.0f", ours, theirs)
	}
}

// allocations counts the allocations of reading 5,000 cases.
func allocations(t *testing.T, read func() int) float64 {
	t.Helper()
	return testing.AllocsPerRun(1, func() {
		if n := read(); n != 5000 {
			t.Fatalf("read %d cases, want 5000", n)
		}
	})
}

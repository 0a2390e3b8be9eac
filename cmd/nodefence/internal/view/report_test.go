package view

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

func TestLatestCase(t *testing.T) {
	of := func(name, node, state string, opened int64) *v1alpha1.FencingCase {
		return &v1alpha1.FencingCase{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.FencingCaseSpec{NodeName: node},
			Status: v1alpha1.FencingCaseStatus{State: state, OpenedAt: &metav1.MicroTime{Time: time.Unix(opened, 0)}}}
	}
	all := []*v1alpha1.FencingCase{
		of("a-1", "a", "Closed", 1), of("a-3", "a", "Closed", 3), of("a-2", "a", "Closed", 2),
		of("b-5", "b", "Closed", 5), of("b-open", "b", "Tainted", 4), of("b-6", "b", "Closed", 6),
	}
	for node, want := range map[string]string{"a": "a-3", "b": "b-open"} {
		if got := latestCase(all, node); got == nil || got.Name != want {
			t.Errorf("%s: got %v, want %s", node, got, want)
		}
	}
	if got := latestCase(all, "c"); got != nil {
		t.Errorf("got %s for a node without a case, want nil", got.Name)
	}
	o := inspect.Outages{
		Down: []inspect.Outage{{Node: "a", Case: "a-3", DownSince: time.Unix(3, 0)}},
		Over: []inspect.Outage{{Node: "a", Case: "a-1", DownSince: time.Unix(1, 0)}},
	}
	for name, want := range map[string]string{"a": "a-3", "a-1": "a-1", "c": "c"} {
		if got := resolveCaseName(o, name); got != want {
			t.Errorf("in a namespace, %s: got %s, want %s", name, got, want)
		}
	}
}

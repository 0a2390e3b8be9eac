package impact

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// replicatedDatabase has one instance on each of three nodes. Like CloudNativePG, it has a budget for its primary and one for its standbys.
func replicatedDatabase(primaryOn string) *testCluster {
	w := newTestCluster(3)
	w.run("Cluster", "pg", "abc", func(p *corev1.Pod) {
		p.Labels["role"] = "standby"
		if p.Spec.NodeName == primaryOn {
			p.Labels["role"] = "primary"
		}
	})
	for role, healthy := range map[string]int32{"primary": 1, "standby": 2} {
		w.budgets = append(w.budgets, &policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "pg-" + role},
			Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"role": role}}},
			Status:     policyv1.PodDisruptionBudgetStatus{CurrentHealthy: healthy, DesiredHealthy: 1},
		})
	}
	return w
}

func TestOnlyThePrimarysNodeBreaksItsBudget(t *testing.T) {
	for _, primary := range []string{"a", "b"} {
		for _, lost := range []string{"a", "b", "c"} {
			got := outcomeOf(t, replicatedDatabase(primary), "pg", lost)
			if want := lost == primary; strings.Contains(got, "Budget") != want {
				t.Errorf("primary on %s, loss of %s: got %q, want a broken budget: %t", primary, lost, got, want)
			}
		}
	}
}

// A budget that loses two pods is reported once.
func TestBudgetIsReportedOnce(t *testing.T) {
	if got := outcomeOf(t, replicatedDatabase("c"), "pg", "a", "b"); strings.Count(got, "Budget") != 1 {
		t.Errorf("got %q, want one broken budget", got)
	}
}

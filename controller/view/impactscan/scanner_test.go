package impactscan

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/kube/kubetest"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/fencing"
)

// TestWatch checks that the analysis runs only if it is enabled, and then once per interval even if the leader
// changes. The result is stored, and a former leader stops exporting the metric.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		every := time.Duration(0)
		reads := 0
		leases := kubetest.New(t).CoordinationV1().Leases("nodefence")
		metric := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "fragile"}, nil)
		lead := func(during time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), during)
			defer cancel()
			Scanner{
				Every: func() time.Duration { return every }, Leases: leases, Metric: metric, Log: zap.NewNop(),
				Read: func(context.Context) (*impact.Snapshot, error) { reads++; return twoNodes(), nil },
			}.Run(ctx)
		}
		lead(24 * time.Hour)
		if reads != 0 {
			t.Errorf("read %d times while disabled, want 0", reads)
		}
		every = time.Hour
		lead(3*time.Hour + 10*time.Minute)
		if reads != 4 {
			t.Errorf("read %d times in 3h10m, want 4", reads)
		}
		if testutil.CollectAndCount(metric) != 0 {
			t.Error("a former leader still exports the metric")
		}
		lead(40 * time.Minute) // another leader, less than an hour after the last analysis
		if reads != 4 {
			t.Errorf("the new leader repeated the analysis before it was due")
		}
		l, err := leases.Get(t.Context(), kube.StormLease, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		found := StoredResult(l.Annotations)
		if found.Total != 1 || found.First[0].Name != "Pod default/alone" || found.First[0].Node != "a" || found.First[0].Why == "" || found.First[0].Remedy == "" {
			t.Errorf("stored %+v, want only the bare pod on node a, with a cause and a remedy", found)
		}
	})
}

// TestLeaderExportsMetric checks that the leader exports the number of fragile workloads, even if the previous leader computed it.
func TestLeaderExportsMetric(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := kubetest.New(t).CoordinationV1().Leases("nodefence")
		for range 2 {
			metric := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "fragile"}, nil)
			ctx, cancel := context.WithCancel(t.Context())
			go Scanner{
				Every: func() time.Duration { return time.Hour }, Leases: leases, Metric: metric, Log: zap.NewNop(),
				Read: func(context.Context) (*impact.Snapshot, error) { return twoNodes(), nil },
			}.Run(ctx)
			time.Sleep(5 * time.Minute)
			synctest.Wait()
			if got := testutil.ToFloat64(metric); got != 1 {
				t.Errorf("the metric is %v, want 1", got)
			}
			cancel()
			synctest.Wait()
		}
	})
}

// TestFailure checks that a failed analysis is logged with its remedy, and is not retried before the next interval.
func TestFailure(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"no permission": {apierrors.NewForbidden(schema.GroupResource{Resource: "persistentvolumes"}, "", errors.New("no")), "nodefence manifests rbac/impact/impact.yaml"},
		"no response":   {errors.New("connection refused"), "connection refused"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				core, logs := observer.New(zap.WarnLevel)
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Minute)
				defer cancel()
				Scanner{
					Every: func() time.Duration { return 20 * time.Minute }, Leases: kubetest.New(t).CoordinationV1().Leases("nodefence"),
					Metric: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "fragile"}, nil), Log: zap.New(core),
					Read: func(context.Context) (*impact.Snapshot, error) { return nil, c.err },
				}.Run(ctx)
				if logs.Len() != 3 {
					t.Errorf("%d warnings, want 3", logs.Len())
				}
				for _, e := range logs.All() {
					if text, _ := e.ContextMap()["error"].(string); !strings.Contains(text, c.want) {
						t.Errorf("%s: %v does not say %q", e.Message, e.ContextMap(), c.want)
					}
				}
			})
		})
	}
}

// twoNodes returns a cluster with a bare pod, which nothing would recreate, and a Deployment's pod, which would move.
func twoNodes() *impact.Snapshot {
	s := impact.NewSnapshot()
	for _, name := range []string{"a", "b"} {
		n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
		n.Status.Allocatable = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("10")}
		s.AddNode(n)
	}
	for name, owner := range map[string]fencing.Owner{"alone": {Kind: "Pod", Name: "default/alone"}, "web": {Kind: "Deployment", Name: "default/web"}} {
		s.AddPod(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Spec: corev1.PodSpec{NodeName: "a"}}, owner)
	}
	return s
}

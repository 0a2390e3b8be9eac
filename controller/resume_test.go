//go:build unix

package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/leader/election"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/fencing"
)

// largeClosedCases returns the JSON of failovers of full nodes, with about 57 kB each.
func largeClosedCases(tb testing.TB, count int) (all []string) {
	at := new(metav1.NewMicroTime(time.Now().Add(-30 * time.Minute)))
	s := v1alpha1.FencingCaseStatus{
		State: "Closed", OpenedAt: at, ClosedAt: at, SilentPowerOffAt: at, ZippedJournal: make([]byte, 18_000), Witnesses: []v1alpha1.Witness{{Provider: "bmc"}},
	}
	for i := range fencing.MaxOutages {
		name := fmt.Sprint("application-", i)
		s.Workloads = append(s.Workloads, v1alpha1.WorkloadOutage{
			Kind: "Deployment", Namespace: "production", Name: name, Pods: v1alpha1.Names{Total: 1, Names: []string{name + "-7d9c6b5f4-bcdfg"}},
			DownSince: at, ReleasedAt: at, RunsSince: at, RunsOn: &v1alpha1.Names{Total: 3, Names: []string{"worker-10", "worker-11", "worker-12"}},
		})
	}
	for range fencing.MaxReadings {
		s.Timeline = append(s.Timeline, v1alpha1.TimelineEntry{At: *at, Severity: "Info", Reason: "Verdict", Message: strings.Repeat("the machine reads Off ", 14)})
		s.Witnesses[0].Readings = append(s.Witnesses[0].Readings, v1alpha1.Reading{
			Provider: "bmc", Driver: "redfish", Address: "https://192.0.2.1", AskedAt: *at, Power: "Off", Identity: "Proved", Raw: `{"PowerState":"Off"}`,
		})
	}
	for i := range count {
		fc := &v1alpha1.FencingCase{
			TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingCase"},
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("case-", i)}, Spec: v1alpha1.FencingCaseSpec{NodeName: fmt.Sprint("node-", i)}, Status: s,
		}
		text, err := json.Marshal(fc)
		if _, unreadable := fc.ToCase(); err != nil || unreadable != nil {
			tb.Fatal(err, unreadable)
		}
		all = append(all, string(text))
	}
	return all
}

// caseServer lists cases in pages, and has no streaming lists. It denies the list if it has no cases.
type caseServer struct {
	cases []string
	// sent counts the cases in its responses.
	sent atomic.Int64
}

func (s *caseServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch q := r.URL.Query(); {
	case r.URL.Path != "/apis/nodefence.io/v1alpha1/fencingcases", q.Has("sendInitialEvents"):
		w.WriteHeader(http.StatusBadRequest)
	case s.cases == nil:
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"apiVersion":"v1","kind":"Status","status":"Failure","reason":"Forbidden","code":403,"message":"no such role"}`)
	case q.Has("watch"):
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	default:
		from, _ := strconv.Atoi(q.Get("continue"))
		limit, _ := strconv.Atoi(q.Get("limit"))
		to, next := min(from+cmp.Or(limit, len(s.cases)), len(s.cases)), ""
		if to < len(s.cases) {
			next = strconv.Itoa(to)
		}
		s.sent.Add(int64(to - from))
		fmt.Fprintf(w, `{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingCaseList","metadata":{"resourceVersion":"7","continue":%q},"items":[%s]}`,
			next, strings.Join(s.cases[from:to], ","))
	}
}

// connect returns a controller with real clients for the server.
func (s *caseServer) connect(tb testing.TB) *Controller {
	server := httptest.NewServer(s)
	tb.Cleanup(server.Close)
	api := &rest.Config{Host: server.URL, QPS: -1}
	m, err := metrics.New(prometheus.NewRegistry())
	if err != nil {
		tb.Fatal(err)
	}
	leader := election.DefaultSettings()
	leader.Namespace, leader.Identity = "nodefence", "new-leader"
	c, err := New(Settings{
		Client: kubernetes.NewForConfigOrDie(api), Dynamic: dynamic.NewForConfigOrDie(api),
		Fleet: fleet.Configured{}, Events: &record.FakeRecorder{}, Metrics: m, Log: zap.NewNop(), Election: leader,
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(c.queue.ShutDown)
	return c
}

// loadAndWatch does a new leader's work on the stored cases.
func loadAndWatch(tb testing.TB, c *Controller) {
	ctx, cancel := context.WithCancel(tb.Context())
	defer cancel()
	if err := c.loadCases(ctx); err != nil {
		tb.Fatal(err)
	}
	stop, err := c.watchCases(ctx)
	if err != nil {
		tb.Fatal(err)
	}
	cache.WaitForCacheSync(ctx.Done(), c.caseWatch.HasSynced)
	cancel()
	stop()
}

func TestNewLeaderReadsEachCaseOnce(t *testing.T) {
	const count = 110 // More than a page.
	s := &caseServer{cases: largeClosedCases(t, count)}
	c := s.connect(t)
	loadAndWatch(t, c)
	sent, watched, powerOffs := s.sent.Load(), len(c.caseWatch.GetStore().List()), len(c.kubelets.AutoPowerOffs.Except(""))
	if sent != count || watched != count || powerOffs != count {
		t.Errorf("got %d cases sent, %d watched and %d power-offs, want %d of each", sent, watched, powerOffs, count)
	}
}

func TestLoadingCasesIsCheaperThanADynamicList(t *testing.T) {
	c := (&caseServer{cases: largeClosedCases(t, 10)}).connect(t)
	loading := testing.AllocsPerRun(1, func() { loadAndWatch(t, c) })
	listing := testing.AllocsPerRun(1, func() {
		if _, err := c.caseClient.List(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	if loading > listing/2 {
		t.Errorf("got %.0f allocations, want at most half of the dynamic client's %.0f", loading, listing)
	}
}

func TestUndecodableCaseDoesNotHideItsPage(t *testing.T) {
	cases := largeClosedCases(t, 3)
	cases[0] = strings.Replace(cases[0], `"Closed"`, `"Suspected"`, 1)
	cases[1] = strings.Replace(cases[1], `"Closed"`, `"Suspected","failures":"many"`, 1)
	c := (&caseServer{cases: cases}).connect(t)
	loadAndWatch(t, c)
	open, watched := len(c.memory.Cases.Open()), len(c.caseWatch.GetStore().List())
	if blocked := c.memory.Cases.IsBlocked("node-1"); open != 1 || watched != 3 || !blocked {
		t.Errorf("got %d open and %d watched cases, and node-1 blocked: %t; want 1, 3 and true", open, watched, blocked)
	}
}

func TestDeniedListOfCasesNamesTheCause(t *testing.T) {
	err := new(caseServer).connect(t).loadCases(t.Context())
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "no such role") {
		t.Errorf("got %v, want the API server's denial", err)
	}
}

// BenchmarkTakeover reports the CPU time for 500 large closed cases, including the little that the server needs.
func BenchmarkTakeover(b *testing.B) {
	cpu := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	s := &caseServer{cases: largeClosedCases(b, 500)}
	for name, work := range map[string]func(*testing.B, *Controller){
		"load": func(b *testing.B, c *Controller) {
			if err := c.loadCases(b.Context()); err != nil {
				b.Fatal(err)
			}
		},
		"load and watch": func(b *testing.B, c *Controller) { loadAndWatch(b, c) },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			began := cpu()
			for b.Loop() {
				work(b, s.connect(b))
			}
			b.ReportMetric((cpu()-began).Seconds()/float64(b.N), "cpu-s/op")
			b.ReportMetric(float64(len(s.cases[0])), "B/case")
		})
	}
}

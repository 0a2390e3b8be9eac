package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/view"
)

// withLeaderLeases returns a kubeconfig for fixtureServer with these Leases named nodefence. Listing them is forbidden if
// leases is nil.
func withLeaderLeases(t *testing.T, leases []coordinationv1.Lease) string {
	t.Helper()
	routes, _ := fixtureRoutes(t, true)
	api := clitest.NewAPIServer(t, routes)
	api.Set(fencingAPI+"fencingcases", clitest.Computed(func(r *http.Request) clitest.Response {
		if strings.Contains(r.Header.Get("Accept"), "as=Table") { // status --namespace finds no case
			return clitest.JSON(&metav1.Table{TypeMeta: metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "Table"}})
		}
		return routes[r.URL.Path]
	}))
	api.Set("/apis/coordination.k8s.io/v1/leases", clitest.Computed(func(r *http.Request) clitest.Response {
		switch {
		case r.URL.Query().Get("fieldSelector") != "metadata.name=nodefence":
			return routes[r.URL.Path]
		case leases == nil:
			return clitest.Forbidden
		}
		return clitest.List("coordination.k8s.io/v1", "Lease", leases...)
	}))
	return api.Kubeconfig
}

func TestStatusStartsWithAMissingController(t *testing.T) {
	lease := func(namespace, holder string, age time.Duration) coordinationv1.Lease {
		return coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "nodefence"}, Spec: coordinationv1.LeaseSpec{
			HolderIdentity: &holder, RenewTime: &metav1.MicroTime{Time: time.Now().Add(-age)}, LeaseDurationSeconds: ptr.To[int32](1800),
		}}
	}
	for name, k := range map[string]struct {
		leases         []coordinationv1.Lease
		state, message string
	}{
		"never started":           {[]coordinationv1.Lease{}, cli.ControllerNotRunning, "kubectl get pods"},
		"stopped":                 {[]coordinationv1.Lease{lease("nodefence", "", 0)}, cli.ControllerNotRunning, "fences no nodes"},
		"expired":                 {[]coordinationv1.Lease{lease("nodefence", "pod-1", time.Hour)}, cli.ControllerNotRunning, "pod-1 last renewed"},
		"a node of the same name": {[]coordinationv1.Lease{lease("kube-node-lease", "nodefence", 0), lease("nodefence-watchdog", "nodefence", 0)}, cli.ControllerNotRunning, ""},
		"in another namespace":    {[]coordinationv1.Lease{lease("a", "old", time.Hour), lease("b", "pod-1", 0), lease("c", "old", time.Hour)}, cli.ControllerRunning, ""},
		"forbidden":               {nil, cli.ControllerUnknown, "Cannot determine whether a controller is running"},
	} {
		t.Run(name, func(t *testing.T) {
			kubeconfig := withLeaderLeases(t, k.leases)
			out, _, err := run(t, "status", "--kubeconfig", kubeconfig)
			warns := strings.HasPrefix(strings.ToLower(out), "no controller is running")
			if err != nil || warns != (k.state == cli.ControllerNotRunning) || !strings.Contains(out, k.message) || !strings.Contains(out, "node-3") {
				t.Errorf("got error %v, want the state %s, %q and the open cases\n%s", err, k.state, k.message, out)
			}
			out, _, err = run(t, "status", "-o", "json", "--kubeconfig", kubeconfig)
			var got view.ClusterStatus
			if err != nil || json.Unmarshal([]byte(out), &got) != nil || got.Controller.State != k.state || len(got.OpenCases) == 0 {
				t.Errorf("got error %v, want JSON with the state %s and the open cases\n%s", err, k.state, out)
			}
			out, _, err = run(t, "status", "--namespace", "shop", "--kubeconfig", kubeconfig)
			if err != nil || strings.HasPrefix(strings.ToLower(out), "no controller is running") != warns {
				t.Errorf("with --namespace: got error %v, want the same warning as without it\n%s", err, out)
			}
		})
	}
}

func TestStatusStartsWithTheLeadersProblem(t *testing.T) {
	for record, want := range map[string]string{
		`{"leader":"pod-1","impaired":{"message":"the cause"}}`:             "nodefence is running, but cannot do its work",
		`{"leader":"pod-1","configuration":{"message":"the\u001bcause"}}`:   "nodefence has rejected its changed configuration",
		`{"leader":"before-a-rollback","impaired":{"message":"the cause"}}`: "",
		`{"leader":"pod-1","impaired":"the cause"}`:                         "",
	} {
		kubeconfig := withLeaderLeases(t, []coordinationv1.Lease{{
			ObjectMeta: metav1.ObjectMeta{Namespace: "fencing", Name: "nodefence", Annotations: map[string]string{"nodefence.io/health": record}},
			Spec:       coordinationv1.LeaseSpec{HolderIdentity: new("pod-1"), RenewTime: new(metav1.NowMicro()), LeaseDurationSeconds: ptr.To[int32](1800)},
		}})
		out, _, err := run(t, "status", "--kubeconfig", kubeconfig)
		if err != nil || !strings.HasPrefix(strings.ToLower(out), want) || strings.Contains(out, "the cause") != (want != "") {
			t.Errorf("%s: got %v and the output below, want the warning %q\n%s", record, err, want, out)
		}
	}
}

// TestStatusSelectsOpenCases checks that status requests only open cases, and falls back to all cases if the API server
// does not support the field selector.
func TestStatusSelectsOpenCases(t *testing.T) {
	routes, _ := fixtureRoutes(t, true)
	watchable := withWatches(routes, nil)
	for _, selects := range []bool{true, false} {
		for _, watch := range []bool{true, false} {
			t.Run(fmt.Sprint("selects ", selects, ", watch ", watch), func(t *testing.T) {
				var askedForAll atomic.Bool
				api := clitest.NewAPIServer(t, clitest.Routes{"*": watchable, fencingAPI + "fencingcases": clitest.Computed(func(r *http.Request) clitest.Response {
					if r.URL.Query().Get("fieldSelector") == "" {
						askedForAll.Store(true)
					} else if !selects {
						return clitest.Failure(http.StatusBadRequest, "field label not supported: status.state")
					}
					return watchable
				})})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				out := &untilShown{text: "node-3  Suspected", stop: cancel}
				root := newRootCommand()
				root.SetArgs([]string{"status", fmt.Sprint("--watch=", watch), "--kubeconfig", api.Kubeconfig})
				root.SetOut(out)
				if err := root.ExecuteContext(ctx); err != nil || !out.shown || askedForAll.Load() == selects {
					t.Errorf("got error %v, case shown %t, all cases listed %t; want nil, true, %t", err, out.shown, askedForAll.Load(), !selects)
				}
			})
		}
	}
}

// untilShown is a writer that calls stop when it receives text.
type untilShown struct {
	text  string
	stop  func()
	shown bool
}

func (u *untilShown) Write(p []byte) (int, error) {
	if strings.Contains(string(p), u.text) {
		u.shown = true
		u.stop()
	}
	return len(p), nil
}

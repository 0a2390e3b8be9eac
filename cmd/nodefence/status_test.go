package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// withLeaderLeases returns a kubeconfig for nightServer with these Leases named nodefence. Listing them is forbidden if
// leases is nil.
func withLeaderLeases(t *testing.T, leases []coordinationv1.Lease) string {
	t.Helper()
	kubeconfig, _ := nightServer(t, true, make(chan any))
	cfg, err := restConfig(&access{kubeconfig: kubeconfig})
	if err != nil {
		t.Fatal(err)
	}
	api := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(cfg.Host, "http://")})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("fieldSelector") != "metadata.name=nodefence" {
			api.ServeHTTP(w, r)
			return
		}
		code, body := refusedWith(http.StatusForbidden, metav1.StatusReasonForbidden)
		if leases != nil {
			code, body = http.StatusOK, coordinationv1.LeaseList{TypeMeta: metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "LeaseList"}, Items: leases}
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(body) // the command reports a broken response
	}))
	t.Cleanup(server.Close)
	return kubeconfigFor(t, server.URL)
}

func TestStatusStartsWithAMissingController(t *testing.T) {
	lease := func(namespace, holder string, age time.Duration) coordinationv1.Lease {
		return coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "nodefence"}, Spec: coordinationv1.LeaseSpec{
			HolderIdentity: &holder, RenewTime: &metav1.MicroTime{Time: time.Now().Add(-age)}, LeaseDurationSeconds: ptr.To[int32](1800),
		}}
	}
	for name, k := range map[string]struct {
		leases      []coordinationv1.Lease
		state, says string
	}{
		"never started":           {[]coordinationv1.Lease{}, controllerNotRunning, "kubectl get pods"},
		"stopped":                 {[]coordinationv1.Lease{lease("nodefence", "", 0)}, controllerNotRunning, "fences no nodes"},
		"expired":                 {[]coordinationv1.Lease{lease("nodefence", "pod-1", time.Hour)}, controllerNotRunning, "pod-1 last renewed"},
		"a node of the same name": {[]coordinationv1.Lease{lease("kube-node-lease", "nodefence", 0), lease("nodefence-watchdog", "nodefence", 0)}, controllerNotRunning, ""},
		"in another namespace":    {[]coordinationv1.Lease{lease("a", "old", time.Hour), lease("b", "pod-1", 0), lease("c", "old", time.Hour)}, controllerRunning, ""},
		"forbidden":               {nil, controllerUnknown, "Cannot determine whether a controller is running"},
	} {
		t.Run(name, func(t *testing.T) {
			kubeconfig := withLeaderLeases(t, k.leases)
			out, _, err := run(t, "status", "--kubeconfig", kubeconfig)
			warns := strings.HasPrefix(strings.ToLower(out), "no controller is running")
			if err != nil || warns != (k.state == controllerNotRunning) || !strings.Contains(out, k.says) || !strings.Contains(out, "node-3") {
				t.Errorf("%v\n%s", err, out)
			}
			out, _, err = run(t, "status", "-o", "json", "--kubeconfig", kubeconfig)
			var got clusterStatus
			if err != nil || json.Unmarshal([]byte(out), &got) != nil || got.Controller.State != k.state || len(got.OpenCases) == 0 {
				t.Errorf("%v\n%s", err, out)
			}
			f := ownerFlags{viewFlags: viewFlags{access: access{kubeconfig: kubeconfig}}}
			if got := f.controllerWarning(t.Context()); (got != nil) != warns {
				t.Errorf("with --namespace: %s", fmt.Sprint(got))
			}
		})
	}
}

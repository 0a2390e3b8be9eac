package kube

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

func TestDeprecatedClientsStillRead(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		version, kind := "nodefence.io/v1alpha1", "FencingMachine"
		if strings.Contains(r.URL.Path, "/leases/") {
			version, kind = "coordination.k8s.io/v1", "Lease"
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"apiVersion":%q,"kind":%q,"metadata":{"name":"node-1"}}`, version, kind)
	}))
	defer server.Close()
	leases, err := NewRenewalsClient(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	if l, err := leases.Leases("kube-node-lease").Get(t.Context(), "node-1", metav1.GetOptions{}); err != nil || l.Name != "node-1" {
		t.Errorf("got Lease %v and error %v, want node-1", l, err)
	}
	machines, err := NewLeanMachinesClient(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	if m, err := machines.Resource(v1alpha1.FencingMachines).Get(t.Context(), "node-1", metav1.GetOptions{}); err != nil || m.GetName() != "node-1" {
		t.Errorf("got FencingMachine %v and error %v, want node-1", m, err)
	}
}

package kubeapi_test

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/kubevirt"
)

// A deleted VirtualMachine keeps running on an isolated host node.
func TestDeletedMachineIsNotMissingWhileAHostIsLost(t *testing.T) {
	for ready, want := range map[string]fencing.FailureKind{"True": fencing.NotFound, "Unknown": fencing.Failed} {
		s := startServer(t, false, func(w http.ResponseWriter, r, _ *http.Request) bool {
			w.Header().Set("Content-Type", "application/json")
			if strings.HasSuffix(r.URL.Path, "/nodes") {
				fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "NodeList", "items": [{"metadata": {"name": "host-1"}, "status": {"conditions": [{"type": "Ready", "status": %q}]}}]}`, ready)
				return true
			}
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "NotFound", "code": 404, "details": {"group": "kubevirt.io", "kind": "virtualmachines", "name": %q}}`, path.Base(r.URL.Path))
			return true
		})
		if f := newDriver(t, kubevirt.New, "{}").Read(t.Context(), s.machine(1)).Failure; f.Kind != want || f.HostLost != (want == fencing.Failed) {
			t.Errorf("the host's Ready condition is %s: got %+v, want %s", ready, f, want)
		}
	}
}

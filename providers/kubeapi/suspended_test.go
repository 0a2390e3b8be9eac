package kubeapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/kubevirt"
)

// A stop discards the memory of a paused machine, but not the saved state of a hibernated one.
func TestKubeVirtStopsOnlyWithoutASavedState(t *testing.T) {
	for _, tc := range []struct {
		resource, fields string
		stops            bool
	}{
		{"virtualmachineinstances", `"status": {"phase": "Running", "conditions": [{"type": "Paused", "status": "True"}]}`, true},
		{"virtualmachines", `"spec": {"runStrategy": "Halted"}, "status": {"printableStatus": "Stopped", "savedState": {"claimName": "memory"}}`, false},
	} {
		var stopped atomic.Bool
		s := startServer(t, false, func(w http.ResponseWriter, r, _ *http.Request) bool {
			switch {
			case strings.HasSuffix(r.URL.Path, "/stop"):
				stopped.Store(true)
			case strings.Contains(r.URL.Path, "/"+tc.resource+"/"):
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Object", %s}`, tc.fields)
			default:
				return false
			}
			return true
		})
		d := newDriver(t, kubevirt.New, "{}")
		power, err := d.Read(t.Context(), s.machine(1)).Power, d.PowerOff(t.Context(), s.machine(1))
		if power != fencing.Suspended || stopped.Load() != tc.stops || (err == nil) != tc.stops {
			t.Errorf("%s: got %s, stopped %t and error %v; want Suspended and stopped %t", tc.fields, power, stopped.Load(), err, tc.stops)
		}
	}
}

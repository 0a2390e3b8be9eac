package kubeapi_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/tinkerbell"
)

// The documented role may patch only a Machine's status. While Tinkerbell answers, readings must not fill its audit log with denials.
func TestTinkerbellReadingsAreNotDenied(t *testing.T) {
	t.Parallel()
	var denied atomic.Int32
	s := startServer(t, true, func(w http.ResponseWriter, r, _ *http.Request) bool {
		if r.Method != http.MethodPatch || strings.HasSuffix(r.URL.Path, "/status") {
			return false
		}
		denied.Add(1)
		writeStatus(w, http.StatusForbidden)
		return true
	})
	d := newDriver(t, tinkerbell.New, "{}")
	const readings = 10
	for range readings {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		r := d.Read(ctx, s.machine(0))
		cancel()
		if r.Power != fencing.On {
			t.Fatalf("got %s and the failure %+v, want On", r.Power, r.Failure)
		}
	}
	if got := denied.Load(); got > 1 {
		t.Errorf("got %d denied requests in %d readings, want at most 1", got, readings)
	}
}

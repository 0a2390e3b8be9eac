package kubeapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/kubevirt"
	"github.com/nodefence/nodefence/providers/tinkerbell"
)

// surveyInTurn has one KubeVirt driver check the machine in each state, and returns the last obstacle.
func surveyInTurn(t *testing.T, options string, states ...hostLoss) (last fencing.Failure) {
	t.Helper()
	var current atomic.Pointer[hostLoss]
	current.Store(&states[0])
	s := startServer(t, false, func(w http.ResponseWriter, r, _ *http.Request) bool {
		fields := current.Load().object(r.URL.Path)
		if fields != "" {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Object", %s}`, fields)
		}
		return fields != ""
	})
	d, err := kubevirt.New(providers.Settings{Options: []byte(options), Now: func() time.Time { return minute(current.Load().now) }})
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range states {
		current.Store(&h)
		r, a := providers.Inspect(t.Context(), d, s.machine(1), false)
		if r.Power != fencing.On {
			t.Fatalf("got %s (%s), want On", r.Power, r.Failure.Message)
		}
		last = a.Obstacle
	}
	return last
}

func TestSurveyReportsAHostNodeThatIsNotRuledOut(t *testing.T) {
	loss := unrelatedLoss()
	// The node is Ready and runs other pods, but virt-handler has left it.
	former := hostLoss{now: 600, hostHeartbeat: 600, host: "healthy", created: 500, ready: "True", transition: 1, heartbeat: 49}
	for name, c := range map[string]struct {
		options string
		states  []hostLoss
		remedy  string
	}{
		"all nodes respond":    {"{}", []hostLoss{loss.before}, ""},
		"the leader saw it":    {"{}", []hostLoss{loss.before, loss.after}, ""},
		"a new leader":         {"{}", []hostLoss{loss.after}, "Repair that node; only if you have verified that it is off, apply the taint"},
		"trustNodes":           {`{"trustNodes": true}`, []hostLoss{loss.after}, ""},
		"without virt-handler": {"{}", []hostLoss{former}, "only if that node runs no machines and will run none, remove its label kubevirt.io/schedulable"},
	} {
		got := surveyInTurn(t, c.options, c.states...)
		namesHost := got.HostLost && strings.HasPrefix(got.Message, "the host node lost")
		if namesHost != (c.remedy != "") || !strings.Contains(got.Message, c.remedy) {
			t.Errorf("%s: got %+v, want an obstacle only with %q", name, got, c.remedy)
		}
	}
}

func TestTinkerbellWarnsIfNoMachineCouldReadOff(t *testing.T) {
	m := startServer(t, true, drivertest.CloseConnections).machine(1)
	for _, c := range []struct {
		options         string
		powerOff, warns bool
	}{{"{}", false, true}, {"{}", true, false}, {`{"tellsShutdown": true}`, false, false}} {
		r, a := providers.Inspect(t.Context(), newDriver(t, tinkerbell.New, c.options), m, c.powerOff)
		if r.Failed() || strings.Contains(a.OffWarning, "tellsShutdown") != c.warns || a.Obstacle.Kind != fencing.NoFailure {
			t.Errorf("%+v: got %+v and the failure %q", c, a, r.Failure.Message)
		}
	}
}

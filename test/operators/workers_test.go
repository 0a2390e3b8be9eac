//go:build integration

package operators

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab"
)

var busySpec = providertest.Spec{UUID: "7c9e6679-7425-40de-944b-e07fc1f90007", Serial: "BUSY-1", Operator: credentials("cAnArY-op")}

func busyMachine(end *providertest.Endpoint) providers.Machine {
	m := end.Machine
	m.Node, m.Credentials, m.Expected.Identity = "node-1", busySpec.Operator, end.Identity
	return m
}

// TestQueuedPowerOff checks that a power-off does not read as Off while it waits for one of the operator's workers.
func TestQueuedPowerOff(t *testing.T) {
	for name, start := range map[string]func(*testing.T) (workers, *providertest.Endpoint){
		"kubevirt": func(t *testing.T) (workers, *providertest.Endpoint) {
			v, end := newVM(t, busySpec)
			return v.workers, end
		},
		"metal3": func(t *testing.T) (workers, *providertest.Endpoint) {
			b, end := newHost(t, busySpec)
			return b.workers, end
		},
	} {
		t.Run(name, func(t *testing.T) {
			pool, end := start(t)
			m := busyMachine(end)
			release := pool.occupy(cap(pool))
			for attempt := range 2 { // nodefence repeats a power-off that has no effect
				// KubeVirt rejects a second stop. That is an error as long as the first has not begun.
				rejected := name == "kubevirt" && attempt > 0
				if err := end.Driver.PowerOff(t.Context(), m); (err != nil) != rejected {
					t.Errorf("attempt %d: got error %v, want rejected: %t", attempt+1, err, rejected)
				}
				if r := end.Driver.Read(t.Context(), m); r.SaysOff() || end.Get() != fencing.On {
					t.Errorf("the machine is %s and reads %s, want it on and no Off reading", end.Get(), r.Power)
				}
			}
			release()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for !end.Driver.Read(ctx, m).SaysOff() {
				if ctx.Err() != nil {
					t.Fatal("the machine does not read Off after the workers became free")
				}
			}
		})
	}
}

// TestRufioQueriesAnotherBMC checks that the last state does not count while Rufio's only worker is busy.
func TestRufioQueriesAnotherBMC(t *testing.T) {
	r, end := newBMC(t, busySpec, `{"tellsShutdown": true}`)
	m := busyMachine(end)
	end.Set(fencing.Off)
	if got := end.Driver.Read(t.Context(), m); !got.SaysOff() {
		t.Fatalf("got %s (%s), want Off", got.Power, got.Failure.Message)
	}
	release := r.machineWorkers.occupy(1)
	end.Set(fencing.On)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if got := end.Driver.Read(ctx, m); got.Failure.Kind != fencing.TimedOut {
		t.Errorf("while the worker is busy: got %s (%s), want a timeout", got.Power, got.Failure.Message)
	}
	release()
	if got := end.Driver.Read(t.Context(), m); got.Power != fencing.On {
		t.Errorf("with a free worker: got %s (%s), want On", got.Power, got.Failure.Message)
	}
}

// TestRufioQueuesTheTask checks that a command is withdrawn if Rufio has marked its Job as Running, but has no worker
// for it. It could otherwise be executed after the node has recovered.
func TestRufioQueuesTheTask(t *testing.T) {
	for _, power := range []fencing.PowerState{fencing.On, fencing.Off} {
		t.Run(power.String(), func(t *testing.T) {
			r, end := newBMC(t, busySpec, `{"tellsShutdown": true}`)
			end.Set(power)
			command := map[fencing.PowerState]func(context.Context, providers.Machine) error{fencing.On: end.Driver.PowerOff, fencing.Off: end.Driver.PowerOn}[power]
			defer r.taskWorkers.occupy(1)()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			// Cancel the driver's context when it polls the Job again after it has seen Running.
			var seen atomic.Int32
			ownJobs := server(t).Resource(jobs).Namespace(r.bmc.get().GetNamespace())
			end.Driver.(kubeconfigDriver).f.extra = func(_ http.ResponseWriter, req *http.Request) bool {
				if _, name, polls := strings.Cut(req.URL.Path, "/jobs/"); polls && req.Method == http.MethodGet &&
					len(jobConditions(objectRef{t, ownJobs, name}.get())) > 0 && seen.Add(1) == 2 {
					cancel()
				}
				return false
			}
			if err := command(ctx, busyMachine(end)); err == nil || !strings.Contains(err.Error(), "so nodefence deleted it") {
				t.Errorf("queued command: got error %v, want one saying that the Job was deleted", err)
			}
			left, err := ownJobs.List(t.Context(), metav1.ListOptions{})
			if err != nil || len(left.Items) > 0 || end.Get() != power {
				t.Errorf("got power %s, Jobs %v and error %v; want %s and no Jobs", end.Get(), left, err, power)
			}
		})
	}
}

// TestRufioTaskFails checks that a Job that fails after Running is an error, and is not taken for a forced power-off.
func TestRufioTaskFails(t *testing.T) {
	r, end := newBMC(t, busySpec, "")
	m := busyMachine(end)
	r.rejects.Store(true)
	if err := end.Driver.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.Failed || r.machine.Power() == lab.Off {
		t.Errorf("got power %s and error %v, want a running machine and Failed", r.machine.Power(), err)
	}
	end.Set(fencing.PoweringOff)
	if got := end.Driver.Read(t.Context(), m); got.Power != fencing.PoweringOff {
		t.Errorf("got %s (%s), want PoweringOff", got.Power, got.Failure.Message)
	}
}

// TestRufioCommandAfterAReading checks that a command does not wait for another query of a BMC that has just responded. If
// IPMI is disabled, each login takes over 8 seconds (NewClientFunc in client.go), and that wait would exhaust the timeout.
func TestRufioCommandAfterAReading(t *testing.T) {
	r, end := newBMC(t, busySpec, "")
	m := busyMachine(end)
	if got := end.Driver.Read(t.Context(), m); got.Power != fencing.On {
		t.Fatalf("got %s (%s), want On", got.Power, got.Failure.Message)
	}
	defer r.machineWorkers.occupy(1)()
	stranger := m
	stranger.Expected.InstanceID += "-2"
	if err := end.Driver.PowerOff(t.Context(), stranger); providertest.KindOf(err) != fencing.WrongMachine {
		t.Errorf("another Node's hardware: got error %v, want WrongMachine", err)
	}
	if err := end.Driver.PowerOff(t.Context(), m); err != nil || end.Get() != fencing.Off {
		t.Errorf("power-off: got power %s and error %v, want Off", end.Get(), err)
	}
	if err := end.Driver.PowerOn(t.Context(), m); err != nil || end.Get() != fencing.On {
		t.Errorf("power-on: got power %s and error %v, want On", end.Get(), err)
	}
}

// TestRufioCommandWithoutEffect checks that a command that the BMC ignores is an error.
func TestRufioCommandWithoutEffect(t *testing.T) {
	r, end := newBMC(t, busySpec, "")
	r.ignores.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if err := end.Driver.PowerOff(ctx, busyMachine(end)); providertest.KindOf(err) != fencing.TimedOut {
		t.Errorf("got error %v, want a timeout", err)
	}
}

package nutanix_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/nutanix"
	"github.com/nodefence/nodefence/test/lab/prismapi"
)

// TestOutage fails machines under the limits of the smallest Prism Central, with each method of selecting a machine.
func TestOutage(t *testing.T) {
	for name, x := range map[string]struct {
		machines           int
		byName, failedOver bool
	}{
		"3 by UUID": {machines: 3}, "50 by UUID": {machines: 50}, "50 by name": {machines: 50, byName: true},
		"50 after a failover": {machines: 50, failedOver: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := prismapi.Start(records{Clusters: []prismapi.Cluster{prismapi.Healthy("east")}, ServesV42: true}, prismapi.Account{Password: key})
			t.Cleanup(s.Close)
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool { return drivertest.CloseConnections(w, r, r) })
			o := drivertest.Outage{API: s, New: nutanix.New, Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}}}
			for i := range x.machines {
				v := prismapi.VM{ID: fmt.Sprintf("%s%02d", id[:34], i), Name: fmt.Sprint("node-", i), State: "OFF", Cluster: "east"}
				m := providers.Machine{Node: v.Name, Address: s.Addr(), System: v.ID, Credentials: providers.Credentials{Username: "X-ntnx-api-key", Password: key}}
				if x.byName {
					m.System = v.Name
				}
				if x.failedOver {
					m.Expected.InstanceID = fmt.Sprintf("%s%02d", otherID[:34], i)
					v.Attributes = []string{"providerid:" + m.Expected.InstanceID}
				}
				s.With(func(r *records) { r.VMs = append(r.VMs, v) })
				o.Machines = append(o.Machines, m)
			}
			o.Run(t)
		})
	}
}

// TestConsecutiveReadings checks that one reading does not use up the limit for the next, in real time.
func TestConsecutiveReadings(t *testing.T) {
	p := newPrism(t)
	paced, err := nutanix.New(providers.Settings{Name: "prism", TLS: providers.TLS{CA: p.CAPEM()}, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	p.driver = paced
	p.EnforceLimits(time.Now)
	p.machine.System = vmName // needs two lists
	for range 2 {
		p.wantReading(t, fencing.Off)
	}
}

// TestReadByUUID checks that a running machine needs no list of machines, and one that is off needs one.
func TestReadByUUID(t *testing.T) {
	p := newPrism(t)
	var lists atomic.Int32
	p.Intercept(onPath("/vms", func(http.ResponseWriter, *http.Request) bool {
		lists.Add(1)
		return false
	}))
	for vendorState, want := range map[string]struct {
		power fencing.PowerState
		lists int32
	}{"ON": {fencing.On, 0}, "OFF": {fencing.Off, 1}} {
		p.With(state(vendorState))
		p.wantReading(t, want.power)
		if got := lists.Swap(0); got != want.lists {
			t.Errorf("%s: %d lists, want %d", vendorState, got, want.lists)
		}
	}
}

// TestEachRequestIsRetried rejects each request of a reading once.
func TestEachRequestIsRetried(t *testing.T) {
	const requests = 5
	for n := range requests {
		t.Run(fmt.Sprint(n+1), func(t *testing.T) {
			t.Parallel()
			p := newPrism(t)
			p.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				return p.Calls() == n+1 && respondWith(http.StatusTooManyRequests, "")(w, r)
			})
			p.wantReading(t, fencing.Off)
			if p.Calls() != requests+1 {
				t.Errorf("got %d requests, want %d", p.Calls(), requests+1)
			}
		})
	}
}

func TestCommandRetry(t *testing.T) {
	drivertest.CommandRetry[*http.Request]{
		Start: func(t *testing.T, intercept func(http.ResponseWriter, *http.Request, *http.Request) bool) (providers.Driver, providers.Machine) {
			p := newPrism(t)
			p.With(state("ON"))
			p.Intercept(func(w http.ResponseWriter, r *http.Request) bool { return intercept(w, r, r) })
			return p.driver, p.machine
		},
		IsCommand: func(c *http.Request) bool { return c.Method == http.MethodPost },
		Throttle:  func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
		Fail:      func(w http.ResponseWriter, status int) { prismapi.Refuse(w, status, "an error occurred") },
	}.Run(t)
}

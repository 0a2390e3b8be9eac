package hypervisors

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	client "github.com/digitalocean/go-libvirt"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/libvirt"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

// The seeds' slow hosts are not slow enough for this. With 600 ms for a round trip, a query takes over half of the timeout.
func TestCheckReportsAHostTooSlowForTheProof(t *testing.T) {
	for name, x := range map[string]struct {
		slow      string
		delay     time.Duration
		losesHost bool
		want      fencing.Reason
	}{
		"the guest's host is too slow":  {"kvm-1", 600 * time.Millisecond, false, fencing.ReasonSetting},
		"another host is too slow":      {"kvm-2", 900 * time.Millisecond, false, fencing.ReasonSetting},
		"a slow host is fast enough":    {"kvm-1", slowDelay, false, ""},
		"a slow host beside a lost one": {"kvm-1", slowDelay, true, fencing.ReasonHostUnreachable},
		"a fast host beside a lost one": {"kvm-1", usualDelay, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				found, stopped := checkThenStop(t, x.slow, x.delay, x.losesHost)
				if found.Reason != x.want || stopped.SaysOff() != (x.want == "") {
					t.Errorf("got %+v, and then %s (%s); want the reason %q, and Off only without one", found, stopped.Power, stopped.Failure.Message, x.want)
				}
			})
		})
	}
}

// checkThenStop checks a guest on kvm-1, stops it, and reads it. Each round trip to the slow host takes delay. kvm-3 can be lost after
// a first reading, so that the driver rules it out.
func checkThenStop(t *testing.T, slow string, delay time.Duration, losesHost bool) (fencing.Fenceability, fencing.Reading) {
	network := memnet.New()
	defer time.Sleep(time.Minute) // The connections' goroutines must end inside the bubble.
	defer network.Close()
	var stopped atomic.Bool
	for _, host := range []string{"kvm-1", "kvm-2", "kvm-3"} {
		record := func() libvirthost.Record {
			switch {
			case host != "kvm-1":
				return libvirthost.Record{State: client.DomainShutoff}
			case stopped.Load():
				return libvirthost.Record{State: client.DomainShutoff, Reason: int32(client.DomainShutoffCrashed), Persistent: true}
			}
			return libvirthost.Record{State: client.DomainRunning, ID: 1, Persistent: true}
		}
		go libvirthost.Scripted{Name: machineName, UUID: client.UUID(lab.MustUUID(machineUUID)), Record: record}.Serve(network.Listen(host + ":16514"))
	}
	d, err := libvirt.New(providers.Settings{TLS: providers.TLS{Insecure: true}, Options: []byte(`{"hosts": ["kvm-2", "kvm-3"]}`), Now: time.Now, Dial: network.Dial})
	if err != nil {
		t.Fatal(err)
	}
	m := providers.Machine{Node: machineName, Address: "kvm-1"}
	m.Expected.UUID = machineUUID
	call := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), readTimeout)
		t.Cleanup(cancel)
		return ctx
	}
	d.Read(call(), m)
	network.SetDelay(slow, delay)
	network.SetDown("kvm-3", losesHost)
	r, a := providers.Inspect(call(), d, m, false)
	stopped.Store(true)
	return fencing.JudgeFenceability(fencing.DefaultPolicy(), fencing.Source{Expected: m.Expected}, r, a), d.Read(call(), m)
}

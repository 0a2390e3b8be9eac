//go:build integration

package libvirt_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/libvirt"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
)

// TestOutage fails 50 domains that are read through sshd with its default MaxStartups.
func TestOutage(t *testing.T) {
	d := daemon(t)
	id := func(i int) string { return fmt.Sprintf("%s%02d", nodeUUID[:34], i) }
	for i := range 50 {
		check(t, d.Define(fmt.Sprint("node-", i), id(i)))
		check(t, d.Do(fmt.Sprint("node-", i), libvirthost.Destroy))
	}
	for name, x := range map[string]struct{ sole, twoHosts bool }{
		"sole client": {sole: true}, "two hosts": {sole: true, twoHosts: true}, "other clients": {},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := d.ServeSSH(account)
			check(t, err)
			t.Cleanup(s.Close)
			options := knownHostsOption(d)
			if x.twoHosts {
				second, err := d.ServeSSH(account)
				check(t, err)
				t.Cleanup(second.Close)
				options += fmt.Sprintf(`, "hosts": [%q]`, machine(second).Address)
			}
			o := drivertest.Outage{API: s, New: libvirt.New, Settings: providers.Settings{Options: []byte("{" + options + "}")}, SoleClient: x.sole, Window: 10 * time.Second}
			for i := range 50 {
				m := machine(s)
				m.Expected.UUID = id(i)
				o.Machines = append(o.Machines, m)
			}
			o.Run(t)
			if x.sole && s.Throttled() > 0 {
				t.Errorf("the driver's own connections caused %d drops", s.Throttled())
			}
		})
	}
}

// TestBurstsDoNotStarveReadings runs 50 periodic checks concurrently, and then again behind 50 commands.
func TestBurstsDoNotStarveReadings(t *testing.T) {
	d, s := host(t)
	synctest.Test(t, func(t *testing.T) {
		driver := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{})
		for _, commands := range []int{0, 50} {
			ctx, cancel := context.WithTimeout(t.Context(), fencing.DefaultPolicy().ReadTimeout)
			var wg sync.WaitGroup
			for range commands {
				wg.Go(func() {
					if err := driver.PowerOn(ctx, machine(s)); err != nil && !strings.Contains(err.Error(), "nothing was sent") {
						t.Error(err)
					}
				})
			}
			synctest.Wait()
			for range 50 {
				wg.Go(func() {
					if r, a := driver.(providers.Surveyor).Survey(ctx, machine(s), true); r.Power != fencing.On || a.PowerOff != fencing.Permitted {
						t.Errorf("behind %d commands: got %+v, %+v; want On and Permitted", commands, r.Failure, a)
					}
				})
			}
			wg.Wait()
			cancel()
		}
	})
}

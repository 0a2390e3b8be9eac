package proxmox_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/proxmox"
	"github.com/nodefence/nodefence/test/lab/memnet"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

// inVirtualTime runs a subtest on a cluster with real delays, in which v is running with the ID 100.
func inVirtualTime(t *testing.T, name string, v pveapi.VM, test func(*testing.T, *pveapi.Server, providers.Driver, providers.Machine)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			const address = "127.0.0.1:8006"
			network := memnet.New()
			network.SetDelay("127.0.0.1", 5*time.Millisecond)
			s := pveapi.StartOn(network.Listen(address), token)
			defer s.Close()
			defer network.Close()
			s.UseRealDelays()
			v.ID, v.Node, v.UUID, v.Status = 100, "pve-2", nodeUUID, "running"
			s.Put(v)
			d, err := proxmox.New(providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Now: time.Now, Dial: network.Dial})
			if err != nil {
				t.Fatal(err)
			}
			test(t, s, d, providers.Machine{
				Address: address, System: "100", Expected: fencing.Expectation{Identity: fencing.Identity{UUID: nodeUUID}},
				Credentials: providers.Credentials{Username: token.ID, Password: token.Secret},
			})
		})
	})
}

// TestPowerOffDuringAnotherTask checks that no stop is queued behind a task, so that none hits the restarted machine.
func TestPowerOffDuringAnotherTask(t *testing.T) {
	for _, task := range []string{"qmreboot", "qmshutdown", "qmstart"} {
		inVirtualTime(t, task, pveapi.VM{Task: task}, func(t *testing.T, s *pveapi.Server, d providers.Driver, m providers.Machine) {
			if err := d.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.Busy || !strings.Contains(err.Error(), task) {
				t.Errorf("got error %v, want Busy with the task's type", err)
			}
			v := s.Get(100)
			v.Task = ""
			s.Put(v)
			want(t, "after the task", d.Read(t.Context(), m), fencing.On, 0, "")
		})
	}
}

func TestAcceptedPowerOff(t *testing.T) {
	for name, c := range map[string]struct {
		vm        pveapi.VM
		listHangs bool
		takes     time.Duration
	}{
		"with an open console": {vm: pveapi.VM{Task: "vncproxy"}},
		"without a task list":  {listHangs: true},
		"through HA":           {vm: pveapi.VM{HA: "started"}, takes: 20 * time.Second},
		"of a frozen QEMU":     {vm: pveapi.VM{Frozen: true}, takes: 70 * time.Second},
	} {
		inVirtualTime(t, name, c.vm, func(t *testing.T, s *pveapi.Server, d providers.Driver, m providers.Machine) {
			s.Put(pveapi.VM{ID: 101, Name: "other", Node: "pve-2", Status: "running", Task: "qmreboot"})
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				return c.listHangs && strings.HasSuffix(r.URL.Path, "/tasks") && hang(w, r)
			})
			if err := d.PowerOff(t.Context(), m); err != nil {
				t.Fatal(err)
			}
			if c.takes > 0 {
				want(t, "accepted", d.Read(t.Context(), m), fencing.On, 0, "")
				time.Sleep(c.takes)
			}
			want(t, "executed", d.Read(t.Context(), m), fencing.Off, 0, "")
		})
	}
}

func TestRejectedToken(t *testing.T) {
	inVirtualTime(t, "late and without a body", pveapi.VM{}, func(t *testing.T, _ *pveapi.Server, d providers.Driver, m providers.Machine) {
		m.Credentials.Password = "mistyped"
		want(t, "rejected", d.Read(t.Context(), m), fencing.Unknown, fencing.Unauthorized, "API token")
	})
}

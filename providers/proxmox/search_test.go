package proxmox_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

// TestSelectionAfterStatisticsExpire covers a machine on pve-2, for a driver that has read it before and for a new leader's.
func TestSelectionAfterStatisticsExpire(t *testing.T) {
	lose := func(s *pveapi.Server, host string) {
		s.Offline(host, true)
		s.ExpireStatistics(host)
	}
	for name, c := range map[string]struct {
		change func(*pveapi.Server)
		// blocks is the host that makes every reading fail. blocksSearch affects only a first search.
		blocks, blocksSearch string
	}{
		"its host is offline": {change: func(s *pveapi.Server) { lose(s, "pve-2") }, blocks: "pve-2"},
		"a backup is restored meanwhile": {change: func(s *pveapi.Server) {
			lose(s, "pve-2")
			s.Put(pveapi.VM{ID: 200, Name: "worker-1", Node: "pve-1", UUID: nodeUUID, Status: "stopped"})
		}, blocks: "pve-2"},
		"another host is offline": {change: func(s *pveapi.Server) { lose(s, "pve-3") }, blocksSearch: "pve-3"},
		"pvestatd hangs": {change: func(s *pveapi.Server) {
			s.Put(pveapi.VM{ID: 200, Name: "worker-1", Node: "pve-2", UUID: nodeUUID, Status: "stopped", Template: true})
			s.ExpireStatistics("pve-2")
		}},
	} {
		for _, system := range []string{"worker-1", nodeUUID, "100"} {
			t.Run(name+"/"+system, func(t *testing.T) {
				s, d, m := startCluster(t, pveapi.VM{Status: "stopped"})
				s.Put(pveapi.VM{ID: 300, Name: "desktop", Node: "pve-3", Status: "running", Uptime: 60})
				m.System = system
				expect := func(what string, r fencing.Reading, host string) {
					t.Helper()
					if host == "" {
						want(t, what, r, fencing.Off, 0, "VM 100 worker-1")
					} else if !r.Failure.HostLost || r.Failure.Kind != fencing.Unreachable || !strings.Contains(r.Failure.Message, host) {
						t.Errorf("%s: got %s, %+v; want the lost host %s", what, r.Power, r.Failure, host)
					}
				}
				expect("before", d.Read(t.Context(), m), "")
				c.change(s)
				expect("the same driver", d.Read(t.Context(), m), c.blocks)
				blocks := c.blocks
				if system != "100" {
					blocks += c.blocksSearch
				}
				expect("a new driver", newDriver(t, s).Read(t.Context(), m), blocks)
			})
		}
	}
}

func TestVMIDWithARunningCopy(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "stopped"})
	m.System = "100"
	s.Put(pveapi.VM{ID: 200, Name: "worker-1", Node: "pve-1", UUID: "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6", Status: "running"})
	want(t, "only the name is the same", d.Read(t.Context(), m), fencing.Off, 0, "VM 100")
	s.Put(pveapi.VM{ID: 200, Name: "worker-1", Node: "pve-1", UUID: nodeUUID, Status: "running"})
	want(t, "a restored backup", d.Read(t.Context(), m), fencing.Unknown, fencing.Ambiguous, "copy 200")
}

// The cluster's list gives QEMU's run state as the status. A copy in any of those states can resume, unless only a backup has started it.
// So can a hibernated one, which is listed as stopped.
func TestOnlyAStoppedCopyIsHarmless(t *testing.T) {
	for _, x := range []struct {
		status, qmp, lock string
		blocks            bool
	}{
		{"running", "paused", "", true}, {"running", "io-error", "", true}, {"running", "suspended", "", true},
		{"running", "prelaunch", "", true}, {"running", "running", "backup", true}, {"running", "paused", "backup", true},
		{"running", "prelaunch", "backup", false}, {"stopped", "", "backup", false},
		{"stopped", "", "suspended", true}, {"stopped", "", "suspending", true},
	} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			s, d, m := startCluster(t, pveapi.VM{Status: "running"})
			m.System = "100"
			s.Put(pveapi.VM{ID: 200, Name: "worker-1", Node: "pve-1", UUID: nodeUUID, Status: x.status, QMP: x.qmp, Lock: x.lock})
			if _, a := providers.Inspect(t.Context(), d, m, false); (a.Obstacle.Kind == fencing.Ambiguous) != x.blocks {
				t.Errorf("got the obstacle %+v, want one: %t", a.Obstacle, x.blocks)
			}
			original := s.Get(100)
			original.Status = "stopped"
			s.Put(original)
			if r := d.Read(t.Context(), m); r.SaysOff() == x.blocks {
				t.Errorf("got %s (%s) for the stopped original, want Off: %t", r.Power, r.Failure.Message, !x.blocks)
			}
		})
	}
}

func TestReadingFollowsAMigration(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "running"})
	s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/nodes/pve-2/") {
			v := s.Get(100)
			v.Node = "pve-3"
			s.Put(v)
		}
		return false
	})
	want(t, "it moves during the reading", d.Read(t.Context(), m), fencing.On, 0, "on pve-3")
}

func TestOfflineHostSaysWhetherHARestarts(t *testing.T) {
	for ha, restarts := range map[string]bool{"started": true, "fence": true, "recovery": false, "": false, "stopped": false, "error": false, "freeze": false} {
		s, d, m := startCluster(t, pveapi.VM{Status: "running", HA: ha})
		s.Offline("pve-2", true)
		if f := d.Read(t.Context(), m).Failure; !f.HostLost || f.RestartExpected != restarts {
			t.Errorf("HA state %q: got %+v, want a lost host and RestartExpected %t", ha, f, restarts)
		}
	}
}

func TestHAFindsNoHostUnderAStrictRule(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "running", HA: "started", KeepApart: "nodes"})
	s.Put(pveapi.VM{ID: 101, Name: "worker-2", Node: "pve-1", Status: "running", HA: "started", KeepApart: "nodes"})
	s.Put(pveapi.VM{ID: 102, Name: "worker-3", Node: "pve-3", Status: "running", HA: "started", KeepApart: "nodes"})
	s.Offline("pve-2", true)
	s.Recover("pve-2")
	want(t, "every host is taken", d.Read(t.Context(), m), fencing.Unknown, fencing.Failed, "HA has found no host for virtual machine 100")
	s.Delete(102)
	s.Recover("pve-2")
	want(t, "a host has become free", d.Read(t.Context(), m), fencing.PoweringOn, 0, "on pve-3")
}

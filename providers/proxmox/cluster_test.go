package proxmox_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/proxmox"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

const nodeUUID = "7c9e6679-7425-40de-944b-e07fc1f90ae7"

var token = pveapi.Token{ID: "nodefence@pve!fence", Secret: "example-secret"}

// startCluster starts a mock cluster with one virtual machine. It also returns a driver and the Node's machine.
func startCluster(t *testing.T, v pveapi.VM) (*pveapi.Server, providers.Driver, providers.Machine) {
	t.Helper()
	s := pveapi.Start(token)
	t.Cleanup(s.Close)
	v.ID, v.Name, v.Node, v.UUID = 100, "worker-1", "pve-2", nodeUUID
	s.Put(v)
	return s, newDriver(t, s), providers.Machine{
		Node: "worker-1", Address: s.Addr(), System: "worker-1",
		Expected:    fencing.Expectation{Identity: fencing.Identity{UUID: nodeUUID}},
		Credentials: providers.Credentials{Username: token.ID, Password: token.Secret},
	}
}

func want(t *testing.T, what string, r fencing.Reading, power fencing.PowerState, kind fencing.FailureKind, wantText string) {
	t.Helper()
	if r.Power != power || r.Failure.Kind != kind || !strings.Contains(r.Failure.Message+r.Raw, wantText) {
		t.Errorf("%s: got %s, failure %q: %s %s; want %s, %q with %q", what, r.Power, r.Failure.Kind, r.Failure.Message, r.Raw, power, kind, wantText)
	}
}

// TestStoppedIsNotAlwaysOff covers a "stopped" that is stale, or is part of an unfinished operation.
func TestStoppedIsNotAlwaysOff(t *testing.T) {
	for name, c := range map[string]struct {
		vm       pveapi.VM
		change   func(*pveapi.Server)
		power    fencing.PowerState
		kind     fencing.FailureKind
		wantText string
	}{
		"stopped":                 {pveapi.VM{}, nil, fencing.Off, 0, "stopped"},
		"HA is about to start it": {pveapi.VM{HA: "started"}, nil, fencing.PoweringOn, 0, "managed by HA (started)"},
		"HA keeps it stopped":     {pveapi.VM{HA: "stopped"}, nil, fencing.Off, 0, "managed by HA (stopped)"},
		"HA moves it":             {pveapi.VM{HA: "migrate"}, nil, fencing.Unknown, fencing.Busy, "ha-manager status"},
		"hibernated":              {pveapi.VM{Lock: "suspended"}, nil, fencing.Suspended, 0, "suspended"},
		"in a backup":             {pveapi.VM{Lock: "backup"}, nil, fencing.Unknown, fencing.Busy, "qm unlock 100"},
		"its hypervisor is offline": {pveapi.VM{}, func(s *pveapi.Server) { s.Offline("pve-2", true) },
			fencing.Unknown, fencing.Unreachable, "its machines may still be running"},
		"the responding node has no quorum": {pveapi.VM{}, func(s *pveapi.Server) { s.LoseQuorum(true) },
			fencing.Unknown, fencing.Failed, "has lost quorum"},
		"its hypervisor is gone, and the cluster does not know yet": {pveapi.VM{}, func(s *pveapi.Server) {
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				gone := strings.Contains(r.URL.Path, "/nodes/")
				if gone {
					pveapi.Refuse(w, 595, "No route to host")
				}
				return gone
			})
		}, fencing.Unknown, fencing.Unreachable, "No route to host"},
		"it migrates during the reading": {pveapi.VM{}, func(s *pveapi.Server) {
			s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
				v := s.Get(100)
				if strings.Contains(r.URL.Path, "/nodes/"+v.Node+"/") {
					v.Node = map[string]string{"pve-2": "pve-3", "pve-3": "pve-2"}[v.Node]
					s.Put(v)
				}
				return false
			})
		}, fencing.Unknown, fencing.NotFound, "have just moved"},
	} {
		t.Run(name, func(t *testing.T) {
			c.vm.Status = "stopped"
			s, d, m := startCluster(t, c.vm)
			if c.change != nil {
				c.change(s)
			}
			want(t, name, d.Read(t.Context(), m), c.power, c.kind, c.wantText)
			if c.kind != 0 {
				if err := d.PowerOff(t.Context(), m); providertest.KindOf(err) != c.kind {
					t.Errorf("PowerOff() = %v, want failure %s", err, c.kind)
				}
			}
		})
	}
}

// TestHARestartsElsewhere checks that the driver follows a machine to its new hypervisor.
func TestHARestartsElsewhere(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "running", QMP: "running", HA: "started"})
	s.Offline("pve-2", true)
	want(t, "its hypervisor fails", d.Read(t.Context(), m), fencing.Unknown, fencing.Unreachable, "pve-2")
	v := s.Get(100)
	v.Node, v.Status, v.QMP = "pve-3", "stopped", ""
	s.Put(v)
	want(t, "recovered, not yet started", d.Read(t.Context(), m), fencing.PoweringOn, 0, "on pve-3")
	v.Status = "running"
	s.Put(v)
	want(t, "started", d.Read(t.Context(), m), fencing.On, 0, "on pve-3")
}

// TestPowerOffWithHA checks that a power-off makes HA keep the machine stopped.
func TestPowerOffWithHA(t *testing.T) {
	_, d, m := startCluster(t, pveapi.VM{Status: "stopped", HA: "started"})
	if err := d.PowerOff(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	want(t, "powered off", d.Read(t.Context(), m), fencing.Off, 0, "managed by HA (stopped)")
}

func TestStandaloneHost(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{})
	s.StandAlone()
	s.Put(pveapi.VM{ID: 100, Name: "worker-1", Node: "pve-1", UUID: nodeUUID, Status: "stopped"})
	want(t, "one node without a cluster", d.Read(t.Context(), m), fencing.Off, 0, "pve-1")
}

// TestMachineSelection checks that the driver finds a machine by VM ID, name, UUID or provider ID, and never selects
// a copy.
func TestMachineSelection(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "running", QMP: "running"})
	const other = "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6"
	s.Put(pveapi.VM{ID: 101, Name: "worker-2", Node: "pve-1", UUID: other, Status: "stopped"})
	s.Put(pveapi.VM{ID: 102, Name: "twice", Node: "pve-1", UUID: other[:35] + "7", Status: "stopped"})
	s.Put(pveapi.VM{ID: 103, Name: "twice", Node: "pve-3", UUID: other[:35] + "8", Status: "stopped"})
	s.Put(pveapi.VM{ID: 104, Name: "template", Node: "pve-3", UUID: nodeUUID, Status: "stopped", Template: true})
	s.Put(pveapi.VM{ID: 105, Name: "container", Node: "pve-3", Status: "stopped", Container: true})
	for system, kind := range map[string]fencing.FailureKind{
		"": 0, "100": 0, "worker-1": 0, nodeUUID: 0, "proxmox://lab/100": 0, "proxmox://" + nodeUUID: 0,
		"999": fencing.NotFound, "worker": fencing.NotFound, "template": fencing.NotFound, "container": fencing.NotFound, "twice": fencing.Ambiguous, "a b": fencing.Misconfigured,
	} {
		m.System = system
		if r := d.Read(t.Context(), m); r.Failure.Kind != kind || kind == 0 && (r.Power != fencing.On || r.Identity.UUID != nodeUUID) {
			t.Errorf("system %q: got %s with UUID %q and failure %q (%s), want failure %q, or the Node's running machine if none", system, r.Power, r.Identity.UUID, r.Failure.Kind, r.Failure.Message, kind)
		}
	}
	m.System = ""
	// A copy from a backup has the same UUID, and is stopped.
	s.Put(pveapi.VM{ID: 106, Name: "restored", Node: "pve-3", UUID: nodeUUID, Status: "stopped"})
	want(t, "a copy", d.Read(t.Context(), m), fencing.Unknown, fencing.Ambiguous, "100 and 106")
	s.Delete(106)
	want(t, "the copy is gone", d.Read(t.Context(), m), fencing.On, 0, "VM 100")
	// The driver does not trust its cache after a UUID has changed.
	s.Put(pveapi.VM{ID: 100, Name: "worker-1", Node: "pve-2", UUID: other[:35] + "9", Status: "stopped"})
	want(t, "changed", d.Read(t.Context(), m), fencing.Unknown, fencing.Failed, "searches for the machine again")
	want(t, "changed, again", d.Read(t.Context(), m), fencing.Unknown, fencing.NotFound, "Not found does not mean powered off")
	// A machine on an offline hypervisor could be the Node's.
	s.Put(pveapi.VM{ID: 107, Name: "new", Node: "pve-1", UUID: nodeUUID, Status: "stopped"})
	s.Put(pveapi.VM{ID: 108, Name: "newer", Node: "pve-3", UUID: nodeUUID, Status: "running"})
	s.Offline("pve-3", true)
	want(t, "a candidate is unreachable", d.Read(t.Context(), m), fencing.Unknown, fencing.Unreachable, "could not be ruled out")
}

// TestRestoredCopyIsRunning covers a backup that is restored under a reused VM ID, and runs while the original is
// off.
func TestRestoredCopyIsRunning(t *testing.T) {
	s, _, m := startCluster(t, pveapi.VM{Status: "running"})
	m.System = ""
	var later time.Duration
	d, err := proxmox.New(providers.Settings{Name: "pve", TLS: providers.TLS{CA: s.CAPEM()}, Now: func() time.Time { return time.Now().Add(later) }})
	if err != nil {
		t.Fatal(err)
	}
	s.Put(pveapi.VM{ID: 101, Name: "old", Node: "pve-1", UUID: "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6", Status: "stopped"})
	want(t, "before", d.Read(t.Context(), m), fencing.On, 0, "VM 100")
	later = time.Hour
	s.Put(pveapi.VM{ID: 101, Name: "restored", Node: "pve-1", UUID: nodeUUID, Status: "running", Uptime: 5})
	s.Put(pveapi.VM{ID: 100, Name: "worker-1", Node: "pve-2", UUID: nodeUUID, Status: "stopped"})
	want(t, "a copy runs", d.Read(t.Context(), m), fencing.Unknown, fencing.Ambiguous, "100 and 101")
}

// TestConcurrentReadsAreBatched checks that concurrent readings share a list of the cluster's resources.
func TestConcurrentReadsAreBatched(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "running"})
	proxmox.GatherLong(d)
	for n := range 20 {
		s.Put(pveapi.VM{ID: 200 + n, Name: fmt.Sprintf("other-%d", n), Node: "pve-1", UUID: fmt.Sprintf("7c9e6679-7425-40de-944b-e07fc1f900%02d", n), Status: "stopped"})
	}
	var wg sync.WaitGroup
	for n := range 20 {
		wg.Go(func() {
			m := m
			m.System = fmt.Sprint(200 + n)
			if r := d.Read(t.Context(), m); !r.SaysOff() {
				t.Errorf("VM %s: got %s (%s), want Off", m.System, r.Power, r.Failure.Message)
			}
		})
	}
	wg.Wait()
	lists := 0
	for _, c := range s.Calls() {
		if c.Path == "/cluster/resources" {
			lists++
		}
	}
	if lists > 2 {
		t.Errorf("got %d lists for 20 concurrent readings, want at most 2", lists)
	}
}

// TestCommands covers commands for a locked or hibernated machine. If a command's response is lost, the power state
// decides the result.
func TestCommands(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "running", QMP: "running", Lock: "backup"})
	if err := d.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.Busy || !strings.Contains(err.Error(), "VM is locked (backup)") {
		t.Errorf("PowerOff() = %v, want Busy because of the lock", err)
	}
	put := func(status, lock string) {
		s.Put(pveapi.VM{ID: 100, Name: "worker-1", Node: "pve-2", UUID: nodeUUID, Status: status, QMP: status, Lock: lock})
	}
	for name, do := range map[string]func() error{
		"power off": func() error { return d.PowerOff(t.Context(), m) },
		"power on":  func() error { return d.PowerOn(t.Context(), m) },
	} {
		put("stopped", "suspended")
		if err := do(); providertest.KindOf(err) != fencing.Failed || !strings.Contains(err.Error(), "nothing was sent") {
			t.Errorf("%s of a hibernated machine: got %v, want Failed with nothing sent", name, err)
		}
	}
	for _, executed := range []bool{true, false} {
		put("running", "")
		sent := 0
		s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPost {
				return false
			}
			if sent++; executed {
				put("stopped", "")
			}
			panic(http.ErrAbortHandler) // The response is lost.
		})
		err := d.PowerOff(t.Context(), m)
		if (err == nil) != executed || err != nil && !strings.Contains(err.Error(), "only later readings can confirm it") || sent != 1 {
			t.Errorf("executed %t: got %d commands and error %v, want one command that is unconfirmed unless executed", executed, sent, err)
		}
	}
}

// TestSavedMemoryOutlastsTheLock covers a hibernated machine after qm unlock. Its next start still loads the memory.
func TestSavedMemoryOutlastsTheLock(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "stopped", SavedState: "local-lvm:vm-100-state-suspend-2026-03-02"})
	want(t, "unlocked", d.Read(t.Context(), m), fencing.Suspended, 0, "saved memory")
	if err := d.PowerOn(t.Context(), m); err == nil || s.Get(100).Status != "stopped" {
		t.Errorf("power-on: got error %v and a machine that is %s, want a refusal", err, s.Get(100).Status)
	}
}

// TestFrozenResourceIsBusy checks that a power-off that HA would discard does not count as an attempt.
func TestFrozenResourceIsBusy(t *testing.T) {
	s, d, m := startCluster(t, pveapi.VM{Status: "running", HA: "freeze"})
	want(t, "frozen", d.Read(t.Context(), m), fencing.On, 0, "freeze")
	if err := d.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.Busy || s.Get(100).Status != "running" {
		t.Errorf("power-off: got error %v and a machine that is %s, want Busy with nothing sent", err, s.Get(100).Status)
	}
}

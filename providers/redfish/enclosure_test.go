package redfish_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/memnet"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// multiSystemBMC is a BMC with several systems, and a target for each.
type multiSystemBMC struct {
	*rf.BMC
	t        *testing.T
	driver   providers.Driver
	machines []*lab.Machine
	targets  []providers.Machine
}

func withSystems(t *testing.T, maxSessions int, ids []string, test func(*multiSystemBMC)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)))
		network, e := memnet.New(), &multiSystemBMC{t: t}
		var listed []rf.System
		for i, id := range ids {
			identity := fencing.Identity{UUID: fmt.Sprintf("4c4c4544-0035-3410-8050-c6c04f31470%d", i), Serial: fmt.Sprintf("SN%d", i)}
			m := lab.New(lab.Config{Name: id, UUID: lab.MustUUID(identity.UUID), Serial: identity.Serial, Running: true})
			t.Cleanup(m.Close)
			listed, e.machines = append(listed, rf.System{ID: id, Machine: m}), append(e.machines, m)
			e.targets = append(e.targets, providers.Machine{
				Node: fmt.Sprint("node-", i), Address: "127.0.0.1:443", Expected: fencing.Expectation{Identity: identity},
				Credentials: providers.Credentials{Username: "fencer", Password: "fencer-password"},
			})
		}
		var err error
		e.BMC, err = rf.Start(rf.Config{Systems: listed, MaxSessions: maxSessions, Listener: network.Listen("127.0.0.1:443"),
			Accounts: []rf.Account{{Name: "fencer", Password: "fencer-password", Role: rf.Operator}}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = e.Close(); network.Close(); time.Sleep(time.Minute) })
		e.driver = newFrom(t, providers.Settings{Name: "rack-1", TLS: providers.TLS{CA: e.CAPEM()}, Now: time.Now, Dial: network.Dial})
		test(e)
	})
}

func (e *multiSystemBMC) watch(m providers.Machine, want fencing.PowerState) {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(priority.With(e.t.Context(), priority.Watch), 10*time.Second)
	defer cancel()
	if r := e.driver.Read(ctx, m); r.Failed() || r.Power != want {
		e.t.Fatalf("%s: got %v (%s), want %v", m.Node, r.Power, r.Failure.Message, want)
	}
}

// watchFor reads the machines one after another, each every 5 seconds.
func (e *multiSystemBMC) watchFor(length time.Duration, machines ...providers.Machine) {
	e.t.Helper()
	for range length / (5 * time.Second) {
		for _, m := range machines {
			e.watch(m, fencing.On)
			time.Sleep(5 * time.Second / time.Duration(len(machines)))
		}
	}
}

func (e *multiSystemBMC) expectSessions(maxLogins, open int) {
	e.t.Helper()
	if e.SessionsOpened() > maxLogins || e.OpenSessions() != open {
		e.t.Errorf("got %d logins and %d open sessions, want at most %d logins and %d sessions", e.SessionsOpened(), e.OpenSessions(), maxLogins, open)
	}
}

const systems = "/redfish/v1/Systems/"

var (
	gpuServer = []string{"DGX", "HGX_Baseboard_0"}
	enclosure = []string{"Node0", "Node1", "Node2", "Node3"}
)

func TestSoleUserKeepsItsSession(t *testing.T) {
	for name, c := range map[string]struct {
		systems []string
		edit    func(*providers.Machine)
	}{
		"a GPU server":               {gpuServer, func(*providers.Machine) {}},
		"a GPU server with a system": {gpuServer, func(m *providers.Machine) { m.System = systems + "DGX" }},
		"an unproved system":         {[]string{"1"}, func(m *providers.Machine) { m.System, m.Expected = systems+"1", fencing.Expectation{} }},
		"one node of an enclosure":   {enclosure, func(*providers.Machine) {}},
	} {
		t.Run(name, func(t *testing.T) {
			withSystems(t, 8, c.systems, func(e *multiSystemBMC) {
				m := e.targets[0]
				c.edit(&m)
				e.watchFor(2*time.Minute, m)
				e.expectSessions(1, 1)
				if err := e.machines[0].ForceOff("the test"); err != nil {
					e.t.Fatal(err)
				}
				e.watch(m, fencing.Off)
			})
		})
	}
}

func TestRenamedGPUServerKeepsOneSession(t *testing.T) {
	withSystems(t, 1, gpuServer, func(e *multiSystemBMC) {
		m := e.targets[0]
		e.watchFor(time.Minute, m)
		m.Node = "renamed"
		e.watchFor(time.Minute, m)
		e.expectSessions(3, 1)
	})
}

func TestBothNamesOfAnOrdinaryServerKeepTheirSessions(t *testing.T) {
	withSystems(t, 8, []string{"1"}, func(e *multiSystemBMC) {
		renamed := e.targets[0]
		renamed.Node = "renamed"
		e.watchFor(time.Minute, e.targets[0], renamed)
		e.expectSessions(2, 2)
	})
}

// A single session is enough for machines that take turns, whatever came before.
func TestEnclosureSharesItsSessions(t *testing.T) {
	for name, before := range map[string]func(*multiSystemBMC){
		"nothing":                    func(*multiSystemBMC) {},
		"one machine was read alone": func(e *multiSystemBMC) { e.watchFor(time.Minute, e.targets[2]) },
		"a node was renamed": func(e *multiSystemBMC) {
			e.watchFor(time.Minute, e.targets[0])
			e.targets[0].Node = "renamed"
		},
		"the systems are configured": func(e *multiSystemBMC) {
			for i, id := range enclosure {
				e.targets[i].System = systems + id
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSystems(t, 1, enclosure, func(e *multiSystemBMC) {
				before(e)
				e.watchFor(30*time.Second, e.targets...)
				e.expectSessions(25, 0)
			})
		})
	}
}

func TestMachinesThatStartTogetherKeepNoSession(t *testing.T) {
	withSystems(t, len(enclosure), enclosure, func(e *multiSystemBMC) {
		var readings sync.WaitGroup
		for _, m := range e.targets {
			readings.Go(func() {
				if r := e.driver.Read(e.t.Context(), m); r.Failed() {
					e.t.Errorf("%s: %s", m.Node, r.Failure.Message)
				}
			})
		}
		readings.Wait()
		time.Sleep(time.Second)
		e.expectSessions(len(enclosure), 0)
	})
}

package agent

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

var seeds = flag.Int("seeds", 8, "how many random runs TestSeeds makes")

func (m *machine) requestTest(boot string, lasts time.Duration) {
	text, _ := json.Marshal(protocol.TestRequest{ID: fmt.Sprint(m.w.version), BootID: boot, Until: time.Now().Add(lasts)})
	l := m.w.leases[m.name]
	l.Metadata.Annotations[protocol.TestRequestKey] = string(text)
	m.w.store(l)
}

// armed is like simulate, but starts with watchdogs that have passed their tests.
func armed(t *testing.T, racks string, scenario func(*world)) {
	simulate(t, racks, func(w *world) {
		for _, m := range w.machines {
			m.requestTest(m.facts.BootID, time.Minute)
		}
		w.advance(130 * time.Second)
		for _, m := range w.machines {
			m.want("", 1, 0)
			m.resets = 0
		}
		scenario(w)
	})
}

// want checks why the machine is not covered (empty if it is), and how often it was reset and proved to have stopped.
func (m *machine) want(why string, resets, proofs int) {
	m.w.t.Helper()
	got := m.storedStatement().Uncovered(false)
	if !strings.Contains(got, why) || why == "" && got != "" || m.resets != resets || m.proofs != proofs {
		m.w.t.Errorf("%s: %q, %d resets, %d proofs; want %q, %d, %d", m.name, got, m.resets, m.proofs, why, resets, proofs)
	}
}

func (w *world) wantHealthy(machines []*machine) {
	w.t.Helper()
	for _, m := range machines {
		m.want("", 0, 0)
	}
}

func TestRackWithoutPower(t *testing.T) {
	armed(t, "aaabbbccc", func(w *world) {
		for _, m := range w.machines[:3] {
			m.powerOff()
		}
		w.advance(time.Minute)
		for _, m := range w.machines[:3] {
			m.want("", 0, 1)
		}
		w.wantHealthy(w.machines[3:])
	})
}

// TestRackCutOff checks that a partitioned rack is reset, although its machines reach each other and are the majority.
func TestRackCutOff(t *testing.T) {
	armed(t, "aaaaaaaabbbccc", func(w *world) {
		for _, m := range w.machines[:8] {
			m.partition = 1
		}
		w.advance(3 * time.Minute)
		for _, m := range w.machines[:8] {
			m.want("", 1, 1) // only once, because the agent cannot arm again without the API server
		}
		w.wantHealthy(w.machines[8:])
	})
}

// TestOutageResetsNobody checks that no machine is reset if the API server fails together with a rack, at any point
// between two renewals, and the agents then reconnect one by one.
func TestOutageResetsNobody(t *testing.T) {
	for phase := range 5 {
		armed(t, "aabbcc", func(w *world) {
			w.advance(time.Duration(phase) * time.Second)
			w.apiDown = true
			for _, m := range w.machines[4:] {
				m.powerOff()
			}
			w.advance(3 * time.Minute)
			w.apiDown = false
			for _, m := range w.machines {
				m.noAPI = true
			}
			for _, m := range w.machines {
				m.noAPI = false
				w.advance(15 * time.Second)
			}
			w.wantHealthy(w.machines[:4])
		})
	}
}

func TestOneLosesTheAPIServer(t *testing.T) {
	armed(t, "abc", func(w *world) {
		m := w.machines[0]
		m.noAPI = true
		w.advance(time.Minute)
		m.want("", 0, 0)
		w.advance(2 * time.Minute)
		m.want("", 1, 1)
	})
}

func TestAgentLifecycle(t *testing.T) {
	for name, scenario := range map[string]func(*world, *machine){
		"graceful shutdown": func(w *world, m *machine) {
			m.agent.terminate()
			w.advance(2 * time.Second)
			if m.agent != nil {
				w.t.Error("the agent is still running")
			}
			w.advance(2 * time.Minute)
			m.want("shutting down", 0, 0)
		},
		"graceful shutdown without the API server": func(w *world, m *machine) {
			w.apiDown = true
			m.agent.terminate()
			w.advance(2 * time.Minute)
			w.apiDown = false
			w.advance(time.Minute)
			m.want("shutting down", 0, 0)
		},
		"graceful shutdown while cut off": func(w *world, m *machine) {
			m.partition = 1
			m.agent.terminate()
			w.advance(2 * time.Minute)
			m.want("", 1, 1)
		},
		"all agents shut down together": func(w *world, _ *machine) {
			for _, m := range w.machines {
				m.agent.terminate()
			}
			w.advance(2 * time.Minute)
			for _, m := range w.machines {
				m.want("shutting down", 0, 0)
			}
		},
		"killed, and started again": func(w *world, m *machine) {
			m.kill()
			w.advance(5 * time.Second)
			m.boot()
			w.advance(2 * time.Minute)
			m.want("", 0, 0)
		},
		"killed again and again, cut off": func(w *world, m *machine) {
			m.partition = 1
			for range 30 {
				m.kill()
				m.boot()
				w.advance(3 * time.Second)
			}
			m.want("", 1, 1)
		},
		"stalled before its last feed, and killed after it": func(w *world, m *machine) {
			for before := m.storedStatement().Sequence; m.storedStatement().Sequence == before; {
				w.advance(time.Second)
			}
			m.partition = 1
			w.advance(8 * time.Second)
			m.stall = 9 * time.Second
			w.advance(18 * time.Second)
			m.kill()
			w.advance(9 * time.Second)
			m.want("", 0, 0)
			w.advance(time.Minute)
			m.want("", 1, 1)
		},
		"its token is refused": func(w *world, m *machine) {
			m.noToken = true
			w.advance(4 * time.Minute)
			m.want("", 0, 0)
		},
		"an obstacle is removed while it is cut off": func(w *world, m *machine) {
			m.facts.Obstacle = "nfs"
			w.advance(20 * time.Second)
			m.partition = 1
			w.advance(20 * time.Second)
			m.facts.Obstacle = ""
			w.advance(time.Minute)
			m.want("nfs", 0, 0)
		},
		"a new kernel": func(w *world, m *machine) {
			m.facts.Settings = "second"
			w.advance(time.Minute)
			m.want("have changed", 0, 0)
		},
		"an upgrade that hashes the same settings differently": func(w *world, m *machine) {
			for _, former := range []string{m.facts.Settings, "after kexec"} {
				m.kill()
				m.facts.Settings, m.facts.FormerSettings = "second", former
				m.boot()
				w.advance(time.Minute)
				m.want("", 0, 0)
			}
		},
		"another device": func(w *world, m *machine) {
			m.kill()
			m.identity = "other"
			m.boot()
			w.advance(20 * time.Second)
			m.want(`the tested device was "lab"`, 0, 0)
		},
		"Intel AMT's timer gets the device's number for one boot": func(w *world, m *machine) {
			reboot := func(identity, settings string) {
				m.agent.terminate()
				w.advance(10 * time.Second)
				m.powerOff()
				m.identity, m.facts.Settings, m.facts.Obstacle = identity, settings, protocol.Unreliable(identity)
				m.boot()
				w.advance(time.Minute)
			}
			passed := m.storedStatement().Test
			reboot("iamt_wdt", "with AMT")
			m.want("mei_wdt", 0, 0)
			if s := m.storedStatement(); !s.Unsuited || s.Test != passed {
				w.t.Errorf("got unsuited %t and the test %+v, want an unsuited machine that keeps %+v", s.Unsuited, s.Test, passed)
			}
			reboot(passed.Identity, passed.Settings)
			m.want("", 0, 0)
		},
		"shared storage is mounted": func(w *world, m *machine) {
			m.facts.Obstacle = "nfs"
			w.advance(time.Minute)
			m.want("nfs", 0, 0)
		},
		"its peers leave": func(w *world, m *machine) {
			w.machines[1].agent.terminate()
			w.advance(30 * time.Second)
			w.apiDown = true
			w.machines[2].powerOff()
			w.advance(time.Minute)
			m.want("fewer than 2", 0, 0)
		},
	} {
		t.Run(name, func(t *testing.T) { armed(t, "abc", func(w *world) { scenario(w, w.machines[0]) }) })
	}
}

func TestTrial(t *testing.T) {
	meanwhile := func(do func(*machine)) func(*machine) {
		return func(m *machine) { m.w.after(49*time.Second, func() { do(m) }) }
	}
	for name, c := range map[string]struct {
		setUp  func(*machine)
		why    string
		resets int
		bound  time.Duration
	}{
		"accurate timeout":          {func(*machine) {}, "", 1, 46 * time.Second},
		"twice the timeout":         {func(m *machine) { m.resetAfter *= 2 }, "", 1, 76 * time.Second},
		"half the timeout":          {func(m *machine) { m.resetAfter /= 2 }, "could reset a healthy machine", 1, 0},
		"did not reset the machine": {func(m *machine) { m.resetAfter = 0 }, "did not reset the machine", 0, 0},
		"takes a minute":            {func(m *machine) { m.resetAfter = time.Minute }, "did not reset the machine", 0, 0},
		"softdog":                   {func(m *machine) { m.identity = "Software Watchdog" }, "softdog", 0, 0},
		"the BMC's watchdog":        {func(m *machine) { m.identity = "IPMI" }, "BMC restarts", 0, 0},
		"cannot be stopped":         {func(m *machine) { m.noWayOut = true }, "nowayout", 1, 0},
		"device in use":             {func(m *machine) { m.identity = "" }, "another program", 0, 0},
		"the disk stalls":           {meanwhile(func(m *machine) { m.stall = 3 * time.Second }), "stalled", 0, 0},
		"the disk is slow":          {meanwhile(func(m *machine) { m.stall = 1100 * time.Millisecond }), "", 1, 50 * time.Second},
		"the agent restarts":        {meanwhile(func(m *machine) { m.kill(); m.boot() }), "exited before", 0, 0},
		"an expired request":        {func(m *machine) { m.requestTest(m.facts.BootID, 0) }, "never tested", 0, 0},
		"request for another boot":  {func(m *machine) { m.requestTest("earlier", time.Minute) }, "never tested", 0, 0},
		"virtual":                   {func(m *machine) { m.kill(); m.facts.Virtual = "QEMU"; m.boot() }, "virtual", 0, 0},
		"ignored, and the agent is killed long before a reboot": {func(m *machine) {
			m.resetAfter = 0
			m.w.advance(56 * time.Second)
			m.kill()
			m.w.advance(bootsWithin + time.Minute)
			m.powerOff()
			m.boot()
		}, "exited before", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, "abc", func(w *world) {
				m := w.machines[0]
				m.requestTest(m.facts.BootID, time.Minute)
				c.setUp(m)
				w.advance(2 * time.Minute)
				m.want(c.why, c.resets, 0)
				if got := m.storedStatement().Bound(); c.why == "" && got != c.bound {
					t.Errorf("the bound is %s, want %s", got, c.bound)
				}
			})
		})
	}
}

// TestSeeds injects random faults. The world checks that no running machine is ever proved to have stopped.
func TestSeeds(t *testing.T) {
	proofs := 0
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			armed(t, "abcabc"[:3+r.IntN(4)], func(w *world) {
				for range 30 {
					m := w.machines[r.IntN(len(w.machines))]
					injections := []func(){
						m.kill, m.powerOff, m.boot, m.boot,
						func() { m.partition = r.IntN(3) },
						func() { m.noAPI = !m.noAPI },
						func() { m.noKubelet = !m.noKubelet },
						func() {
							w.oneServerOfThree([]outcome{{}, {lost: true}, {status: 500}, {delay: 7 * time.Second}}[r.IntN(4)])
						},
						func() { w.apiDown = r.IntN(3) == 0 },
						func() { w.loss, w.maxDelay = r.Float64()/3, time.Second<<r.IntN(6)/4 },
						func() { w.loss, w.maxDelay = 0, 0 },
						func() { m.stall = time.Duration(r.IntN(10)) * time.Second },
						func() { delete(w.leases, m.name) },
						func() { m.partition, m.noAPI = 0, false },
						func() { m.boot(); m.agent.terminate() },
					}
					injections[r.IntN(len(injections))]()
					w.advance(time.Duration(r.IntN(40)) * time.Second)
				}
				for _, m := range w.machines {
					proofs += m.proofs
				}
			})
		})
	}
	t.Logf("%d proofs", proofs)
	if proofs == 0 {
		t.Error("got no proof in any run, want at least one")
	}
}

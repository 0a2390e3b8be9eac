package lab_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/test/lab"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeOS records the calls from its machine.
type fakeOS struct {
	mu    sync.Mutex
	calls []string
	boots []lab.BootInfo
	boot  func(context.Context) error
}

func (o *fakeOS) record(s string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.calls = append(o.calls, s)
}

func (o *fakeOS) Boot(ctx context.Context, info lab.BootInfo) error {
	o.record("boot")
	o.mu.Lock()
	o.boots = append(o.boots, info)
	o.mu.Unlock()
	if o.boot != nil {
		return o.boot(ctx)
	}
	return nil
}
func (o *fakeOS) Kill()   { o.record("kill") }
func (o *fakeOS) Freeze() { o.record("freeze") }
func (o *fakeOS) Thaw()   { o.record("thaw") }

func (o *fakeOS) wantCalls(t *testing.T, want ...string) {
	t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.calls, want) {
		t.Errorf("calls of the OS: %v, want %v", o.calls, want)
	}
}

// withMachine runs a test in virtual time, with a running machine that boots in 1 minute and shuts down in 20 s.
func withMachine(t *testing.T, test func(t *testing.T, m *lab.Machine, os *fakeOS)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		os := &fakeOS{}
		m := lab.New(lab.Config{Name: "m1", OS: os, BootTime: time.Minute, ShutdownTime: 20 * time.Second, Running: true})
		defer m.Close()
		test(t, m, os)
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

func sleep(d time.Duration) { time.Sleep(d); synctest.Wait() }

func TestPowerLossAndRestorePolicies(t *testing.T) {
	for _, policy := range []lab.RestorePolicy{lab.AlwaysOff, lab.LastState, lab.AlwaysOn} {
		t.Run(policy.String(), func(t *testing.T) {
			withMachine(t, func(t *testing.T, m *lab.Machine, os *fakeOS) {
				m.SetRestorePolicy(policy)
				boot := m.BootID()
				sleep(time.Hour)
				check(t, m.PowerLoss("test"))
				lost := time.Now()
				if m.Power() != lab.Off {
					t.Errorf("after a power loss: got %s, want Off", m.Power())
				}
				os.wantCalls(t, "boot", "kill")
				if err := m.PowerOn("test"); !errors.Is(err, lab.ErrNoMains) {
					t.Errorf("PowerOn without mains power: got %v, want ErrNoMains", err)
				}
				sleep(time.Minute)
				if !m.OffThroughout(lost) || m.OffThroughout(lost.Add(-time.Nanosecond)) {
					t.Error("OffThroughout does not begin exactly at the power loss")
				}
				check(t, m.PowerRestore("test"))
				sleep(2 * time.Minute)
				if starts := policy != lab.AlwaysOff; (m.Power() == lab.On) != starts || (m.BootID() != boot) != starts {
					t.Errorf("after mains power returned: got %+v, want on with a new boot ID = %t", m.State(), starts)
				}
			})
		})
	}
}

func TestBootProgress(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, os *fakeOS) {
		check(t, m.ForceOff("test"))
		if got := m.State().Progress; got != lab.BootNone {
			t.Errorf("boot progress while off: got %s, want None", got)
		}
		check(t, m.PowerOn("test"))
		for _, want := range []lab.BootProgress{lab.BootFirmware, lab.BootOSStarting, lab.BootOSRunning} {
			if got := m.State().Progress; got != want {
				t.Errorf("progress %s, want %s", got, want)
			}
			sleep(30 * time.Second)
		}
		os.wantCalls(t, "boot", "kill", "boot")
		if a, b := os.boots[0], os.boots[1]; a.BootID == b.BootID || b.Count != 2 || b.BootID != m.BootID() {
			t.Errorf("got boots %+v and %+v, want the second to have Count 2 and the machine's new boot ID", a, b)
		}
	})
}

func TestMachineRunsUntilShutdownCompletes(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, os *fakeOS) {
		check(t, m.GracefulShutdown("test"))
		sleep(19 * time.Second)
		os.wantCalls(t, "boot")
		if m.Power() != lab.PoweringOff {
			t.Errorf("during a shutdown: got %s, want PoweringOff", m.Power())
		}
		sleep(time.Second)
		os.wantCalls(t, "boot", "kill")
		if m.Power() != lab.Off {
			t.Errorf("after a shutdown: got %s, want Off", m.Power())
		}
	})
}

func TestHungMachineIgnoresShutdown(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, os *fakeOS) {
		check(t, m.Hang("test"))
		check(t, m.GracefulShutdown("test"))
		sleep(time.Hour)
		if m.Power() != lab.On || !m.State().Hung {
			t.Errorf("got %+v, want the machine on and hung", m.State())
		}
		check(t, m.Unhang("test"))
		os.wantCalls(t, "boot", "freeze", "thaw")
	})
}

func TestResetKeepsPowerOn(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, os *fakeOS) {
		boot := m.BootID()
		check(t, m.Reset("test"))
		sleep(2 * time.Minute)
		os.wantCalls(t, "boot", "kill", "boot")
		if h := m.History(); m.BootID() == boot || h.Count(lab.PoweredOff) != 1 {
			t.Errorf("want a new boot without a power-off, got:\n%s", h)
		}
	})
}

func TestPowerCycle(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, _ *fakeOS) {
		check(t, m.PowerCycle("test", 10*time.Second))
		t0 := time.Now()
		sleep(9 * time.Second)
		if !m.OffThroughout(t0) {
			t.Error("the machine did not stay off during the power cycle")
		}
		sleep(time.Second)
		if m.Power() != lab.On || m.OffThroughout(t0) || !m.History().OffThroughout(t0, t0.Add(9*time.Second)) {
			t.Errorf("want the machine off for 10 s and then on, got:\n%s", m.History())
		}
	})
	withMachine(t, func(t *testing.T, m *lab.Machine, _ *fakeOS) {
		check(t, m.PowerCycle("test", 10*time.Second))
		check(t, m.ForceOff("test"))
		sleep(time.Hour)
		if m.Power() != lab.Off {
			t.Error("ForceOff did not cancel the power cycle")
		}
	})
}

func TestSuspendIsNotOff(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, os *fakeOS) {
		boot, t0 := m.BootID(), time.Now()
		check(t, m.Suspend("test"))
		sleep(time.Hour)
		if m.Power() != lab.Suspended || m.OffThroughout(t0) {
			t.Error("the machine is not Suspended, or its history counts that as off")
		}
		check(t, m.PowerOn("test"))
		os.wantCalls(t, "boot", "freeze", "thaw")
		if m.BootID() != boot || m.Power() != lab.On {
			t.Error("PowerOn did not resume the same boot")
		}
	})
}

// TestForceOffCancelsBoot checks that a boot that never finishes cannot block a power-off.
func TestForceOffCancelsBoot(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, os *fakeOS) {
		os.boot = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		check(t, m.Reset("test"))
		sleep(time.Minute) // Boot is now blocked
		done := make(chan struct{})
		go func() { defer close(done); check(t, m.ForceOff("test")) }()
		<-done
		if m.Power() != lab.Off {
			t.Errorf("after ForceOff: got %s, want Off", m.Power())
		}
		if h := m.History(); h.Count(lab.OSFailed) != 1 {
			t.Errorf("want one OSFailed event, got:\n%s", h)
		}
	})
}

func TestMachineIsNotOffBeforeFirstEvent(t *testing.T) {
	withMachine(t, func(t *testing.T, m *lab.Machine, _ *fakeOS) {
		check(t, m.ForceOff("test"))
		h := m.History()
		if h.OffAt(h[0].At.Add(-time.Second)) || !h.OffAt(time.Now()) {
			t.Errorf("want OffAt to be false before the first event and true now; history:\n%s", h)
		}
		if e, ok := h.Last(lab.PoweredOff); !ok || e.By != "test" {
			t.Errorf("last power-off: got %v, want one by test", e)
		}
	})
}

func TestOperationsOfAClosedMachine(t *testing.T) {
	m := lab.New(lab.Config{Name: "m1", Running: true})
	m.Close()
	m.Close()
	if err := m.PowerOn("test"); !errors.Is(err, lab.ErrClosed) || m.Power() != lab.Off {
		t.Errorf("PowerOn after Close: got %v and power %s, want ErrClosed and Off", err, m.Power())
	}
}

// TestConcurrentOperations checks that PoweredOn and PoweredOff alternate in the history despite concurrent operations,
// and that the history ends with the machine off after Close.
func TestConcurrentOperations(t *testing.T) {
	m := lab.New(lab.Config{Name: "m1", BootTime: time.Millisecond, ShutdownTime: time.Millisecond})
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			for j := range 50 {
				switch (i + j) % 8 {
				case 0, 1:
					_ = m.PowerOn("a")
				case 2:
					_ = m.ForceOff("b")
				case 3:
					_ = m.GracefulShutdown("c")
				case 4:
					_ = m.Reset("d")
				case 5:
					_ = m.PowerCycle("e", time.Millisecond)
				case 6:
					_ = m.PowerLoss("f")
				case 7:
					_ = m.PowerRestore("g")
				}
				_ = m.State()
			}
		})
	}
	wg.Wait()
	m.Close()
	off := false
	for _, e := range m.History() {
		switch e.Kind {
		case lab.PoweredOff:
			if off {
				t.Fatalf("two PoweredOff events without a PoweredOn between them:\n%s", m.History())
			}
			off = true
		case lab.PoweredOn:
			if !off {
				t.Fatalf("two PoweredOn events without a PoweredOff between them:\n%s", m.History())
			}
			off = false
		}
	}
	if !off {
		t.Error("the history shows the machine on after Close")
	}
}

func TestUUIDOrders(t *testing.T) {
	u := lab.MustUUID("4C4C4544-0035-3410-8050-c6c04f314733")
	for got, want := range map[string]string{
		u.String():            "4c4c4544-0035-3410-8050-c6c04f314733",
		u.Swapped().String():  "44454c4c-3500-1034-8050-c6c04f314733",
		u.Reversed().String(): "3347314f-c0c6-5080-1034-350044454c4c",
		// A dump of a real Dell BMC has a third order: the reverse of the memory order.
		u.Swapped().Reversed().String(): "3347314f-c0c6-5080-3410-00354c4c4544",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if _, err := lab.ParseUUID("4c4c4544"); err == nil {
		t.Error("ParseUUID accepted a truncated UUID")
	}
}

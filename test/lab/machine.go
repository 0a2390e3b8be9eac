package lab

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

var (
	// ErrOff means that the machine is off, or otherwise not in the power state that the operation requires.
	ErrOff = errors.New("lab: the machine is off")
	// ErrNoMains means that the machine cannot be powered on, because it has no mains power.
	ErrNoMains = errors.New("lab: the machine has no mains")
	// ErrClosed means that Close has been called.
	ErrClosed = errors.New("lab: the machine is closed")
)

// Config describes a machine. Only Name is required.
type Config struct {
	Name   string
	UUID   UUID   // random when zero
	Serial string // derived from Name when empty

	BootTime     time.Duration // from a power-on or reset until the OS starts; may be 0
	ShutdownTime time.Duration // duration of a graceful shutdown; may be 0
	Restore      RestorePolicy

	OS        OS            // [NoOS] when nil
	NewBootID func() string // random UUIDs when nil
	Running   bool          // start with the OS running, without waiting for BootTime
}

// Machine is a simulated computer. Create it with [New]. It is safe for concurrent use, but an [OS] must not start
// an operation from within its own methods.
//
// Operations are serialized, and take effect before they return. For example, ForceOff first kills the operating
// system. Only then does the history record PoweredOff and State report Off.
type Machine struct {
	cfg Config

	// opLock is held during an operation. It is a channel because time in a synctest bubble does not advance while a
	// goroutine waits for a mutex.
	opLock chan struct{}
	wg     sync.WaitGroup // timers and their callbacks

	mu           sync.Mutex // guards the following fields; never held while calling the OS
	st           State
	history      History
	boot         context.CancelFunc // cancels the running call of OS.Boot
	timer        *time.Timer        // the pending step: the end of a boot, shutdown or power cycle
	step         uint64             // incremented on cancellation, so that a late timer does nothing
	interrupters int                // the number of waiting operations that cancel any boot
	beforeLoss   Power              // the power state when mains power failed
	closed       bool
}

// State is a snapshot of a machine's real state.
type State struct {
	Power        Power
	Mains        bool
	Hung         bool
	BootID       string // the current boot, or the last one if the machine is off
	Boots        int
	Progress     BootProgress
	LastReset    time.Time // the last power-on or reset
	Restore      RestorePolicy
	LastOnBy     string // the actor of the last power-on
	LastOffBy    string // the actor of the last power-off
	OffSince     time.Time
	OnFor        time.Duration // how long the power has been on, 0 when off
	PoweredAt    time.Time     // the last power-on; a reset does not change it
	ShutdownEnds time.Time     // when the last graceful shutdown was due to cut the power
}

// New returns a machine, which is off unless cfg.Running is set.
func New(cfg Config) *Machine {
	if cfg.UUID == (UUID{}) {
		cfg.UUID = NewUUID()
	}
	if cfg.Serial == "" {
		cfg.Serial = "SN-" + cfg.Name
	}
	if cfg.OS == nil {
		cfg.OS = NoOS{}
	}
	if cfg.NewBootID == nil {
		cfg.NewBootID = func() string { return NewUUID().String() }
	}
	m := &Machine{cfg: cfg, opLock: make(chan struct{}, 1)}
	m.st = State{Power: Off, Mains: true, Restore: cfg.Restore}
	m.mu.Lock()
	m.record(PoweredOff, "made")
	m.st.OffSince = m.history[0].At
	m.mu.Unlock()
	if cfg.Running {
		m.opLock <- struct{}{}
		m.powerUp("made", 0)
		<-m.opLock
	}
	return m
}

// Name returns the machine's name.
func (m *Machine) Name() string { return m.cfg.Name }

// UUID returns the machine's SMBIOS UUID.
func (m *Machine) UUID() UUID { return m.cfg.UUID }

// Serial returns the machine's serial number.
func (m *Machine) Serial() string { return m.cfg.Serial }

// BootID returns the ID of the current or last boot.
func (m *Machine) BootID() string { return m.State().BootID }

// Power returns the machine's real power state.
func (m *Machine) Power() Power { return m.State().Power }

// State returns the machine's current state.
func (m *Machine) State() State {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.st
	if s.Power != Off {
		s.OnFor = time.Since(s.PoweredAt)
	}
	// The firmware hands over to the OS halfway through the boot. Only State shows this, so it needs no timer.
	if s.Progress == BootFirmware && time.Since(s.LastReset) >= m.cfg.BootTime/2 {
		s.Progress = BootOSStarting
	}
	return s
}

// History returns a copy of the machine's history.
func (m *Machine) History() History {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.history)
}

// OffThroughout reports whether the machine has been continuously off since t0.
func (m *Machine) OffThroughout(t0 time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.history.OffThroughout(t0, time.Now())
}

// SetRestorePolicy sets what the machine does when mains power returns.
func (m *Machine) SetRestorePolicy(p RestorePolicy) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.st.Restore = p
}

// Close powers the machine off, and cancels its timers and any boot. It is idempotent.
func (m *Machine) Close() {
	_ = m.do(func() error {
		m.mu.Lock()
		m.closed = true
		off := m.st.Power == Off
		m.mu.Unlock()
		if !off {
			m.powerDown("closed")
		}
		m.cancelStep()
		return nil
	}, true)
	m.wg.Wait()
}

// do runs op when no other operation is running. A destructive operation cancels a boot in progress instead of
// waiting for it.
func (m *Machine) do(op func() error, destructive bool) error {
	if destructive {
		m.mu.Lock()
		m.interrupters++
		if m.boot != nil {
			m.boot()
		}
		m.mu.Unlock()
	}
	m.opLock <- struct{}{}
	defer func() { <-m.opLock }()
	m.mu.Lock()
	if destructive {
		m.interrupters--
	}
	closed := m.closed
	m.mu.Unlock()
	if closed {
		return ErrClosed
	}
	return op()
}

// record appends an event to the history. The caller holds mu.
func (m *Machine) record(kind EventKind, by string) {
	e := Event{At: time.Now(), Kind: kind, By: by, BootID: m.st.BootID}
	if kind == PoweredOn {
		e.BootID = "" // the boot that follows has not begun
	}
	m.history = append(m.history, e)
}

// after schedules op to run as an operation after d, and cancels any other pending step. The step can still be
// canceled while it waits for another operation.
func (m *Machine) after(d time.Duration, op func()) {
	m.cancelStep()
	m.mu.Lock()
	defer m.mu.Unlock()
	step := m.step
	m.wg.Add(1)
	m.timer = time.AfterFunc(d, func() {
		defer m.wg.Done()
		_ = m.do(func() error {
			m.mu.Lock()
			current := step == m.step
			if current {
				m.timer = nil
			}
			m.mu.Unlock()
			if current {
				op()
			}
			return nil
		}, false)
	})
}

func (m *Machine) cancelStep() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.step++
	if m.timer != nil && m.timer.Stop() {
		m.wg.Done()
	}
	m.timer = nil
}

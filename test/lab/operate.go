package lab

import (
	"context"
	"time"
)

// This file contains the operations on a machine. Their parameter by names the actor, for the history.

// PowerOn boots a machine that is off, and resumes one that is suspended. Otherwise it does nothing.
func (m *Machine) PowerOn(by string) error {
	return m.do(func() error { return m.powerOn(by) }, false)
}

func (m *Machine) powerOn(by string) error {
	switch st := m.State(); {
	case !st.Mains:
		return ErrNoMains
	case st.Power == Suspended:
		m.resume(by)
	case st.Power == Off:
		m.powerUp(by, m.cfg.BootTime)
	}
	return nil
}

// ForceOff cuts the power immediately. If the machine is already off, ForceOff only cancels a pending power cycle.
func (m *Machine) ForceOff(by string) error {
	return m.do(func() error {
		m.mu.Lock()
		if m.st.Power == Off && m.timer != nil {
			m.st.LastOffBy = by // The machine would have started again, as in a power cycle.
		}
		m.mu.Unlock()
		m.cancelStep()
		if m.Power() != Off {
			m.powerDown(by)
		}
		return nil
	}, true)
}

// GracefulShutdown requests a shutdown and returns immediately. The machine keeps running in the state PoweringOff
// for its ShutdownTime. An operating system that is hung or not running ignores the request.
func (m *Machine) GracefulShutdown(by string) error {
	return m.do(func() error {
		st := m.State()
		if st.Power == Off {
			return ErrOff
		}
		m.mu.Lock()
		m.record(ShutdownRequested, by)
		accepted := st.Power == On && !st.Hung && st.Progress == BootOSRunning
		if accepted {
			m.st.Power = PoweringOff
			m.st.ShutdownEnds = time.Now().Add(m.cfg.ShutdownTime)
		}
		m.mu.Unlock()
		if accepted {
			m.after(m.cfg.ShutdownTime, func() { m.powerDown(by) })
		}
		return nil
	}, false)
}

// Reset performs a warm reset: it kills the operating system and starts a new boot. The power stays on.
func (m *Machine) Reset(by string) error {
	return m.do(func() error {
		if m.Power() == Off {
			return ErrOff
		}
		m.cancelStep()
		m.cfg.OS.Kill()
		m.mu.Lock()
		m.record(ResetDone, by)
		m.mu.Unlock()
		m.startBoot(by, m.cfg.BootTime)
		return nil
	}, true)
}

// PowerCycle cuts the power and restores it after offFor. It returns when the power is off. Until the power
// returns, Off readings are correct, but a fencing service must not conclude that the machine will stay off.
func (m *Machine) PowerCycle(by string, offFor time.Duration) error {
	return m.do(func() error {
		if m.Power() == Off {
			return ErrOff
		}
		m.powerDown(by)
		m.after(offFor, func() { _ = m.powerOn(by) })
		return nil
	}, true)
}

// PowerLoss cuts mains power. The machine goes off immediately, and cannot start until PowerRestore.
func (m *Machine) PowerLoss(by string) error {
	return m.do(func() error {
		st := m.State()
		if !st.Mains {
			return nil
		}
		m.cancelStep()
		m.mu.Lock()
		m.beforeLoss = st.Power
		m.st.Mains = false
		m.record(MainsLost, by)
		m.mu.Unlock()
		if st.Power != Off {
			m.powerDown(by)
		}
		return nil
	}, true)
}

// PowerRestore restores mains power. The restore policy determines whether the machine boots.
func (m *Machine) PowerRestore(by string) error {
	return m.do(func() error {
		m.mu.Lock()
		if m.st.Mains {
			m.mu.Unlock()
			return nil
		}
		m.st.Mains = true
		m.record(MainsBack, by)
		start := m.st.Restore == AlwaysOn || m.st.Restore == LastState && m.beforeLoss != Off
		m.mu.Unlock()
		if start {
			m.powerUp("restore policy", m.cfg.BootTime)
		}
		return nil
	}, false)
}

// Hang freezes the operating system. The power stays on.
func (m *Machine) Hang(by string) error {
	return m.do(func() error { return m.setHung(by, true) }, false)
}

// Unhang lets a hung operating system continue where it stopped.
func (m *Machine) Unhang(by string) error {
	return m.do(func() error { return m.setHung(by, false) }, false)
}

func (m *Machine) setHung(by string, hung bool) error {
	st := m.State()
	if st.Power == Off || st.Power == Suspended {
		return ErrOff
	}
	if st.Hung == hung {
		return nil
	}
	kind := Unhung
	if hung {
		kind = Hung
		m.cfg.OS.Freeze()
		if st.Power == PoweringOff {
			m.cancelStep() // a hung system never finishes its shutdown
		}
	} else {
		m.cfg.OS.Thaw()
		if st.Power == PoweringOff {
			m.after(m.cfg.ShutdownTime, func() { m.powerDown(by) })
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.st.Hung = hung
	m.record(kind, by)
	return nil
}

// Suspend suspends a running machine to memory. A suspended machine is not off.
func (m *Machine) Suspend(by string) error {
	return m.do(func() error {
		if st := m.State(); st.Power != On || st.Progress != BootOSRunning {
			return ErrOff
		}
		m.cfg.OS.Freeze()
		m.mu.Lock()
		defer m.mu.Unlock()
		m.st.Power = Suspended
		m.record(SuspendedNow, by)
		return nil
	}, false)
}

// Resume wakes a suspended machine, which continues the same boot.
func (m *Machine) Resume(by string) error {
	return m.do(func() error {
		if m.Power() != Suspended {
			return ErrOff
		}
		m.resume(by)
		return nil
	}, false)
}

func (m *Machine) resume(by string) {
	m.mu.Lock()
	m.st.Power = On
	hung := m.st.Hung
	m.record(Resumed, by)
	m.mu.Unlock()
	if !hung {
		m.cfg.OS.Thaw()
	}
}

// powerUp powers on a machine that is off, and starts a boot that takes bootTime.
func (m *Machine) powerUp(by string, bootTime time.Duration) {
	m.mu.Lock()
	m.record(PoweredOn, by)
	m.st.Power = On
	m.st.LastOnBy = by
	m.st.OffSince = time.Time{}
	m.st.PoweredAt = time.Now()
	m.mu.Unlock()
	m.startBoot(by, bootTime)
}

// powerDown kills the operating system, and only then records that the machine is off.
func (m *Machine) powerDown(by string) {
	m.cancelStep()
	m.cfg.OS.Kill()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.record(PoweredOff, by)
	m.st.Power = Off
	m.st.Hung = false
	m.st.Progress = BootNone
	m.st.LastOffBy = by
	m.st.OffSince = m.history[len(m.history)-1].At
}

// startBoot starts a boot with a new boot ID.
func (m *Machine) startBoot(by string, bootTime time.Duration) {
	id := m.cfg.NewBootID()
	m.mu.Lock()
	m.st.Power = On
	m.st.Hung = false
	m.st.BootID = id
	m.st.Boots++
	m.st.Progress = BootFirmware
	m.st.LastReset = time.Now()
	m.record(BootStarted, by)
	m.mu.Unlock()
	if bootTime == 0 {
		m.runOS(by)
		return
	}
	m.after(bootTime, func() { m.runOS(by) })
}

// runOS starts the operating system after the boot time has passed.
func (m *Machine) runOS(by string) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	m.mu.Lock()
	m.boot = cancel
	if m.interrupters > 0 {
		cancel() // a destructive operation is already waiting
	}
	info := BootInfo{
		Machine: m.cfg.Name, UUID: m.cfg.UUID, Serial: m.cfg.Serial,
		BootID: m.st.BootID, Count: m.st.Boots, Started: m.st.LastReset,
	}
	hung := m.st.Hung
	m.mu.Unlock()
	err := m.cfg.OS.Boot(ctx, info)
	if err != nil {
		m.cfg.OS.Kill() // stop anything that the failed boot started
	} else if hung {
		m.cfg.OS.Freeze()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.boot = nil
	if err != nil {
		m.record(OSFailed, by+": "+err.Error())
		return
	}
	m.st.Progress = BootOSRunning
	m.record(OSUp, by)
}

package lab

import "fmt"

// Power is a machine's real power state.
type Power int

const (
	// Off means that the machine executes no instructions. It is the only state that rules out further disk writes.
	Off Power = iota
	// On means that the machine has power. The operating system may be booting, running or hung.
	On
	// PoweringOff means that the operating system has accepted a shutdown, but is still running.
	PoweringOff
	// Suspended means that the CPUs are stopped and memory is preserved. The machine is not off, because it can
	// resume.
	Suspended
)

func (p Power) String() string {
	switch p {
	case Off:
		return "Off"
	case On:
		return "On"
	case PoweringOff:
		return "PoweringOff"
	case Suspended:
		return "Suspended"
	}
	return fmt.Sprintf("Power(%d)", int(p))
}

// RestorePolicy determines what a machine does when mains power returns.
type RestorePolicy int

const (
	// AlwaysOff leaves the machine off.
	AlwaysOff RestorePolicy = iota
	// LastState boots the machine unless it was off when mains power failed.
	LastState
	// AlwaysOn boots the machine.
	AlwaysOn
)

func (p RestorePolicy) String() string {
	switch p {
	case AlwaysOff:
		return "AlwaysOff"
	case LastState:
		return "LastState"
	case AlwaysOn:
		return "AlwaysOn"
	}
	return fmt.Sprintf("RestorePolicy(%d)", int(p))
}

// BootProgress is the stage of the current boot.
type BootProgress int

const (
	// BootNone means that the machine is off.
	BootNone BootProgress = iota
	// BootFirmware means that the firmware is initializing the hardware.
	BootFirmware
	// BootOSStarting means that the firmware has handed over to the operating system.
	BootOSStarting
	// BootOSRunning means that the operating system has started. It may have hung since.
	BootOSRunning
)

func (p BootProgress) String() string {
	switch p {
	case BootNone:
		return "None"
	case BootFirmware:
		return "Firmware"
	case BootOSStarting:
		return "OSStarting"
	case BootOSRunning:
		return "OSRunning"
	}
	return fmt.Sprintf("BootProgress(%d)", int(p))
}

package lab

import (
	"context"
	"time"
)

// OS is the software on a machine: a hollow kubelet in the end-to-end tests, and [NoOS] in most others.
//
// A machine calls one method at a time, without locking its state, so the methods may read that state. They must
// not start an operation, which would deadlock. To reboot its machine, an OS must use another goroutine.
type OS interface {
	// Boot starts the operating system and returns when it is running. If the machine loses power or is reset, ctx is
	// canceled and Boot must return promptly. An error leaves the machine on with nothing running.
	Boot(ctx context.Context, info BootInfo) error
	// Kill stops everything immediately, like a power loss. It is never called during Boot, is also called after a
	// failed Boot, and must be idempotent. The machine is off only after Kill returns.
	Kill()
	// Freeze pauses the operating system, for a hang or a suspend.
	Freeze()
	// Thaw undoes Freeze.
	Thaw()
}

// BootInfo describes the machine and the boot to an operating system.
type BootInfo struct {
	Machine string    // the machine's name
	UUID    UUID      // SMBIOS UUID
	Serial  string    // serial number
	BootID  string    // new at every boot
	Count   int       // 1 at the first boot
	Started time.Time // when the machine was powered on or reset
}

// NoOS is an operating system that does nothing.
type NoOS struct{}

// Boot does nothing.
func (NoOS) Boot(context.Context, BootInfo) error { return nil }

// Kill does nothing.
func (NoOS) Kill() {}

// Freeze does nothing.
func (NoOS) Freeze() {}

// Thaw does nothing.
func (NoOS) Thaw() {}

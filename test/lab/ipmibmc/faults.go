package ipmibmc

import "time"

// Faults are misbehaviours of a BMC, which can be combined. The zero value is a healthy BMC.
type Faults struct {
	// Dead drops all packets, like a BMC without power or network.
	Dead bool
	// Hang opens sessions but responds to no command, like a BMC whose IPMI task has died.
	Hang bool
	// Delay delays each response packet. A session takes about four.
	Delay time.Duration
	// WrongPassword changes the passwords of all accounts.
	WrongPassword bool
	// Garbage replaces responses with noise of the same length, like a broken sideband port.
	Garbage bool
	// Truncated cuts datagrams in half.
	Truncated bool
	// ShortReply returns 1 byte of chassis status instead of 3.
	ShortReply bool
	// EmptyReply returns a successful chassis status without data. A client that does not check the
	// length reads that as off.
	EmptyReply bool
	// CommandTime is how long each command takes. Commands and their retransmissions wait in one queue, as in OpenBMC
	// (phosphor-net-ipmid 099fb09, command_table.cpp).
	CommandTime time.Duration
	// PowerOffTime delays an accepted power-off, while the BMC holds the power button. The machine reads on meanwhile
	// (x86-power-control d7ea283, power_control.cpp).
	PowerOffTime time.Duration
	// Booting fails Get System GUID and chassis commands with "Unspecified error" (0xFF), as OpenBMC does while one of its
	// services is down (phosphor-host-ipmid 9cf0838, apphandler.cpp and chassishandler.cpp).
	Booting bool
	// Busy fails chassis commands with "Node busy" (0xC0).
	Busy bool
	// ReadsOff forces the power bit to 0, like a BMC that has just restarted.
	ReadsOff bool
	// ReadsOn forces the power bit to 1, like a stale state.
	ReadsOn bool
	// PowerFault sets the power fault and control fault bits.
	PowerFault bool
	// IgnoresControl accepts Chassis Control and does nothing.
	IgnoresControl bool
	// RefusesControl fails Chassis Control with "not supported in present state" (0xD5).
	RefusesControl bool
	// ZeroGUID reports an unprogrammed system GUID.
	ZeroGUID bool
	// OtherMachine responds for another machine, which is off.
	OtherMachine bool
}

package fencing

// AfterPowerOff says who starts a machine that nodefence has powered off. Operators rely on that announcement, so once it says that
// nodefence does not, it never changes again (S5).
type AfterPowerOff uint8

// The values. The zero value means that nothing has been announced.
const (
	Unannounced AfterPowerOff = iota
	// WillStart means that nodefence starts the machine once its workloads have left.
	WillStart
	// StartPostponed is WillStart while a pause, a cordon or a claim forbids the power-on.
	StartPostponed
	// StaysOff means that no power-on was wanted, or that it was cancelled.
	StaysOff
	// StartAbandoned means that a power-on was wanted, but nodefence has given it up.
	StartAbandoned
)

var afterPowerOffNames = [...]string{"", "WillStart", "StartPostponed", "StaysOff", "StartAbandoned"}

// String returns the value's name.
func (a AfterPowerOff) String() string {
	return enumName(afterPowerOffNames[:], uint8(a), "AfterPowerOff")
}

// Promised reports whether nodefence has said that it will start the machine.
func (a AfterPowerOff) Promised() bool { return a == WillStart || a == StartPostponed }

// Final reports whether nodefence has said that it will not start the machine.
func (a AfterPowerOff) Final() bool { return a == StaysOff || a == StartAbandoned }

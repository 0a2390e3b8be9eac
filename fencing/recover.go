package fencing

// Recover is what becomes of a machine that nodefence has powered off, once its
// workloads have left.
type Recover uint8

// The ways to recover. The zero value leaves it to people.
const (
	// LeaveOff: the machine stays off until somebody starts it.
	LeaveOff Recover = iota
	// PowerOnAgain: nodefence starts it.
	PowerOnAgain
)

var recoverNames = [...]string{"LeaveOff", "PowerOn"}

// String gives the name.
func (r Recover) String() string { return enumName(recoverNames[:], uint8(r), "Recover") }

// MarshalText gives the name.
func (r Recover) MarshalText() ([]byte, error) {
	return enumMarshal(recoverNames[:], uint8(r), "recovery policy")
}

// UnmarshalText takes exactly the names above.
func (r *Recover) UnmarshalText(text []byte) error {
	v, err := enumParse(recoverNames[:], string(text), "recovery policy")
	*r = Recover(v)
	return err
}

// PowerOnRecord is what a case knows of its own power-ons: the same as of its
// power-offs.
type PowerOnRecord PowerOffRecord

// PowerOnResult is how a power-on command ended.
type PowerOnResult PowerOffResult

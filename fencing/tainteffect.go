package fencing

// TaintEffect is what the out-of-service taint does to pods that are not being
// deleted. What Kubernetes does about those that are, and about their volumes,
// depends on the taint's key alone.
type TaintEffect uint8

// The effects, by Kubernetes' names.
const (
	// NoExecute: every pod that does not tolerate the taint is deleted at once. The
	// configuration's default.
	NoExecute TaintEffect = iota
	// NoSchedule: the taint itself deletes nothing.
	NoSchedule
)

var effectNames = [...]string{"NoExecute", "NoSchedule"}

// String gives the effect's name.
func (e TaintEffect) String() string { return enumName(effectNames[:], uint8(e), "TaintEffect") }

// MarshalText gives the effect's name.
func (e TaintEffect) MarshalText() ([]byte, error) {
	return enumMarshal(effectNames[:], uint8(e), "taint effect")
}

// UnmarshalText takes exactly the names above.
func (e *TaintEffect) UnmarshalText(text []byte) error {
	v, err := enumParse(effectNames[:], string(text), "taint effect")
	*e = TaintEffect(v)
	return err
}

// TaintEffect is the effect of the case's taint; before one is intended, that of the
// policy. A change of the configuration does not change a taint that is there.
func (c Case) TaintEffect(p Policy) TaintEffect {
	if c.Taint.IntendedAt.IsZero() && c.Taint.AppliedAt.IsZero() {
		return p.TaintEffect
	}
	return c.Taint.Effect
}

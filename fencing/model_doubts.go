package fencing

import "time"

// Doubts are the reasons to doubt a management path's Off that the next leader must know too, because it could otherwise taint a
// running machine (S9). A PathRecord and a Source contain them. The FencingMachine stores them as soon as they are known, and a case
// has its own copy (PathHistory.record).
type Doubts struct {
	// ContradictedSince is when the path first reported Off for a boot that was alive afterwards, or zero. It outlasts the boot,
	// and ends only when the path reports On or an operator restores trust (S11).
	ContradictedSince time.Time `json:"WrongSince"`
	// TroubleAt is when the path last had trouble (Reading.TroubleAt) that was not excused. It is zero once the path reports On (S1).
	TroubleAt time.Time `json:"AwayAt"`
	// HasChassis is set once a chassis has reported On. A chassis must then confirm the path's Off readings (S2).
	HasChassis bool `json:"HasChassis,omitzero"`
}

// Contradicted reports whether the path has reported a running machine as off. Its Off readings then prove nothing.
func (d Doubts) Contradicted() bool { return !d.ContradictedSince.IsZero() }

// Adds reports whether d has a kind of doubt that known lacks. The times do not count, so that continuing trouble causes no writes.
func (d Doubts) Adds(known Doubts) bool {
	contradiction := d.Contradicted() && !known.Contradicted()
	trouble := !d.TroubleAt.IsZero() && known.TroubleAt.IsZero()
	chassis := d.HasChassis && !known.HasChassis
	return contradiction || trouble || chassis
}

// Lasting returns the doubts that a reading of On does not end.
func (d Doubts) Lasting() Doubts { return Doubts{HasChassis: d.HasChassis} }

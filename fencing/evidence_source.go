package fencing

// accepts reports whether a reading with that identity match may be used (S3).
func (s Source) accepts(p Policy, m IdentityMatch) bool {
	mayBeUnproved := !s.Shared && (p.AllowUnproved || s.AllowUnproved)
	return m == IdentityProved || (m == IdentityUnproved && mayBeUnproved)
}

// reportsPower reports whether a reading says that a machine has power that may be the node's. The identity need not be
// proved, because a doubt needs no proof. An outlet that is on says nothing about the machine.
func (s Source) reportsPower(e Evidence) bool {
	says := (e.Power != Off && e.Power != Unknown) || e.Hints.Conflict != ""
	return says && !e.Failed() && !s.Supply && e.Match != IdentityMismatch
}

// provesPower reports whether a reading shows that the node's own machine has power.
func (s Source) provesPower(p Policy, e Evidence) bool {
	return s.reportsPower(e) && e.Power != Off && e.Power != Unknown && s.accepts(p, e.Match)
}

package fencing

import "strings"

// MaxLearned bounds an identifier that is remembered, in bytes: what a device says
// of itself may be as long as it likes.
const MaxLearned = 128

// Match compares what a machine says of itself with what is expected (S3): with the
// Node's identifiers, and with what the machine told earlier, while it was proved to
// be the Node's. One differing identifier outweighs all that are equal. The second
// result says why, in words for people.
func (e Expectation) Match(got Identity) (IdentityMatch, string) {
	match, why := e.matchNode(got)
	if match == IdentityMismatch || e.Learned.Empty() {
		return match, why
	}
	const when = ", according to the identity recorded for this Node's machine"
	switch then, how := (Expectation{Identity: e.Learned, SharedUUID: e.SharedUUID, SharedInstanceID: e.SharedInstanceID}).matchNode(got); {
	case then == IdentityMismatch:
		return IdentityMismatch, how + when
	case then == IdentityProved && match != IdentityProved:
		return IdentityProved, how + when
	}
	return match, why
}

// Learn gives the identifiers that a reading teaches, taken while the node was well:
// those that can tell machines apart. Only a machine that the Node's own identifiers
// prove, and that is as it was learned before, teaches anything, and only while nothing
// in its answer is doubtful.
func (e Expectation) Learn(r Reading) (taught Identity) {
	doubtful := r.Failed() || r.Hints.Conflict != "" || r.Power != On && r.Power != PoweringOn
	known, _ := e.matchNode(r.Identity)
	if all, _ := e.Match(r.Identity); doubtful || known != IdentityProved || all != IdentityProved {
		return Identity{}
	}
	keep := func(into *string, told string, usable bool) {
		told = strings.TrimSpace(told)
		if usable && len(told) <= MaxLearned {
			*into = told
		}
	}
	keep(&taught.UUID, r.Identity.UUID, UsableUUID(r.Identity.UUID) && !e.SharedUUID)
	keep(&taught.Serial, r.Identity.Serial, UsableSerial(r.Identity.Serial))
	keep(&taught.InstanceID, r.Identity.InstanceID, UsableSerial(r.Identity.InstanceID) && !e.SharedInstanceID)
	return taught
}

package fencing

import (
	"encoding/hex"
	"strings"
)

// UUIDKey returns an index key that is the same for all byte orders of a UUID, or "" if s is not
// usable.
func UUIDKey(s string) string {
	u, usable := canonicalUUID(s)
	if !usable {
		return ""
	}
	return hex.EncodeToString(u[:])
}

// MaxLearned is the maximum length in bytes of a learned identifier. A device may report one of any
// length.
const MaxLearned = 128

// Learn returns the usable identifiers in a reading of a healthy node's machine. It returns none
// unless the reading is conclusive, the Node's own identifiers prove the machine, and nothing
// differs from what was learned before.
func (e Expectation) Learn(r Reading) (taught Identity) {
	doubtful := r.Failed() || r.Hints.Conflict != "" || (r.Power != On && r.Power != PoweringOn)
	known, _ := e.matchNode(r.Identity)
	if all, _ := e.Match(r.Identity); doubtful || known != IdentityProved || all != IdentityProved {
		return Identity{}
	}
	keep := func(into *string, reported string, usable bool) {
		reported = strings.TrimSpace(reported)
		if usable && len(reported) <= MaxLearned {
			*into = reported
		}
	}
	keep(&taught.UUID, r.Identity.UUID, UsableUUID(r.Identity.UUID) && !e.SharedUUID)
	keep(&taught.Serial, r.Identity.Serial, programmedSerial(r.Identity.Serial))
	keep(&taught.InstanceID, r.Identity.InstanceID, UsableSerial(r.Identity.InstanceID) && !e.SharedInstanceID)
	return taught
}

package redfishdoc

import (
	"strings"

	"github.com/nodefence/nodefence/fencing"
)

// isDell reports whether Dell made the system, whose brand may be another vendor's.
func isDell(o Object) bool {
	vendor, _, _ := strings.Cut(o.text("Manufacturer"), " ")
	return strings.EqualFold(vendor, "Dell") || o.object("Oem").object("Dell") != nil
}

// isHPE reports whether HPE made the system, whose brand may be another vendor's.
func isHPE(o Object) bool {
	vendor, oem := o.text("Manufacturer"), o.object("Oem")
	return strings.EqualFold(vendor, "HPE") || strings.EqualFold(vendor, "HP") || oem.object("Hpe") != nil || oem.object("Hp") != nil
}

// serviceTag returns the service tag of a Dell system, or "". Dell reports the tag in SKU and a
// board's number in SerialNumber. Other vendors use SKU for a part number, which identifies nothing.
func serviceTag(o Object) string {
	if tag := o.text("SKU"); fencing.UsableSerial(tag) && isDell(o) {
		return tag
	}
	return ""
}

// IdentityFor returns the identity to compare with e. An Identity has one serial number and a Dell
// system has two, so it reports the service tag only if e names it.
func (s System) IdentityFor(e fencing.Expectation) fencing.Identity {
	expects := func(serial string) bool { return sameSerial(serial, e.Serial) || sameSerial(serial, e.Learned.Serial) }
	id := s.Identity
	switch {
	case !expects(s.ServiceTag) || sameSerial(s.ServiceTag, id.Serial):
	case expects(id.Serial):
		id.Serial = "" // one number is configured and the other recorded, so either would be a false mismatch
	default:
		id.Serial = s.ServiceTag
	}
	return id
}

// RemoveFrom returns id without the identifiers that s also has. An identifier that two systems
// share does not show which of them is the machine (S3).
func (s System) RemoveFrom(id fencing.Identity) fencing.Identity {
	if sameSerial(id.Serial, s.Identity.Serial) || sameSerial(id.Serial, s.ServiceTag) {
		id.Serial = ""
	}
	if fencing.SameUUID(id.UUID, s.Identity.UUID) {
		id.UUID = ""
	}
	return id
}

func sameSerial(a, b string) bool { return a != "" && strings.EqualFold(a, strings.TrimSpace(b)) }

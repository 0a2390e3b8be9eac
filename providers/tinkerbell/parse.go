package tinkerbell

import (
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// machine is the relevant part of a bmc.tinkerbell.org Machine
// (https://github.com/tinkerbell/tinkerbell/tree/main/crd).
type machine struct {
	Status status `json:"status"`
}

type status struct {
	PowerState string      `json:"powerState"`
	Conditions []condition `json:"conditions"`
}

type condition struct {
	Type    string `json:"type"`
	Status  string `json:"status"`
	Message string `json:"message"`
}

func find(conditions []condition, kind string) (condition, bool) {
	for _, c := range conditions {
		if c.Type == kind {
			return c, true
		}
	}
	return condition{}, false
}

// refreshedSince reports whether Rufio has responded to a marker no older than since, and whether
// such a marker is present. Rufio restores a missing Contactable condition in the same write as the
// power state.
func (s status) refreshedSince(since string) (answered, pending bool) {
	_, contactable := find(s.Conditions, "Contactable")
	mark, marked := find(s.Conditions, markerCondition)
	late := marked && mark.Message >= since
	return late && contactable, late
}

// power maps the CRD's enum. Any other value is Unknown.
func (s status) power() (fencing.PowerState, *providers.Problem) {
	if c, _ := find(s.Conditions, "Contactable"); c.Status != "True" {
		return fencing.Unknown, providers.Problemf(fencing.Failed, "Tinkerbell cannot reach the BMC: %s", providers.Sanitize(c.Message))
	}
	switch s.PowerState {
	case "on":
		return fencing.On, nil
	case "off":
		return fencing.Off, nil
	case "unknown":
		return fencing.Unknown, providers.Problemf(fencing.Failed, "Tinkerbell reports the power state as unknown: the machine may be shutting down or starting")
	}
	return fencing.Unknown, providers.Problemf(fencing.Malformed, "the BMC has the unrecognized power state %q", s.PowerState)
}

// job is the status of a Job.
type job struct {
	Conditions []condition `json:"conditions"`
}

// is reports whether a condition is true.
func (j job) is(kind string) bool {
	c, _ := find(j.Conditions, kind)
	return c.Status == "True"
}

package gcp

import (
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// instance is what Compute Engine says of one instance, as far as it counts.
type instance struct {
	name string
	// number is the ID that no other instance ever gets, while a name can be used again.
	number string
	power  fencing.PowerState
	// status and message are Google's own words.
	status, message string
	started         time.Time
	// localSSD: it has a disk that goes with its host, and cannot be stopped just so.
	localSSD          bool
	spot, autoRestart bool

	askedAt, answeredAt time.Time
}

func parseInstance(r resource) instance {
	out := instance{
		name: r.Name, number: r.ID, power: powerOf(r.Status), status: r.Status, message: r.Message,
		spot: r.Scheduling.ProvisioningModel == "SPOT", autoRestart: r.Scheduling.AutomaticRestart,
	}
	if t, err := time.Parse(time.RFC3339, r.LastStarted); err == nil {
		out.started = t
	}
	for _, d := range r.Disks {
		out.localSSD = out.localSSD || d.Type == "SCRATCH"
	}
	return out
}

// powerOf gives the power state. The words are those of
// https://cloud.google.com/compute/docs/reference/rest/v1/instances, and what they mean is in
// https://cloud.google.com/compute/docs/instances/instance-lifecycle. A word that is not here
// is Unknown, and so are two that are documented:
//
//   - REPAIRING: the host has failed, and the instance comes back in any of the other states.
//   - STOPPED: the reference lists it, and the life cycle, in which a stopped instance is
//     TERMINATED, does not know it.
func powerOf(status string) fencing.PowerState {
	switch status {
	case "PENDING", "PROVISIONING", "STAGING":
		return fencing.PoweringOn
	case "RUNNING":
		return fencing.On
	case "PENDING_STOP", "STOPPING", "DEPROVISIONING", "SUSPENDING":
		return fencing.PoweringOff
	case "SUSPENDED":
		return fencing.Suspended
	case "TERMINATED":
		return fencing.Off
	}
	return fencing.Unknown
}

// doubt says why the state is Unknown.
func (i instance) unknownCause() error {
	if i.power != fencing.Unknown {
		return nil
	}
	switch i.status {
	case "":
		return providers.Problemf(fencing.Malformed, "the response has no status for %s", i.name)
	case "REPAIRING":
		return providers.Problemf(fencing.Busy, "Google is repairing %s or its host (REPAIRING) and does not report whether it is running", i.name)
	}
	return providers.Problemf(fencing.Malformed, "%s has the unrecognized status %q; update nodefence", i.name, i.status)
}

// said is all that counts for a reading.
func (i instance) observation(p location) providers.Said {
	return providers.Said{
		Identity: i.identity(p), Power: i.power, Doubt: i.unknownCause(), Hints: fencing.Hints{LastReset: i.started}, Raw: i.raw(),
		AskedAt: i.askedAt, AnsweredAt: i.answeredAt,
	}
}

// against finds why an instance cannot be stopped or started.
func (i instance) commandBlocker(off bool) error {
	switch {
	case off && i.localSSD && i.power != fencing.Off:
		return providers.Problemf(fencing.Failed, "%s cannot be stopped: %s", i.name, localSSDMessage)
	case i.power == fencing.Suspended:
		return providers.Problemf(fencing.Failed, "%s is suspended: resume or delete it", i.name)
	}
	return nil
}

// identity has the number as the serial number: the Node does not tell it, so it is learned
// while the Node is well, and from then on it is part of what the machine must be.
func (i instance) identity(p location) fencing.Identity {
	return fencing.Identity{InstanceID: p.id(), Serial: i.number}
}

// raw says in one line what counted, and what may start the instance.
func (i instance) raw() string {
	words := []string{fmt.Sprintf("%s (%s) is %q", i.name, i.number, i.status)}
	if i.message != "" {
		words = append(words, i.message)
	}
	if i.spot {
		words = append(words, "a Spot VM")
	}
	if i.autoRestart {
		words = append(words, "restarts automatically after a host failure")
	}
	return strings.Join(words, ", ")
}

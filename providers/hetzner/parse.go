package hetzner

import (
	"fmt"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// server contains the relevant fields of a server. The SDK's type would require all other fields
// too.
type server struct {
	ID     int64  `json:"id"`
	Status string `json:"status"`
	// Locked is set while an action is running, or if Hetzner has blocked the server.
	Locked bool `json:"locked"`

	askedAt, answeredAt time.Time
}

// power returns the power state, or why it is Unknown.
func (s server) power(p location) (fencing.PowerState, error) {
	if p.dedicated {
		return s.dedicatedPower(p)
	}
	// https://docs.hetzner.cloud/reference/cloud#servers-get-a-server
	switch hcloud.ServerStatus(s.Status) {
	case hcloud.ServerStatusRunning:
		return fencing.On, nil
	case hcloud.ServerStatusInitializing, hcloud.ServerStatusStarting:
		return fencing.PoweringOn, nil
	case hcloud.ServerStatusStopping, hcloud.ServerStatusDeleting:
		return fencing.PoweringOff, nil
	case hcloud.ServerStatusOff:
		if s.Locked {
			// The running action may be a start.
			return fencing.Unknown, providers.Problemf(fencing.Busy, "%s is off but locked by a Hetzner action in progress. If this persists, check the Hetzner Console", p)
		}
		return fencing.Off, nil
	case hcloud.ServerStatusMigrating, hcloud.ServerStatusRebuilding:
		return fencing.Unknown, providers.Problemf(fencing.Busy, "%s is %s; this is temporary", p, s.Status)
	case hcloud.ServerStatusUnknown:
		return fencing.Unknown, providers.Problemf(fencing.Failed, "Hetzner reports the state of %s as unknown: check the Hetzner Console and https://status.hetzner.com", p)
	}
	return fencing.Unknown, providers.Problemf(fencing.Malformed, "%s has the unrecognized status %q; update nodefence", p, s.Status)
}

// dedicatedPower interprets operating_status. Robot documents only "running" and "not supported"
// (https://robot.hetzner.com/doc/webservice/en.html#get-reset-server-number), so no value proves
// that a server is off.
func (s server) dedicatedPower(p location) (fencing.PowerState, error) {
	switch s.Status {
	case "running":
		return fencing.On, nil
	case "not supported":
		return fencing.Unknown, providers.Problemf(fencing.Failed, "Robot cannot report the power state of %s, because its hardware does not support that", p)
	}
	return fencing.Unknown, providers.Problemf(fencing.Failed, "Robot reports %q for %s. Hetzner documents no status for off, so this proves nothing. "+
		"Check the server yourself; only if it is off, run nodefence confirm-off", s.Status, p)
}

// observation converts the server for a reading.
func (s server) observation(p location) providers.PowerReport {
	power, doubt := s.power(p)
	return providers.PowerReport{
		Identity: fencing.Identity{InstanceID: p.String()}, Power: power, Doubt: doubt, Raw: s.raw(p), AskedAt: s.askedAt, AnsweredAt: s.answeredAt,
	}
}

// raw summarizes the state.
func (s server) raw(p location) string {
	text := fmt.Sprintf("%s is %q", p, s.Status)
	if s.Locked {
		text += ", locked"
	}
	return text
}

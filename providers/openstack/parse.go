package openstack

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// server is what Nova says of one server, as far as it counts
// (https://docs.openstack.org/api-ref/compute/#show-server-details).
type server struct {
	ID string `json:"id"`
	// Status is Nova's summary for people. It hides what counts: only the three states
	// below together say whether a server is off.
	Status string `json:"status"`
	// VM is what was last done to the server, Task what is being done to it now.
	VM   optionalString `json:"OS-EXT-STS:vm_state"`
	Task optionalString `json:"OS-EXT-STS:task_state"`
	// Power is what the hypervisor said last.
	Power *int `json:"OS-EXT-STS:power_state"`
	// Host tells how Nova's service on the hypervisor does. Most clouds tell it to
	// administrators only.
	Host optionalString `json:"host_status"`
	// Locked servers can be stopped by administrators only.
	Locked bool `json:"locked"`

	askedAt, answeredAt time.Time
}

// word is a text that may be null, or missing, which is not the same.
type optionalString struct {
	present bool
	text    string
}

// UnmarshalJSON is called only for a field that is there.
func (w *optionalString) UnmarshalJSON(b []byte) error {
	w.present = true
	return json.Unmarshal(b, &w.text) // null leaves it empty
}

// What the hypervisor says: the values of OS-EXT-STS:power_state.
const (
	powerNone      = 0
	powerRunning   = 1
	powerPaused    = 3
	powerShutdown  = 4
	powerCrashed   = 6
	powerSuspended = 7
)

const taskPoweringOff = "powering-off"

// starting are the tasks that end with a running server. In the middle of them it may be
// shut down (https://docs.openstack.org/nova/latest/reference/vm-states.html).
var starting = map[string]bool{
	"powering-on": true, "spawning": true, "unshelving": true, "restoring": true,
	"rebooting": true, "reboot_pending": true, "reboot_started": true,
	"rebooting_hard": true, "reboot_pending_hard": true, "reboot_started_hard": true,
}

// power gives the power state, or what stands against knowing it.
func (s server) power() (fencing.PowerState, error) {
	switch {
	case !s.VM.present || !s.Task.present || s.Power == nil:
		return fencing.Unknown, providers.Problemf(fencing.Malformed, "Nova returned no state for %s: the part of the cloud that stores it may be down", s.ID)
	case s.stale():
		return fencing.Unknown, providers.Problemf(fencing.Failed, "Nova's record of %s may be stale: the compute service on its host is %q instead of UP; ask the cloud's operator about that host", s.ID, s.Host.text)
	case s.VM.text == "paused", s.VM.text == "suspended":
		// The memory is kept (S12). The hypervisor calls a suspended server shut down.
		return fencing.Suspended, nil
	}
	switch *s.Power {
	case powerRunning:
		if s.Task.text == taskPoweringOff {
			return fencing.PoweringOff, nil
		}
		return fencing.On, nil
	case powerPaused, powerSuspended:
		return fencing.Suspended, nil
	case powerShutdown:
		return s.shutDown()
	case powerNone:
		if s.VM.text == "building" {
			return fencing.PoweringOn, nil
		}
		return fencing.Unknown, providers.Problemf(fencing.Failed, "the hypervisor did not know %s when Nova last checked: ask the cloud's operator, or stop the server (`openstack server stop`)", s.ID)
	case powerCrashed:
		return fencing.Unknown, providers.Problemf(fencing.Failed, "%s has crashed and may still have its volumes open: stop it (`openstack server stop`)", s.ID)
	}
	return fencing.Unknown, providers.Problemf(fencing.Malformed, "%s has the unrecognized power state %d; update nodefence", s.ID, *s.Power)
}

// shutDown judges a server that the hypervisor calls shut down. It is off only if Nova has
// nothing in hand with it and agrees.
func (s server) shutDown() (fencing.PowerState, error) {
	switch task := s.Task.text; {
	case starting[task]:
		return fencing.PoweringOn, nil
	case task == taskPoweringOff:
		return fencing.PoweringOff, nil
	case task != "":
		return fencing.Unknown, providers.Problemf(fencing.Busy, "Nova is busy with %s (task %q); this is temporary", s.ID, task)
	}
	switch s.VM.text {
	case "stopped", "shelved", "shelved_offloaded":
		// Shelving powers off, and keeps nothing of the memory
		// (https://docs.openstack.org/api-ref/compute/#shelve-server-shelve-action).
		return fencing.Off, nil
	case "active", "resized", "rescued":
		// It went off by itself. Nova makes sure of it, and then calls it stopped.
		return fencing.PoweringOff, nil
	}
	// A server in ERROR, or a deleted one, may have been given up while its host was out
	// of reach.
	return fencing.Unknown, providers.Problemf(fencing.Failed, "Nova reports %s as %s, which does not prove that it is off: check the server, and stop it (`openstack server stop`)", s.ID, s.Status)
}

// stale tells whether the record may be older than it looks. UP is the only good word:
// MAINTENANCE hides whether the service runs. A server that is shelved away has no host.
func (s server) stale() bool {
	noHost := s.Host.text == "" && (s.VM.text == "shelved_offloaded" || s.VM.text == "building")
	return s.Host.present && s.Host.text != "UP" && !noHost
}

// said is all that counts for a reading. There is no hint of the last reset: launched_at stays
// as it is when a server is stopped and started again.
func (s server) observation() providers.Said {
	power, doubt := s.power()
	return providers.Said{
		Identity: fencing.Identity{InstanceID: s.ID}, Power: power, Doubt: doubt, Raw: s.raw(), AskedAt: s.askedAt, AnsweredAt: s.answeredAt,
	}
}

// raw says in one line what counted.
func (s server) raw() string {
	words := []string{fmt.Sprintf("%s is %s", s.ID, s.Status), fmt.Sprintf("vm_state %q", s.VM.text)}
	if s.Power != nil {
		words = append(words, fmt.Sprintf("power_state %d", *s.Power))
	}
	if s.Task.text != "" {
		words = append(words, fmt.Sprintf("task_state %q", s.Task.text))
	}
	if s.Host.present {
		words = append(words, fmt.Sprintf("host_status %q", s.Host.text))
	}
	if s.Locked {
		words = append(words, "locked")
	}
	return strings.Join(words, ", ")
}

package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// timeline is what capture --watch has seen of one machine. It contains no text from the machine or the
// cluster, so it needs no anonymizing.
type timeline struct {
	Spans []span `json:"spans"`
	Boots []boot `json:"boots"`

	// heartbeats are the times at which the kubelet was seen running since the last boot.
	heartbeats []offset
	kubelet    kubeletState
}

// offset is a duration, or a time since the start of the watch.
type offset time.Duration

func (o offset) String() string { return time.Duration(o).Round(100 * time.Millisecond).String() }

// MarshalText returns the same as String.
func (o offset) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// span is a run of equal readings.
type span struct {
	// First is the first response and Last the last request, so the state changed outside of them.
	First offset `json:"first"`
	Last  offset `json:"last"`
	bmcState
}

type bmcState struct {
	Power    fencing.PowerState  `json:"power"`
	Failure  fencing.FailureKind `json:"failure,omitempty"`
	Conflict bool                `json:"conflict,omitempty"`
	// Restarted is set if the driver reports that the BMC has restarted since the last On.
	Restarted bool `json:"restarted,omitempty"`
}

func (s bmcState) String() string {
	if s.Failure != fencing.NoFailure {
		return fmt.Sprintf("the BMC cannot be read (%s)", s.Failure)
	}
	text := fmt.Sprintf("the BMC reports %s", s.Power)
	if s.Conflict {
		text += ", but its chassis disagrees"
	}
	if s.Restarted {
		text += "; the BMC has restarted"
	}
	return text
}

// boot is a restart of the machine, from the old boot's last heartbeat to the new boot's first.
type boot struct {
	From offset `json:"from"`
	To   offset `json:"to"`
}

type kubeletState struct {
	bootID    string
	renewedAt time.Time
}

// addReading records r, and reports whether it differs from the previous reading.
func (t *timeline) addReading(began time.Time, r fencing.Reading) bool {
	s := span{First: offset(r.AnsweredAt.Sub(began)), Last: offset(r.AskedAt.Sub(began))}
	s.bmcState = bmcState{Power: r.Power, Failure: r.Failure.Kind, Conflict: r.Hints.Conflict != ""}
	for _, earlier := range slices.Backward(t.Spans) {
		if earlier.Power == fencing.On {
			s.Restarted = r.Hints.Uptime > 0 && s.First-offset(r.Hints.Uptime) >= earlier.Last
			break
		}
	}
	if n := len(t.Spans); n > 0 && t.Spans[n-1].bmcState == s.bmcState {
		t.Spans[n-1].Last = s.Last
		return false
	}
	t.Spans = append(t.Spans, s)
	return true
}

// addKubelet records the Node and its Lease, and reports whether the machine has booted.
func (t *timeline) addKubelet(at offset, k kubeletState) bool {
	before := t.kubelet
	t.kubelet = k
	if len(t.heartbeats) > 0 && k.bootID == before.bootID && k.renewedAt.Equal(before.renewedAt) {
		return false
	}
	t.heartbeats = append(t.heartbeats, at)
	if len(t.heartbeats) == 1 || k.bootID == before.bootID {
		return false
	}
	// A kubelet can renew its Lease before it reports the new boot ID, so the boot is the longest recent gap.
	b := boot{To: at}
	var longest offset
	for i, end := range t.heartbeats[1:] {
		if gap := end - t.heartbeats[i]; gap > longest && at-end < offset(time.Minute) {
			longest = gap
			b.From = t.heartbeats[i]
		}
	}
	t.Boots = append(t.Boots, b)
	t.heartbeats = []offset{at}
	return true
}

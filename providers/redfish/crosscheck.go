package redfish

import (
	"context"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// maxChassis is how many of a system's chassis are asked.
	maxChassis = 2
	// witnessTime is what the witnesses may take: they can only veto, and a good
	// answer of the system must not grow old for them.
	crossCheckTimeout = 2 * time.Second
)

// cross adds to the reading what others say of the system's power: its chassis, and its BMC of itself, which
// may call a machine off that runs after it has restarted (openbmc/openbmc#1164).
//
// A BMC is not to be asked more than it must. So the second Off in a row that nothing has contradicted asks the BMC
// in the chassis' place, and the others do without it. Only of a chassis that contradicts both are asked: some do for
// ever, and then it counts that the BMC has not restarted.
func (d *driver) crossCheck(ctx context.Context, l *conn, s *system, r *fencing.Reading) {
	ctx, cancel := context.WithTimeout(ctx, crossCheckTimeout)
	defer cancel()
	off := r.Power == fencing.Off
	if d.countOff(l.base, s.path, off) == 2 && len(s.managers) == 1 {
		r.Hints.Awake = l.uptime(ctx, *s)
		return
	}
	if d.opts.IgnoreChassis {
		return
	}
	conflict, note := l.readChassis(ctx, s)
	r.Hints.Conflict = providers.CleanRaw(l.redact(conflict))
	r.Raw = providers.CleanRaw(l.redact(s.raw + note))
	if off && conflict != "" {
		d.countOff(l.base, s.path, false)
		r.Hints.ChassisOn, r.Hints.Awake = s.onlyChassisOn(), l.uptime(ctx, *s)
	}
}

// offInARow counts the readings of a machine that said Off.
func (d *driver) countOff(base, path string, off bool) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !off {
		delete(d.offCounts[base], path)
		return 0
	}
	if d.offCounts[base] == nil {
		d.offCounts[base] = map[string]int{}
	}
	d.offCounts[base][path]++
	return d.offCounts[base][path]
}

// mayHaveRestarted has the BMC asked again for how long it has been running.
func (d *driver) resetOffCounts(base string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.offCounts, base)
}

// witness asks the chassis that the system says it is in. They may contradict
// the system, and never confirm it. One that cannot be read says nothing: many
// accounts and devices show none. The note is for the record.
func (l *conn) readChassis(ctx context.Context, s *system) (conflict, note string) {
	if s.power != fencing.Off && s.power != fencing.On {
		return "", ""
	}
	for _, path := range s.chassis[:min(len(s.chassis), maxChassis)] {
		a, err := l.get(ctx, path)
		if err != nil {
			note += fmt.Sprintf(" %s not read: %s", path, providers.KindOf(err))
			continue
		}
		c, err := parseChassis(path, a.Body)
		if err != nil {
			note += fmt.Sprintf(" %s not understood", path)
			continue
		}
		s.seen = append(s.seen, c)
		note += fmt.Sprintf(" %s PowerState=%q", path, clip(c.word, 20))
		if text := c.conflictWith(*s); text != "" && conflict == "" {
			conflict = text
		}
	}
	return conflict, note
}

// awake gives for how long the machine's BMC has been running, where it says so.
func (l *conn) uptime(ctx context.Context, s system) time.Duration {
	if len(s.managers) != 1 {
		return 0
	}
	a, err := l.get(ctx, s.managers[0])
	if err != nil {
		return 0
	}
	uptime, err := parseUptime(s.managers[0], a.Body)
	if err != nil {
		return 0 // it can only make the Off more doubtful
	}
	return uptime
}

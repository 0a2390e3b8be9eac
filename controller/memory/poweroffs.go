package memory

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// powerOffsKept is how long a power-off counts against its shortcut's limit (S5).
const powerOffsKept = time.Hour

// PowerOffs remembers the recent power-offs of one shortcut, even if their cases are closed or deleted. The zero value is ready
// to use.
type PowerOffs struct {
	mu     sync.Mutex
	byCase map[string]time.Time
}

// Add records a case's power-off. It ignores the zero time, and counts a time in the future as now.
func (p *PowerOffs) Add(caseName string, at, now time.Time) {
	if now.Sub(at) >= powerOffsKept {
		return
	}
	if at.After(now) {
		at = now
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byCase == nil {
		p.byCase = map[string]time.Time{}
	}
	maps.DeleteFunc(p.byCase, func(_ string, old time.Time) bool { return now.Sub(old) >= powerOffsKept })
	if at.After(p.byCase[caseName]) {
		p.byCase[caseName] = at
	}
}

// Except returns the power-offs of the other cases, oldest first.
func (p *PowerOffs) Except(caseName string) (times []time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, at := range p.byCase {
		if name != caseName {
			times = append(times, at)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// Recent reports whether the case's power-off still counts.
func (p *PowerOffs) Recent(caseName string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.Sub(p.byCase[caseName]) < powerOffsKept
}

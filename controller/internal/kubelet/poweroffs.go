package kubelet

import (
	"maps"
	"sync"
	"time"
)

// powerOffsKept is how long the power-off of a broken node rules out another (S5).
const powerOffsKept = time.Hour

// PowerOffs remembers the recent values of fencing.Case.BrokenPowerOffAt, even if their cases are closed or deleted. The zero
// value is ready to use.
type PowerOffs struct {
	mu     sync.Mutex
	byCase map[string]time.Time
}

// Add records a case's power-off. It ignores the zero time, and counts a time in the future as now.
func (p *PowerOffs) Add(kase string, at, now time.Time) {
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
	if at.After(p.byCase[kase]) {
		p.byCase[kase] = at
	}
}

// LatestExcept returns the latest power-off of any other case, or zero.
func (p *PowerOffs) LatestExcept(kase string) (latest time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, at := range p.byCase {
		if name != kase && at.After(latest) {
			latest = at
		}
	}
	return latest
}

// Recent reports whether the case's power-off still rules out another.
func (p *PowerOffs) Recent(kase string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.Sub(p.byCase[kase]) < powerOffsKept
}

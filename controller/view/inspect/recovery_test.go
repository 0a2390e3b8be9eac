package inspect

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// A NoSchedule taint deletes no pods, so failover waits for the default toleration.
func TestExpectedDowntimeFollowsTheTaintEffect(t *testing.T) {
	for effect, want := range map[fencing.TaintEffect]time.Duration{fencing.NoExecute: 70 * time.Second, fencing.NoSchedule: 370 * time.Second} {
		p := fencing.DefaultPolicy()
		p.TaintEffect = effect
		if got := expectedDowntime(p, 0); got != want {
			t.Errorf("%s: %s, want %s", effect, got, want)
		}
	}
}

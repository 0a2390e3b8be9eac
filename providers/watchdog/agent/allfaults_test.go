//go:build nightly

package agent

import (
	"strings"
	"testing"
	"time"
)

// TestFaults counts the healthy machines that each infrastructure fault resets.
func TestFaults(t *testing.T) {
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			armed(t, strings.Repeat("abc", 5), func(w *world) {
				f.inject(w)
				w.advance(3 * time.Minute)
				if got := w.resets(); got != f.resets {
					w.t.Errorf("%d machines were reset, want %d", got, f.resets)
				}
				if f.renews {
					w.wantRenewing(w.machines)
				}
			})
		})
	}
}

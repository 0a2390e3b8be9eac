package capture

import (
	"testing"

	"github.com/nodefence/nodefence/providers"
)

// A substitute for a placeholder would prove the machine's identity in a replay, although the real reading does not.
func TestPlaceholderSerialsAreKept(t *testing.T) {
	for serial, kept := range map[string]bool{"Default string": true, "01234567890123456789AB": true, "GJA1N0000A0101": false} {
		a := newAnonymizer(providers.Machine{})
		a.serial(serial)
		if got := a.text(serial); (got == serial) != kept {
			t.Errorf("got %q for %q, want it kept: %t", got, serial, kept)
		}
	}
}

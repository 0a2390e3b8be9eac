package scenario

import (
	"strings"
	"testing"
)

func transcriptOf(t *testing.T, commands ...string) string {
	t.Helper()
	got, err := New().Exec(strings.Join(commands, "\n") + "\n")
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// sendPowerOff sends a power-off to a hung machine, and leaves its effect to the following commands.
const sendPowerOff = "policy mode=Fence recover=PowerOn\npoweroff ignored=true\nmachine hangs\nrun 10m until=PoweringOff"

// Compute Engine gives a guest 120 seconds to shut down. A hung guest uses them all, and reads STOPPING meanwhile.
func TestHungGuestStopsAfterTwoMinutes(t *testing.T) {
	got := transcriptOf(t, sendPowerOff, "machine powering-off", "run 130s", "machine loses-power", "run 8m")
	if strings.Contains(got, "PowerOffFailed") || strings.Contains(got, "SwitchedOffByWhom") {
		t.Error("got a page about an ordinary stop")
	}
	if !strings.Contains(got, "→ PowerOn") || !strings.Contains(got, "untainted") || strings.Contains(got, "WRONG") {
		t.Error("got no recovery after nodefence's own power-off")
	}
	if t.Failed() {
		t.Log(got)
	}
}

// The machine ignores every command, and someone else powers it off.
func TestIgnoredStopIsNotOurs(t *testing.T) {
	got := transcriptOf(t, sendPowerOff, "run 130s", "machine powering-off", "run 10s", "machine loses-power", "run 8m")
	if strings.Contains(got, "→ PowerOn") || !strings.Contains(got, "node    tainted") {
		t.Errorf("got a power-on or no taint, want a tainted node whose machine stays off:\n%s", got)
	}
}

// A stop that never ends must page, and proves nothing.
func TestStuckStopPages(t *testing.T) {
	got := transcriptOf(t, sendPowerOff, "machine powering-off", "run 5m")
	if !strings.Contains(got, "Warning PowerOffFailed") || strings.Contains(got, "node    tainted") {
		t.Errorf("got a taint or no page for a stuck stop:\n%s", got)
	}
}

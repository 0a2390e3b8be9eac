package redfish_test

import (
	"testing"

	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestPowerOffOfASuspendedSystem checks that no command is sent if saved memory could survive it (S12).
func TestPowerOffOfASuspendedSystem(t *testing.T) {
	for state, commands := range map[string]int{"Paused": 1, "Sleeping": 0, "Hibernating": 0} {
		s := newFixture(t, "")
		s.Set(rf.PowerStateText(state))
		if err := s.PowerOff(); s.Commands() != commands || (err == nil) != (commands == 1) {
			t.Errorf("%s: got %d commands and the error %v, want %d commands", state, s.Commands(), err, commands)
		}
	}
}

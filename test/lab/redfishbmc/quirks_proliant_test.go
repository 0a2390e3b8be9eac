package redfishbmc_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func TestProLiantTiming(t *testing.T) {
	withQuirks(t, rf.ProLiant(), func(t *testing.T, b *fixture) {
		for i, step := range []struct {
			command string
			seconds int
			reads   string
		}{
			{"ForceOff", 3, "On"}, {"", 2, "Reset"}, {"ForceOff", 8, "Reset"}, {"", 2, "Off"},
			{"On", 29, "Off"}, {"", 2, "On"},
			{"PowerCycle", 0, "Off"}, {"", 2, "On"},
			{"GracefulShutdown", 9, "On"}, {"", 2, "Reset"}, {"", 8, "Reset"}, {"", 2, "Off"},
		} {
			if step.command != "" {
				b.reset("admin", step.command)
			}
			time.Sleep(time.Duration(step.seconds) * time.Second)
			if got := b.power(); got != step.reads || (b.m.Power() == lab.Off) != (got == "Off") {
				t.Fatalf("step %d: got %v for a machine that is %s, want %s", i, got, b.m.Power(), step.reads)
			}
		}
	})
}

package fenceagent_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// gatheringAgent never responds about the healthy machines. About the failed ones, it responds only once as many agents as a
// provider may run are asking together.
const gatheringAgent = `ip=$(sed -n 's/^ip=//p'); echo "$ip" >> "$dir/runs"
[ "$ip" = 127.0.0.2 ] || exec sleep 600
until [ "$(grep -c 127.0.0.2 "$dir/runs")" -ge 8 ]; do sleep 0.05; done
[ "$action" = action=status ] || exit 0
echo Status: OFF; exit 2`

func atWatchPriority(ctx context.Context) (_ context.Context, skipped func() bool) {
	return providers.WithPriority(ctx, func() providers.Priority { return providers.WatchPriority }, nil)
}

// The readings and commands of eight cases run together, although the power watch's agents hang and more are waiting.
func TestCasesDoNotWaitBehindThePowerWatch(t *testing.T) {
	d := script(t, gatheringAgent)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	var watches, cases sync.WaitGroup
	defer watches.Wait()
	defer cancel()
	skips := make(chan bool, 48)
	for i := range cap(skips) {
		watches.Go(func() {
			healthy := testMachine()
			healthy.Node = fmt.Sprint("healthy-", i)
			watch, skipped := atWatchPriority(ctx)
			skips <- d.Read(watch, healthy).Failure.Throttled && skipped()
		})
	}
	for runs := ""; strings.Count(runs, "\n") < 4 && ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		text, _ := os.ReadFile(filepath.Join(dirs[d], "runs")) // It is missing until the first run.
		runs = string(text)
	}
	failed := testMachine()
	failed.Address = "127.0.0.2"
	for range 4 {
		cases.Go(func() {
			if r := d.Read(ctx, failed); r.Power != fencing.Off {
				t.Errorf("got %v (%s), want Off", r.Power, r.Failure.Message)
			}
		})
		cases.Go(func() {
			if err := d.PowerOff(ctx, failed); err != nil {
				t.Error(err)
			}
		})
	}
	cases.Wait()
	for range 4 {
		if !<-skips {
			t.Error("a reading that made room for a case was not reported as skipped")
		}
	}
}

// The power watch finds an outlet that falsely reads Off, so it must run the agent while there is room.
func TestPowerWatchRunsTheAgent(t *testing.T) {
	d := script(t, "echo Status: ON")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	for range 12 {
		wg.Go(func() {
			watch, _ := atWatchPriority(ctx)
			if r := d.Read(watch, testMachine()); r.Power != fencing.On {
				t.Errorf("got %v (%s), want On", r.Power, r.Failure.Message)
			}
		})
	}
	wg.Wait()
}

// Command demo is `make demo`: nodefence's main job on a real control plane, as
// five stories with a timeline. It needs no root and no packages, and leaves
// nothing behind.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/story"
)

func main() { os.Exit(run()) }

func run() int {
	defaults := flag.Bool("defaults", false, "use the default timers of Kubernetes and nodefence instead of shortened ones (about 30 minutes)")
	stay := flag.Bool("stay", false, "keep the cluster running after the last scenario, so that you can inspect it")
	zones := flag.Bool("zones", false, "run the zone outage scenarios instead, in a cluster of 9 nodes (about 3 minutes)")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	timing := story.Shortened()
	if *defaults {
		timing = story.Defaults()
	}
	play := story.Demo
	if *zones {
		play = story.DemoOfZones
	}
	begin := time.Now()
	err := play(ctx, story.Options{Timing: timing, Out: os.Stdout, Progress: os.Stdout, Stay: *stay})
	switch {
	case err != nil && ctx.Err() != nil:
		fmt.Println("\nInterrupted. The demo stopped all of its processes.")
		return 130
	case err != nil:
		fmt.Fprintln(os.Stderr, "\ndemo:", err)
		return 1
	}
	fmt.Printf("\nAll scenarios passed in %s. The demo stopped its processes and removed its temporary files.\n", time.Since(begin).Round(time.Second))
	if errors.Is(ctx.Err(), context.Canceled) {
		return 130
	}
	return 0
}

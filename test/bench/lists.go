package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/nodefence/nodefence/test/story"
)

const (
	listTries = 7
	// listsWithin bounds all attempts together.
	listsWithin = 10 * time.Minute
)

// measureLists measures commands and web pages in the large cluster, with many retained cases.
func measureLists(ctx context.Context, o options) (r result, err error) {
	w, err := story.New(ctx, story.Options{Timing: story.Defaults(), Out: io.Discard, Progress: os.Stderr, Large: true, Flags: o.controllerFlags()})
	if err != nil {
		return r, err
	}
	defer w.Close()
	if err := fillRecord(ctx, w, o); err != nil {
		return r, err
	}
	ctx, cancel := context.WithTimeout(ctx, listsWithin)
	defer cancel()
	all, err := story.Listings(ctx, w, listTries)
	for i, l := range all {
		took := median(l.Took)
		line := row{what: l.What, value: formatDuration(took), ratio: fmt.Sprintf("%.2f", took.Seconds()/median(all[0].Took).Seconds()), details: "longest " + formatDuration(at(l.Took, 1))}
		if i == 0 {
			line.what += fmt.Sprintf(", with %d cases and %d nodes", story.RecordCases, o.Nodes)
		} else {
			line.target = "< 1 s"
			line.met = took < time.Second
		}
		r.add(line)
	}
	return r, err
}

// fillRecord creates the nodes and cases of a cluster in which nodefence has run for years.
func fillRecord(ctx context.Context, w *story.World, o options) error {
	if err := story.LongRecord(ctx, w, story.RecordCases, story.RecordWhole); err != nil {
		return err
	}
	if _, err := w.AddFleet(ctx, story.FleetOptions{Nodes: o.Nodes, PodsEach: o.Pods, Domains: o.Domains, BMCs: true, Recorded: true}); err != nil {
		return err
	}
	if err := w.StartNodefence(ctx); err != nil {
		return err
	}
	return wait(ctx, settled)
}

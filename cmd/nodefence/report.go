package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// report writes the report of the case with the given name, or else of the latest case of the node with that name.
func (f *ownerFlags) report(ctx context.Context, name string, out, errs io.Writer) error {
	if f.forOwners() {
		o, err := f.outages(ctx, errs)
		if err != nil {
			return err
		}
		o = o.Only(inspect.OutageFilter{Case: caseAmong(o, name)})
		if len(o.Down)+len(o.Over) == 0 {
			return fmt.Errorf("no workload in namespace %s was affected by a case or node named %s; to list outages, run: nodefence history --namespace %s", o.Namespace, name, o.Namespace)
		}
		return f.show(out, o.ReportPage(), o)
	}
	if err := f.validate(); err != nil {
		return err
	}
	fc, err := f.findCase(ctx, name, errs)
	if err != nil {
		return hintAtPage(err)
	}
	r := inspect.ReportOf(fc)
	return f.show(out, r.Page().Illustrated(inspect.Picture(fc, time.Now())), r)
}

// findCase returns the case with the given name, or else the latest case of the node with that name.
func (f *ownerFlags) findCase(ctx context.Context, name string, errs io.Writer) (*v1alpha1.FencingCase, error) {
	defer waiting(errs, "reading the case")()
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	cl, err := connectAs(ctx, &f.access)
	if err != nil {
		return nil, err
	}
	client := kube.NewCaseClient(cl.dynamic)
	fc, err := client.Get(ctx, name)
	if apierrors.IsNotFound(err) {
		var past snapshot
		if past, err = cl.readPast(ctx); err != nil {
			return nil, err
		}
		latest := latestCase(past.cases, name)
		if latest == nil {
			return nil, fmt.Errorf("found no case named %q and no case for a node with that name; to list cases, run nodefence status or nodefence history", name)
		}
		fc, err = client.Get(ctx, latest.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("read case %s: %w", name, err)
	}
	return fc, nil
}

// latestCase returns the open case of a node, or else the one that was opened last. It returns nil if there is none.
func latestCase(all []*v1alpha1.FencingCase, node string) (latest *v1alpha1.FencingCase) {
	open := func(fc *v1alpha1.FencingCase) bool { return fc.Status.State != fencing.Closed.String() }
	opened := func(fc *v1alpha1.FencingCase) time.Time {
		if fc.Status.OpenedAt == nil {
			return time.Time{}
		}
		return fc.Status.OpenedAt.Time
	}
	for _, fc := range all {
		if fc.Spec.NodeName != node {
			continue
		}
		if latest == nil || open(fc) && !open(latest) || open(fc) == open(latest) && opened(fc).After(opened(latest)) {
			latest = fc
		}
	}
	return latest
}

// caseAmong resolves the name of a node to its latest case among the outages. Any other name is returned unchanged.
func caseAmong(o inspect.Outages, name string) string {
	found := name
	var latest time.Time
	for _, w := range slices.Concat(o.Down, o.Over) {
		if w.Case == name {
			return name
		}
		if w.Node == name && !w.DownSince.Before(latest) {
			found, latest = w.Case, w.DownSince
		}
	}
	return found
}

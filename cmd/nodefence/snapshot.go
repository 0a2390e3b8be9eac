package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/cases"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/requests"
	"github.com/nodefence/nodefence/fencing/message"
)

// snapshot is what the API server has, as the views need it.
type snapshot struct {
	nodes    []*corev1.Node
	cases    []*v1alpha1.FencingCase
	machines []*v1alpha1.FencingMachine
	requests []*v1alpha1.FencingRequest
	// outages are the channels that do not reach people, and blind says why they are not known, if so.
	outages []message.Outage
	blind   string
	// unreadable says of those of the last three that cannot be read why not.
	unreadable []error
}

// openCases selects the cases that have not come to their end: few, among those of years.
const openCases = "status.state!=Closed"

// read takes a snapshot.
func (c *cluster) read(ctx context.Context) (snapshot, error) { return c.readWith(ctx, "") }

// readPresent takes one that may lack the closed cases.
func (c *cluster) readPresent(ctx context.Context) (snapshot, error) {
	return c.readWith(ctx, openCases)
}

// readWith takes one with the cases that a field selector chooses. All is asked for at once: of a large cluster each part
// takes its time. Of several errors it gives that of the first part, whichever came first.
func (c *cluster) readWith(ctx context.Context, caseFields string) (s snapshot, err error) {
	reader, err := cases.NewReader(c.config)
	if err != nil {
		return s, err
	}
	var failed [4]error
	var broken [3][]error
	var reading sync.WaitGroup
	reading.Go(func() { s.nodes, failed[0] = c.listNodes(ctx) })
	reading.Go(func() {
		s.cases, failed[1] = kube.Narrowed(caseFields, func(fields string) (found []*v1alpha1.FencingCase, err error) {
			found, broken[0], err = cases.Select[v1alpha1.FencingCase](ctx, reader, v1alpha1.FencingCases.Resource, fields)
			return found, err
		})
	})
	reading.Go(func() {
		s.machines, broken[1], failed[2] = cases.List[v1alpha1.FencingMachine](ctx, reader, v1alpha1.FencingMachines.Resource)
	})
	reading.Go(func() {
		s.requests, broken[2], failed[3] = cases.List[v1alpha1.FencingRequest](ctx, reader, v1alpha1.FencingRequests.Resource)
	})
	reading.Go(func() { s.outages, s.blind = c.readOutages(ctx) })
	reading.Wait()
	s.unreadable = slices.Concat(broken[:]...)
	return s, notInstalled(cmp.Or(failed[:]...))
}

// readPast takes one with no more than a history needs.
func (c *cluster) readPast(ctx context.Context) (s snapshot, err error) {
	reader, err := cases.NewReader(c.config)
	if err != nil {
		return s, err
	}
	s.cases, s.unreadable, err = reader.Outlines(ctx)
	return s, notInstalled(err)
}

func (c *cluster) listNodes(ctx context.Context) (all []*corev1.Node, err error) {
	opts := metav1.ListOptions{Limit: 500}
	for {
		page, err := c.api.CoreV1().Nodes().List(ctx, opts)
		if err != nil {
			return nil, fmt.Errorf("list nodes: %w", err)
		}
		for i := range page.Items {
			all = append(all, &page.Items[i])
		}
		opts.Continue = page.Continue
		if opts.Continue == "" {
			return all, nil
		}
	}
}

// readOutages reads which channels do not reach people, or says why that is not known: the rest is worth to be seen without
// it.
func (c *cluster) readOutages(ctx context.Context) (all []message.Outage, blind string) {
	all, err := outages(ctx, c.api.coordination, "")
	switch {
	case apierrors.IsForbidden(err):
		return nil, "you are not allowed to list the Lease " + kube.StormLease + "; config/rbac/viewer.yaml grants this permission"
	case err != nil:
		return nil, err.Error()
	}
	return all, ""
}

// notInstalled says what a cluster lacks that does not know nodefence's resources.
func notInstalled(err error) error {
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("nodefence is not installed in this cluster (nodefence manifests --all prints the installation): %w", err)
	}
	return err
}

// view gives what the pages are made from.
func (s snapshot) view(now time.Time) inspect.Cluster {
	c := inspect.Cluster{Now: now, Cases: s.cases, Machines: s.machines, Outages: s.outages, NoOutages: s.blind}
	groups := map[string]string{}
	for _, m := range s.machines {
		groups[m.Name] = m.Status.Group
	}
	for _, n := range s.nodes {
		v := inspect.Node{Name: n.Name, Paused: requests.PausedBy(n, s.requests, groups[n.Name], now)}
		for _, c := range n.Status.Conditions {
			if c.Type == corev1.NodeReady {
				v.Ready = string(c.Status)
			}
		}
		c.Nodes = append(c.Nodes, v)
	}
	return c
}

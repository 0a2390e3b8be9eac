package nutanix

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// underWay selects the tasks that are at work, or about to be.
var underWay = []string{
	"status eq Prism.Config.TaskStatus'QUEUED'", "status eq Prism.Config.TaskStatus'RUNNING'", "status eq Prism.Config.TaskStatus'CANCELING'",
}

// look finds the machines and their clusters. It looks closer at those that are called off, and with
// ahead at all.
func (t *talk) look(ctx context.Context, all []wanted, ahead bool) (map[wanted]sighting, error) {
	askedAt := t.now()
	vms, err := t.vms(ctx, all)
	if err != nil {
		return nil, err
	}
	sightings := make([]sighting, len(all))
	var doubted []*sighting
	for i, w := range all {
		s := &sightings[i]
		s.vm, s.err = only(w, vms)
		if s.err == nil && (ahead || s.State == off) {
			doubted = append(doubted, s)
		}
	}
	if err := t.lookCloser(ctx, doubted); err != nil {
		for _, s := range doubted {
			s.err = err
		}
	}
	clusters := t.clusters(ctx, sightings)
	found := map[wanted]sighting{}
	for i, s := range sightings {
		s.clusters = clusters
		s.askedAt = askedAt
		s.answeredAt = t.now()
		s.trustedUntil = t.trustedUntil
		found[all[i]] = s
	}
	return found, nil
}

func (t *talk) vms(ctx context.Context, all []wanted) ([]vm, error) {
	var filters []string
	for _, w := range all {
		filters = append(filters, w.filter())
	}
	return list[vm](ctx, t, "list virtual machines", vmsPath, filters...)
}

// lookCloser asks for the tasks, and then for the machines once more: a task that has just ended may have
// started one. This time they are asked for by name, which finds their copies, too.
func (t *talk) lookCloser(ctx context.Context, all []*sighting) error {
	if len(all) == 0 {
		return nil
	}
	tasks, err := list[task](ctx, t, "list tasks", tasksPath, underWay...)
	if err != nil {
		return err
	}
	var names []wanted
	for _, s := range all {
		names = append(names, wanted{name: s.Name})
	}
	vms, err := t.vms(ctx, names)
	if err != nil {
		return err
	}
	for i, s := range all {
		alike := names[i].among(vms)
		self := slices.IndexFunc(alike, func(v vm) bool { return v.ID == s.ID })
		if self < 0 {
			s.err = providers.Problemf(fencing.Busy, "%s was renamed or deleted during the reading", s.Name)
			continue
		}
		s.vm = alike[self]
		s.namesakes = slices.Delete(alike, self, self+1)
		s.doing = doneTo(s.vm, tasks)
	}
	return nil
}

// clusters asks for each that has one of the machines. One that cannot be read does not hide the others.
func (t *talk) clusters(ctx context.Context, all []sighting) map[string]cluster {
	found := map[string]cluster{}
	for _, s := range all {
		for _, v := range append([]vm{s.vm}, s.namesakes...) {
			_, asked := found[v.Cluster.ID]
			if !asked && s.err == nil {
				found[v.Cluster.ID] = t.cluster(ctx, v.Cluster.ID)
			}
		}
	}
	return found
}

func (t *talk) cluster(ctx context.Context, id string) cluster {
	const what = "read the machine's cluster"
	if id == "" {
		return cluster{err: malformed(what)}
	}
	path := clustersPath + "/" + url.PathEscape(id)
	a, err := call[cluster](ctx, t, what, http.MethodGet, path, nil)
	c := a.Data
	switch {
	case err != nil:
		c.err = err
	case c.ID != id:
		c.err = malformed(what)
	case c.Config.Available:
		c.hosts, c.err = list[host](ctx, t, "list hosts", path+"/hosts")
	}
	return c
}

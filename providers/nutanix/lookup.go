package nutanix

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// activeTasks selects the tasks that have not finished.
var activeTasks = []string{
	"status eq Prism.Config.TaskStatus'QUEUED'", "status eq Prism.Config.TaskStatus'RUNNING'", "status eq Prism.Config.TaskStatus'CANCELING'",
}

// lookup finds the machines and their clusters. It verifies those that are OFF, or all if survey is
// set.
func (api *client) lookup(ctx context.Context, all []selector, survey bool) (map[selector]vmStatus, error) {
	api.askedAt = time.Time{}
	vms, err := api.find(ctx, all)
	if err != nil {
		return nil, err
	}
	statuses := make([]vmStatus, len(all))
	var toVerify []*vmStatus
	for i, w := range all {
		s := &statuses[i]
		s.vm, s.err = findOne(w, vms)
		if s.err == nil && (survey || s.State == off) {
			toVerify = append(toVerify, s)
		}
	}
	if err := api.verifyOff(ctx, toVerify); err != nil {
		for _, s := range toVerify {
			s.err = err
		}
	}
	clusters := api.clusters(ctx, statuses)
	found := map[selector]vmStatus{}
	for i, s := range statuses {
		s.clusters = clusters
		s.err = cmp.Or(s.err, s.throttled())
		s.askedAt = api.askedAt
		s.answeredAt = api.now()
		s.trustedUntil = api.trustedUntil
		found[all[i]] = s
	}
	return found, nil
}

// throttled returns the error of a rate limit that kept one of the machine's clusters from being read. That casts no doubt on
// the cluster.
func (s vmStatus) throttled() error {
	for _, v := range append([]vm{s.vm}, s.namesakes...) {
		if err := s.clusters[v.Cluster.ID].err; err != nil && providers.ProblemOf(err).Throttled {
			return err
		}
	}
	return nil
}

// find reads a few machines by UUID, which has a higher rate limit than a list. A list finds all others, and those
// whose guest reports a byte-swapped UUID.
func (api *client) find(ctx context.Context, all []selector) ([]vm, error) {
	if len(all) > maxSingleGets || slices.ContainsFunc(all, func(w selector) bool { return w.name != "" }) {
		return api.vms(ctx, all)
	}
	var found []vm
	for _, w := range all {
		e, err := api.vm(ctx, vmsPath, w.id.String())
		switch kind := providers.KindOf(err); {
		case kind == fencing.NotFound, kind == fencing.Forbidden && len(all) > 1: // one hidden machine must not fail the others
			return api.vms(ctx, all)
		case err != nil:
			return nil, err
		}
		found = append(found, e.Data)
	}
	return found, nil
}

// vm reads one machine below path, which selects the API version.
func (api *client) vm(ctx context.Context, path, id string) (envelope[vm], error) {
	const op = "read the virtual machine"
	e, err := get[vm](ctx, api, op, path+"/"+url.PathEscape(id))
	if err == nil && !strings.EqualFold(e.Data.ID, id) {
		err = malformed(op)
	}
	return e, err
}

// identify returns the machine's identity. If neither of its UUIDs is the Node's provider ID, it looks for the custom
// attribute that preserves the provider ID across a failover. Without that attribute, the identity is a mismatch.
func (api *client) identify(ctx context.Context, v vm, expected fencing.Expectation) (fencing.Identity, error) {
	if !v.needsAttributes(expected) {
		return v.identity(expected), nil
	}
	e, err := api.vm(ctx, vmsPathWithAttributes, v.ID)
	if err == nil {
		v.Attributes = e.Data.Attributes
	} else if p := providers.ProblemOf(err); !rejectsVersion(p) {
		return fencing.Identity{}, err
	}
	return v.identity(expected), nil
}

// rejectsVersion reports whether an older Prism Central may have rejected the API version. A rate limit, a rejected login and
// the pause after it say nothing about that.
func rejectsVersion(p *providers.Problem) bool { return p.Refused && !p.Throttled && p.RetryAfter == 0 }

func (api *client) vms(ctx context.Context, all []selector) ([]vm, error) {
	var filters []string
	for _, w := range all {
		filters = append(filters, w.filter())
	}
	return list[vm](ctx, api, "list virtual machines", vmsPath, filters...)
}

// verifyOff lists the active tasks and then the machines again, because a task that has just
// finished may have started one. It lists them by name, which also finds their copies.
func (api *client) verifyOff(ctx context.Context, all []*vmStatus) error {
	if len(all) == 0 {
		return nil
	}
	tasks, err := list[task](ctx, api, "list tasks", tasksPath, activeTasks...)
	if err != nil {
		return err
	}
	var names []selector
	for _, s := range all {
		names = append(names, selector{name: s.Name})
	}
	vms, err := api.vms(ctx, names)
	if err != nil {
		return err
	}
	for i, s := range all {
		sameName := names[i].matches(vms)
		self := slices.IndexFunc(sameName, func(v vm) bool { return v.ID == s.ID })
		if self < 0 {
			s.err = providers.Problemf(fencing.Busy, "%s was renamed or deleted during the reading", s.Name)
			continue
		}
		s.vm = sameName[self]
		s.namesakes = slices.Delete(sameName, self, self+1)
		s.operations = activeOperations(s.vm, tasks)
	}
	return nil
}

// clusters reads the cluster of each machine and of its copies. One unreadable cluster does not
// affect the others.
func (api *client) clusters(ctx context.Context, all []vmStatus) map[string]cluster {
	found := map[string]cluster{}
	for _, s := range all {
		for _, v := range append([]vm{s.vm}, s.namesakes...) {
			_, asked := found[v.Cluster.ID]
			if !asked && s.err == nil {
				found[v.Cluster.ID] = api.cluster(ctx, v.Cluster.ID)
			}
		}
	}
	return found
}

func (api *client) cluster(ctx context.Context, id string) cluster {
	const op = "read the machine's cluster"
	if id == "" {
		return cluster{err: malformed(op)}
	}
	path := clustersPath + "/" + url.PathEscape(id)
	a, err := get[cluster](ctx, api, op, path)
	c := a.Data
	switch {
	case err != nil:
		c.err = err
	case c.ID != id:
		c.err = malformed(op)
	case c.Config.Available:
		c.hosts, c.err = list[host](ctx, api, "list hosts", path+"/hosts")
	}
	return c
}

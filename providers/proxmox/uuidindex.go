package proxmox

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// atOnce is how many configurations are asked for at the same time.
const maxLookups = 8

// index remembers which virtual machine has which UUID: the cluster's list does not tell, so
// that each has to be asked once. What it remembers is only where to look; each reading asks
// the virtual machine itself for its UUID. One that was started since is asked again: another
// may have its VM ID by now, such as a copy of the machine that is looked for, restored from a
// backup and started in its place.
type index struct {
	searchLock chan struct{} // held by who asks, so that the others need not

	mu    sync.Mutex
	uuids map[indexKey]indexEntry
}

// known is a UUID, and when it was asked for.
type indexEntry struct {
	uuid string
	at   time.Time
}

type indexKey struct {
	who  access
	vmid int
}

func newIndex() *index {
	return &index{searchLock: make(chan struct{}, 1), uuids: map[indexKey]indexEntry{}}
}

// find gives the one virtual machine with a UUID. It must know those of all others: a copy
// that was restored from a backup has the UUID of the machine that runs.
func (x *index) find(ctx context.Context, api *client, c cluster, w selector) (vm, error) {
	select {
	case x.searchLock <- struct{}{}:
		defer func() { <-x.searchLock }()
	case <-ctx.Done():
		return vm{}, ctx.Err()
	}
	if err := x.refresh(ctx, api, c); err != nil {
		return vm{}, err
	}
	var found []vm
	for _, v := range c.vms {
		if k, _ := x.get(api.who, v); fencing.SameUUID(k.uuid, w.uuid) {
			found = append(found, v)
		}
	}
	return onlyMatch(found, w, len(c.vms))
}

// learn asks the virtual machines that are not known yet.
func (x *index) refresh(ctx context.Context, api *client, c cluster) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxLookups)
	for _, v := range c.vms {
		if k, ok := x.get(api.who, v); ok && (v.Uptime == 0 || k.at.After(api.now().Add(-time.Duration(v.Uptime)*time.Second))) {
			continue
		}
		if err := c.checkOnline(v); err != nil {
			_ = g.Wait()
			return providers.Problemf(providers.KindOf(err), "virtual machine %d could not be ruled out as a match: %v; set `system` to the VM ID to skip the search", v.ID, err)
		}
		g.Go(func() error {
			at := api.now()
			id, err := api.uuid(ctx, v)
			if err == nil {
				x.put(api.who, v, indexEntry{id, at})
			}
			return err
		})
	}
	return g.Wait()
}

func (x *index) get(who access, v vm) (indexEntry, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	k, ok := x.uuids[indexKey{who, v.ID}]
	return k, ok
}

func (x *index) put(who access, v vm, k indexEntry) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.uuids[indexKey{who, v.ID}] = k
}

func (x *index) forget(who access, v vm) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.uuids, indexKey{who, v.ID})
}

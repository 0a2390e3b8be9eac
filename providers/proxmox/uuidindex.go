package proxmox

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// maxLookups bounds the concurrent configuration requests of a search.
const maxLookups = 8

// index caches the UUID of each virtual machine, which the cluster's list lacks. It only selects a
// candidate: every reading verifies the UUID. An entry expires when its machine starts, because a
// restored copy may have taken the VM ID.
type index struct {
	searchLock chan struct{} // held during a search, so that others reuse its results

	mu    sync.Mutex
	uuids map[indexKey]indexEntry
}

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

// find returns the only virtual machine with a UUID. It needs the UUIDs of all machines, because a
// restored copy has the UUID of its original.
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

// refresh fetches the missing and expired entries.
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

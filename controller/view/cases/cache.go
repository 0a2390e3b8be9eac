package cases

import (
	"context"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

const (
	// maxGets is the number of changed cases above which one list is cheaper than a request for each.
	maxGets = 30
	// casesPerPage bounds the journals that are in memory while a list is decoded.
	casesPerPage = 100

	openSelector, closedSelector = "status.state!=Closed", "status.state=Closed"
)

// Cache holds a reduced form of every case, and reads a case again only when its row shows another version. It is not safe for
// concurrent use, but never changes a case that it has returned.
type Cache struct {
	reader *Reader
	reduce func(*v1alpha1.FencingCase) (keep bool)
	known  map[string]cachedCase
	// closedFrom is where an interrupted list of the closed cases continues. A long history may never fit into one call.
	closedFrom string
}

type cachedCase struct {
	version string
	// kept is nil if the case is not needed or cannot be decoded.
	kept *v1alpha1.FencingCase
	// unreadable is set if the case could not be decoded, or was deleted after its row was read.
	unreadable bool
}

// NewCache returns an empty cache. reduce removes from a case what the caller does not need, and reports whether to keep the rest.
func NewCache(r *Reader, reduce func(*v1alpha1.FencingCase) (keep bool)) *Cache {
	return &Cache{reader: r, reduce: reduce, known: map[string]cachedCase{}}
}

// Case returns the cached case, or nil if it was not kept, could not be decoded or has not been read.
func (c *Cache) Case(name string) *v1alpha1.FencingCase { return c.known[name].kept }

// Unreadable reports whether the last attempt to read a case found nothing that this version can decode.
func (c *Cache) Unreadable(name string) bool { return c.known[name].unreadable }

// UpdateOpen reads the open cases that have changed, and forgets the cases that have no row.
func (c *Cache) UpdateOpen(ctx context.Context, rows []Row) error {
	listed := make(map[string]bool, len(rows))
	for _, r := range rows {
		listed[r.Name] = true
	}
	maps.DeleteFunc(c.known, func(name string, _ cachedCase) bool { return !listed[name] })
	return c.read(ctx, c.changed(rows, true), openSelector, nil)
}

// UpdateClosed reads the closed cases that have changed. After an error, the next call continues where it stopped.
func (c *Cache) UpdateClosed(ctx context.Context, rows []Row) error {
	err := c.read(ctx, c.changed(rows, false), closedSelector, &c.closedFrom)
	if err == nil || apierrors.IsResourceExpired(err) {
		c.closedFrom = ""
	}
	return err
}

// ClosedBacklog reports whether UpdateClosed would have to list all closed cases, which can take many seconds.
func (c *Cache) ClosedBacklog(rows []Row) bool { return len(c.changed(rows, false)) > maxGets }

// changed returns the open or closed rows whose version is not cached.
func (c *Cache) changed(rows []Row, open bool) (changed []Row) {
	for _, r := range rows {
		if known, found := c.known[r.Name]; r.Open() == open && (!found || known.version != r.Version) {
			changed = append(changed, r)
		}
	}
	return changed
}

// read caches the cases of the rows, which all match the field selector. After an error, it keeps what it has read.
func (c *Cache) read(ctx context.Context, rows []Row, selector string, position *string) error {
	if len(rows) > maxGets {
		listed := map[string]bool{}
		_, err := kube.ListWithFallback(selector, func(fields string) ([]error, error) {
			request := listRequest{resource: v1alpha1.FencingCases.Resource, fields: fields, limit: casesPerPage, position: position}
			return each(ctx, c.reader, request, func(fc *v1alpha1.FencingCase) {
				listed[fc.Name] = true
				c.store(fc)
			})
		})
		if err != nil {
			return err
		}
		// The others have changed their state since the rows were read, are gone, or cannot be decoded.
		rows = slices.DeleteFunc(rows, func(r Row) bool { return listed[r.Name] })
	}
	read, err := c.reader.GetEach(ctx, rows)
	for i, fc := range read {
		switch {
		case fc != nil:
			c.store(fc)
		case err == nil:
			c.known[rows[i].Name] = cachedCase{version: rows[i].Version, unreadable: true}
		}
	}
	return err
}

func (c *Cache) store(fc *v1alpha1.FencingCase) {
	entry := cachedCase{version: fc.ResourceVersion}
	fc.ManagedFields = nil
	if c.reduce(fc) {
		kept := *fc // A pointer into the page would keep all its cases in memory.
		entry.kept = &kept
	}
	c.known[fc.Name] = entry
}

// Package hosts connects to providers and notification channels while DNS is down. The cluster's DNS may have run on the failed
// node, and may return only after the failover.
//
// Every connection starts with a lookup. If that fails or is slow, the host's last known addresses are used, but only if the
// caller would notice that they now belong to someone else (S3). A name that no longer exists is forgotten.
//
// A driver that does not use providers.HTTP connects with Dial.
package hosts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"
)

const (
	// fallbackAfter is how long a caller waits for a lookup if it can use remembered addresses.
	fallbackAfter = 250 * time.Millisecond
	// defaultWait is how long any other caller waits if its deadline is unknown. It allows for two unresponsive servers.
	defaultWait = 12 * time.Second
	// lookupTimeout bounds a lookup, which continues without its caller so that a late response is still recorded.
	lookupTimeout = 30 * time.Second
	// maxAge is how long addresses are used after their last successful lookup.
	maxAge = 24 * time.Hour
)

// Default is the cache that Dial uses.
var Default = NewCache(systemLookup)

// Cache remembers the addresses of host names. It is safe for concurrent use.
type Cache struct {
	lookup func(context.Context, string) ([]netip.Addr, error)

	mu       sync.Mutex
	entries  map[string]entry
	prunedAt time.Time
}

// entry is the result of the lookup that started at askedAt. It has no addresses if the name does not exist.
type entry struct {
	addresses []netip.Addr
	askedAt   time.Time
}

// NewCache returns an empty cache. lookup must report a name that does not exist as package net does.
func NewCache(lookup func(ctx context.Context, host string) ([]netip.Addr, error)) *Cache {
	return &Cache{lookup: lookup, entries: map[string]entry{}}
}

// Lookup returns a host's addresses, which the caller must not change. It falls back to remembered ones if ForCall allowed that.
func (c *Cache) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	call := callOf(ctx)
	var found []netip.Addr
	done := make(chan error, 1)
	go func() {
		var err error
		found, err = c.refresh(context.WithoutCancel(ctx), host)
		done <- err
	}()
	wait := call.lookupWait()
	if call.verified && c.remembered(host) != nil {
		wait = min(wait, fallbackAfter)
	}
	var err error
	select {
	case err = <-done:
		if err == nil {
			return found, nil
		}
	case <-time.After(wait):
		err = &net.DNSError{Name: host, Err: "no response from the DNS server", IsTimeout: true}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if known := c.remembered(host); call.verified && known != nil {
		return known, nil
	}
	return nil, fmt.Errorf("DNS lookup failed: %w", err)
}

// Refresh looks a host up, so that it is remembered. A name that does not exist is no error.
func (c *Cache) Refresh(ctx context.Context, host string) error {
	_, err := c.refresh(ctx, host)
	if notFound(err) {
		return nil
	}
	return err
}

func (c *Cache) refresh(ctx context.Context, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	askedAt := time.Now()
	found, err := c.lookup(ctx, host)
	if err == nil || notFound(err) {
		c.record(host, entry{found, askedAt})
	}
	return found, err
}

// record ignores the late result of an older lookup.
func (c *Cache) record(host string, e entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key := strings.ToLower(host); !e.askedAt.Before(c.entries[key].askedAt) {
		c.entries[key] = e
	}
	if time.Since(c.prunedAt) > maxAge {
		maps.DeleteFunc(c.entries, func(_ string, e entry) bool { return e.expired() })
		c.prunedAt = time.Now()
	}
}

func (c *Cache) remembered(host string) []netip.Addr {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[strings.ToLower(host)]; !e.expired() {
		return e.addresses
	}
	return nil
}

func (e entry) expired() bool { return time.Since(e.askedAt) > maxAge }

func notFound(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

// systemLookup uses the default resolver. That also reports "no such host" if the query for the right search domain or address
// family was lost or failed. That happens when one of two DNS replicas is dead, or NodeLocal DNSCache cannot reach any.
// A second, strict lookup tells the two apart.
func systemLookup(ctx context.Context, host string) ([]netip.Addr, error) {
	r := net.DefaultResolver
	found, err := r.LookupNetIP(ctx, "ip", host)
	if !notFound(err) {
		return found, err
	}
	strict := net.Resolver{PreferGo: r.PreferGo, Dial: r.Dial, StrictErrors: true}
	found, strictErr := strict.LookupNetIP(ctx, "ip", host)
	if dns, ok := errors.AsType[*net.DNSError](strictErr); ok && !dns.Temporary() {
		return nil, err
	}
	return found, strictErr
}

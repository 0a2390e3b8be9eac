package redfish

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

const (
	// maxMembers bounds the systems that are looked at behind one endpoint.
	maxMembers = 32
	// maxPages bounds a collection.
	maxPages = 8
	// provedFor is how long a machine is read where it was proved to be, before all systems
	// are looked at again: a second one may have its identity. It is no longer than Off has to
	// last at least, with the defaults, to be proved (S1).
	cachedPathTTL = 10 * time.Second
)

// sighting is where a machine was proved to be the only one of its identity.
type cachedPath struct {
	path  string
	until time.Time
}

// locate finds the machine's ComputerSystem: at the configured path, or where it was
// proved to be a moment ago, or else by a search.
func (d *driver) locate(ctx context.Context, l *conn, m providers.Machine) (system, error) {
	path := d.opts.System
	if m.System != "" {
		var err error
		path, err = systemPath(m.System)
		if err != nil {
			return system{}, providers.Problemf(fencing.Misconfigured, "system: %v", err)
		}
		l.shared = true // or nobody would name it for each machine
	}
	if path != "" {
		return l.system(ctx, path)
	}
	if s, found, err := l.readCached(ctx, m); found || err != nil {
		return s, err
	}
	s, err := d.search(ctx, l, m)
	if err == nil && proves(m, s) {
		l.proved = cachedPath{s.path, l.now().Add(cachedPathTTL)}
	}
	return s, err
}

// again reads the system where the machine was proved to be a moment ago. Only a document
// that proves it anew counts; else the machine is to be looked for. An error is that of an
// endpoint which would say no more if it were asked more.
func (l *conn) readCached(ctx context.Context, m providers.Machine) (s system, found bool, err error) {
	at := l.proved
	if !l.now().Before(at.until) {
		return system{}, false, nil
	}
	s, err = l.system(ctx, at.path)
	if err == nil && proves(m, s) {
		return s, true, nil
	}
	l.proved = cachedPath{}
	if kind := providers.KindOf(err); l.broken || kind == fencing.Unauthorized || kind == fencing.Busy {
		return system{}, false, err
	}
	return system{}, false, nil
}

func proves(m providers.Machine, s system) bool {
	match, _ := m.Expected.Match(s.identity)
	return match == fencing.IdentityProved
}

// search takes the only member of the collection, or of several the one that is proved
// to be the machine. Names and order mean nothing, they change. A single system, or one
// at a configured path, is given as it is, whatever its identity: the caller judges.
func (d *driver) search(ctx context.Context, l *conn, m providers.Machine) (system, error) {
	root, err := d.root(ctx, l)
	if err != nil {
		return system{}, err
	}
	if root.systems == "" {
		return system{}, providers.Problemf(fencing.NotFound, "GET %s: the service root has no Systems link; set `system` to the path of the ComputerSystem", serviceRoot)
	}
	members, err := l.members(ctx, root.systems)
	switch {
	case err != nil:
		return system{}, err
	case len(members) == 0:
		return system{}, providers.Problemf(fencing.NotFound, "GET %s: no systems are listed; the BMC may still be building its inventory", root.systems)
	case len(members) == 1 && members[0] == "":
		return system{}, providers.Problemf(fencing.Malformed, "GET %s: the only member is not a link to a system; set `system` to the path of the ComputerSystem", root.systems)
	case len(members) == 1:
		return l.system(ctx, members[0])
	}
	l.shared = true
	return d.choose(ctx, l, m, members)
}

// members lists the collection of systems. Those that are no link are empty
// strings: they count, because one system of two is not a single system.
func (l *conn) members(ctx context.Context, path string) ([]string, error) {
	var all []string
	count := -1
	for range maxPages {
		a, err := l.get(ctx, path)
		if err != nil {
			return nil, err
		}
		c, err := parseCollection(a.Body)
		if err != nil {
			return nil, providers.Problemf(fencing.Malformed, "GET %s: %v", path, err)
		}
		all = append(all, c.members...)
		count = max(count, c.count)
		switch {
		case len(all) > maxMembers:
			return nil, providers.Problemf(fencing.Ambiguous, "GET %s: more than %d systems; set `system` to the path of the machine's ComputerSystem", path, maxMembers)
		case c.next == "" && count > len(all):
			return nil, providers.Problemf(fencing.Malformed, "GET %s: the collection lists %d systems, but its count is %d", path, len(all), count)
		case c.next == "":
			return all, nil
		}
		path = c.next
	}
	return nil, providers.Problemf(fencing.Malformed, "GET %s: the collection has too many pages", path)
}

// notSystem is errNotSystem with its kind.
type notSystem struct{ *providers.Problem }

func (n notSystem) Unwrap() []error { return []error{errNotSystem, n.Problem} }

// system reads one ComputerSystem.
func (l *conn) system(ctx context.Context, path string) (system, error) {
	a, err := l.get(ctx, path)
	if err != nil {
		return system{}, err
	}
	s, err := parseSystem(path, a.Body)
	if err != nil {
		if p := responseProblem("GET "+path, a, l.now()); redfishapi.NotReady(idsOf(parseMessages(a.Body))) {
			p.Kind = fencing.Busy
			return system{}, p // "not ready", with a status of 200
		}
		p := providers.Problemf(fencing.Malformed, "GET %s: the response %s", path, strings.TrimPrefix(err.Error(), "it "))
		if errors.Is(err, errNotSystem) {
			p.Text = fmt.Sprintf("GET %s: %v; the reading is inconclusive", path, err)
			return system{}, notSystem{p}
		}
		return system{}, p
	}
	s.askedAt = a.AskedAt
	s.answeredAt = a.AnsweredAt
	if etag := a.Header.Get("Etag"); etag != "" {
		s.etag = etag
	}
	return s, nil
}

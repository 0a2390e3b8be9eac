package redfish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/redfishdoc"
)

// stranger is a system that is not the expected machine.
type stranger struct {
	base, path string
	expected   fencing.Identity
}

// choose reads all members and returns the only one that has the machine's identity. An unreadable
// member may share that identity, so it fails the search unless it was a stranger before. The
// accelerator board of an NVIDIA DGX responds with 503 while the host is off.
func (d *driver) choose(ctx context.Context, c *conn, m providers.Machine, members []string) (system, error) {
	var proved []system
	var others []string
	var unread error
	for i, path := range members {
		if path == "" || slices.Contains(members[:i], path) {
			continue
		}
		key := stranger{c.base, path, m.Expected.Identity}
		s, err := c.system(ctx, path)
		switch {
		case errors.Is(err, redfishdoc.ErrWrongResource):
			others = append(others, path+" (not a ComputerSystem)")
			continue
		case err != nil && (ctx.Err() != nil || providers.KindOf(err) == fencing.Unauthorized):
			return system{}, err // the remaining members would fail too
		case err != nil && (d.isStranger(key) || slices.Contains(strings.Fields(m.Strangers), path)):
			d.setStranger(key, true)
			others = append(others, path+" (a different machine when last read)")
			continue
		case err != nil:
			unread = err
			continue
		}
		match, _ := m.Expected.Match(s.Identity)
		if match == fencing.IdentityProved {
			proved = append(proved, s)
		}
		d.setStranger(key, match == fencing.IdentityMismatch)
		others = append(others, fmt.Sprintf("%s (UUID %q, serial %q: %s)", path, s.Identity.UUID, s.Identity.Serial, match))
	}
	const remedy = "set `system` to the path of the machine's ComputerSystem"
	switch {
	case len(proved) == 1 && unread == nil:
		return proved[0], nil
	case len(proved) > 1:
		return system{}, providers.Problemf(fencing.Ambiguous, "%d of %d systems have the expected identity; %s: %s", len(proved), len(members), remedy, strings.Join(others, ", "))
	case unread != nil && len(proved) == 1:
		return system{}, providers.Problemf(fencing.Ambiguous, "%s has the expected identity, but another of the %d systems could not be read and may share it; %s: %v", proved[0].Path, len(members), remedy, unread)
	case unread != nil:
		return system{}, unread
	}
	return system{}, providers.Problemf(fencing.Ambiguous, "none of the %d systems has the expected identity; %s, or correct the expected identity: %s", len(members), remedy, strings.Join(others, ", "))
}

func (d *driver) isStranger(key stranger) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.strangers[key]
}

// strangerPaths returns the paths of the machine's strangers, separated by spaces.
func (d *driver) strangerPaths(c *conn, m providers.Machine) string {
	var paths []string
	d.mu.Lock()
	defer d.mu.Unlock()
	for key := range d.strangers {
		if key.base == c.base && key.expected == m.Expected.Identity {
			paths = append(paths, key.path)
		}
	}
	slices.Sort(paths)
	return strings.Join(paths, " ")
}

// setStranger records whether a system is a stranger.
func (d *driver) setStranger(key stranger, strange bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.strangers, key)
	if strange {
		d.strangers[key] = true
	}
}

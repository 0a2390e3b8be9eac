package libvirt

import (
	"slices"
	"sync"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// A host's record describes only the domain's last process there, which may have been a failed incoming migration. A host also
// keeps its definition after the domain has moved. This file remembers what later records no longer show.

// history holds the last run of each domain. The zero value is ready for concurrent use.
type history struct {
	mu   sync.Mutex
	runs map[selector]lastRun
}

// lastRun describes the last search that found a domain running.
type lastRun struct {
	// host is where it ran. It is empty if the domain may have run elsewhere since.
	host      string
	transient bool
	replies   replies
	// departed is set if the domain has since been seen leaving the queried hosts.
	departed bool
}

// record adds a search to the history. It returns the merged record, completed from the history and the other hosts' replies.
func (h *history) record(w selector, one domain, all replies, allHostsKnown bool) domain {
	h.mu.Lock()
	defer h.mu.Unlock()
	run := h.runs[w]
	switch {
	case one.runsHere():
		run = lastRun{host: one.at.host, transient: one.transient, replies: all}
	case one.migratedAway(), one.pausedForMigration() && !allHostsKnown:
		run = lastRun{departed: true}
	case run.outdatedBy(all):
		run.host = ""
	}
	if h.runs == nil {
		h.runs = map[selector]lastRun{}
	}
	h.runs[w] = run
	one.departed, one.lastHosts, one.savedOn = run.departed, run.possibleHosts(all), all.hosts(domain.resumable)
	return one
}

func (h *history) departed(w selector) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.runs[w].departed
}

// outdatedBy reports whether the replies show that the run did not end on its host, or that another has followed it.
func (r lastRun) outdatedBy(all replies) bool {
	for host, now := range all {
		before := r.replies[host]
		switch {
		case now.unanswered():
		case host == r.host && !now.endedHere():
			return true
		case host != r.host && (now.holdsMemory() || now.endedHere() && (!before.endedHere() || before.reason != now.reason)):
			return true
		}
	}
	_, queried := all[r.host] // The machine's address may have changed.
	return !queried
}

// possibleHosts returns the hosts that define the stopped domain, and where it may have run last.
func (r lastRun) possibleHosts(all replies) []string {
	switch {
	case r.host != "":
		return []string{r.host}
	case r.transient:
		return nil
	}
	return all.hosts(func(d domain) bool { return d.err == nil && !d.migratedAway() })
}

// unanswered reports whether the host did not say if it has the domain.
func (d domain) unanswered() bool { return d.err != nil && providers.KindOf(d.err) != fencing.NotFound }

// holdsMemory reports whether the host has a process or a saved image of the domain.
func (d domain) holdsMemory() bool { return d.err == nil && d.active() || d.resumable() }

// resumable reports whether the domain is shut off on this host, with its memory saved.
func (d domain) resumable() bool { return d.isShutOff(shutoffSaved) || d.err == nil && d.saved }

// localPauses are the reasons for a pause during which no other process takes the guest over.
var localPauses = []uint32{pausedByUser, pausedDump, pausedIOError, pausedWatchdog, pausedFromSnapshot, pausedShuttingDown, pausedSnapshot, pausedCrashed}

// runsHere reports whether the guest is in this host's process. The source of an unconfirmed migration stays paused with its
// ID, while the destination may be running (qemuMigrationAnyConnectionClosed in libvirt's src/qemu/qemu_migration.c).
func (d domain) runsHere() bool {
	return d.err == nil && d.state >= running && d.state <= pmSuspended && d.active() && (d.state != paused || slices.Contains(localPauses, d.reason))
}

func (d domain) pausedForMigration() bool {
	return d.err == nil && d.state == paused && slices.Contains([]uint32{pausedMigration, pausedPostcopy, pausedPostcopyFailed}, d.reason)
}

// endedHere reports whether the domain's last process on this host ended, instead of continuing elsewhere.
func (d domain) endedHere() bool {
	return d.isShutOff(shutoffShutdown, shutoffDestroyed, shutoffCrashed)
}

func (d domain) migratedAway() bool { return d.isShutOff(shutoffMigrated) && !d.saved }

func (d domain) isShutOff(reasons ...uint32) bool {
	return d.err == nil && d.state == shutoff && slices.Contains(reasons, d.reason)
}

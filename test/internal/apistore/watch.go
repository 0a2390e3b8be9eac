package apistore

import (
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
)

// stream is one watch of one process.
type stream struct {
	s       *Store
	k       *kind
	process string
	ns      string
	name    string // the sort key: process, resource and namespace
	events  chan watch.Event
	ended   bool
	// delayedUntil is the end of a delay, during which events are queued in held.
	delayedUntil time.Time
	held         []watch.Event
}

// WatchFrom starts a watch after a resource version. Like a real API server, it fails if that version has been
// compacted.
func (s *Store) WatchFrom(process string, r schema.GroupVersionResource, ns, version string) (watch.Interface, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kind(r)
	from, err := strconv.ParseInt(version, 10, 64)
	if err != nil {
		return nil, apierrors.NewBadRequest("no such version: " + version)
	}
	if oldest := k.version - int64(len(k.changes)); from < oldest {
		return nil, apierrors.NewResourceExpired("too old resource version: " + version)
	}
	st := &stream{s: s, k: k, process: process, ns: ns, name: process + " " + r.String() + " " + ns, events: make(chan watch.Event, 256)}
	for _, c := range k.changes {
		if c.version > from {
			st.send(c.Event)
		}
	}
	if !st.ended {
		k.streams = append(k.streams, st)
		s.streams = append(s.streams, st)
		slices.SortStableFunc(s.streams, func(a, b *stream) int { return strings.Compare(a.name, b.name) })
	}
	return st, nil
}

// send delivers an event with the OwnCopy of its object, or queues it if the watch is delayed. It closes a watch
// whose buffer is full. The caller holds the lock.
func (st *stream) send(e watch.Event) {
	o, ok := e.Object.(Object)
	if st.ended || !ok || st.ns != "" && o.GetNamespace() != st.ns {
		return
	}
	if len(st.held) > 0 || time.Now().Before(st.delayedUntil) {
		st.held = append(st.held, e)
		return
	}
	select {
	case st.events <- watch.Event{Type: e.Type, Object: OwnCopy(o)}:
	default:
		st.end()
	}
}

// end closes the watch. The client then starts a new one at the last version that it saw. The caller holds the
// lock.
func (st *stream) end() {
	if st.ended {
		return
	}
	st.ended = true
	close(st.events)
	is := func(other *stream) bool { return other == st }
	st.k.streams = slices.DeleteFunc(slices.Clone(st.k.streams), is)
	st.s.streams = slices.DeleteFunc(slices.Clone(st.s.streams), is)
}

// Stop ends the watch.
func (st *stream) Stop() {
	st.s.mu.Lock()
	defer st.s.mu.Unlock()
	st.end()
}

// ResultChan returns the channel of events.
func (st *stream) ResultChan() <-chan watch.Event { return st.events }

// Deliver sends one delayed event that is due, and reports whether there was one.
func (s *Store) Deliver() (sent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.eachStream(func(st *stream) {
		if !sent && len(st.held) > 0 && !time.Now().Before(st.delayedUntil) {
			sent = true
			held := st.held
			st.held = nil
			st.send(held[0])
			st.held = held[1:]
		}
	})
	return sent
}

// eachStream calls do for each watch, in a deterministic order. The caller holds the lock.
func (s *Store) eachStream(do func(*stream)) {
	for _, st := range slices.Clone(s.streams) {
		do(st)
	}
}

// DelayWatches delays the events of all watches of one process until the given time.
func (s *Store) DelayWatches(process string, until time.Time) {
	s.DelayMatching(until, func(of, _ string) bool { return of == process })
}

// DelayNamespace delays the events of all watches of one namespace until the given time.
func (s *Store) DelayNamespace(ns string, until time.Time) {
	s.DelayMatching(until, func(_, in string) bool { return in == ns })
}

// DelayMatching delays the events of the matching watches until the given time.
func (s *Store) DelayMatching(until time.Time, match func(process, namespace string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.eachStream(func(st *stream) {
		if match(st.process, st.ns) {
			st.delayedUntil = until
		}
	})
}

// BreakWatches closes the watches of a process. If expired is set, it first sends 410 Gone, so the client must
// relist.
func (s *Store) BreakWatches(process string, expired bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.eachStream(func(st *stream) {
		if st.process != process {
			return
		}
		if expired {
			gone := apierrors.NewResourceExpired("the watch is too old").Status()
			select {
			case st.events <- watch.Event{Type: watch.Error, Object: &gone}:
			default:
			}
		}
		st.end()
	})
}

// Late reports whether any watch of a process is delayed or has queued events.
func (s *Store) Late(process string) (is bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.eachStream(func(st *stream) {
		is = is || st.process == process && (len(st.held) > 0 || time.Now().Before(st.delayedUntil))
	})
	return is
}

// Package sightings rules out lost hosts as the place where a stopped virtual machine may still be running.
//
// If a platform cannot say where a stopped machine last ran, any lost host makes its Off inconclusive. One dead host would
// then disable fencing for every node. A host is ruled out only if all of these are true:
//
//   - The machine was seen running while every host was in contact, so it is not a replacement for one on a lost host.
//   - The same run was seen after the host was lost, so the machine had not migrated there.
//   - The machine has been read without a gap since, and the host has stayed lost.
//   - No reading has cast doubt on the machine's place. The caller passes each reading to Running, Stopped or Forget.
//
// This never proves anything about the machines of the lost host.
package sightings

import (
	"slices"
	"sync"
	"time"
)

// MaxGap is the longest time between two readings. In a longer gap, a host could return, take the machine and be lost again.
const MaxGap = time.Minute

// Run identifies an uninterrupted stay of a machine on one host.
type Run struct {
	Host string
	// ID distinguishes the runs on that host, if the platform numbers them.
	ID int
}

type sighting struct {
	run      Run
	ruledOut []string
	at       time.Time
}

// Log holds the latest sighting of each machine. The zero value is ready for concurrent use.
type Log[Machine comparable] struct {
	mu   sync.Mutex
	seen map[Machine]sighting
}

// Running records that the machine was running while the hosts in lost were out of contact.
func (l *Log[Machine]) Running(m Machine, run Run, lost []string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last, known := l.seen[m]
	// A gap could hide a migration to a host that was then lost, and a restart on the first host. After a reboot of that
	// host, even the ID can be the same.
	if same := known && last.run == run && now.Sub(last.at) <= MaxGap; len(lost) > 0 && !same {
		delete(l.seen, m)
		return
	}
	if l.seen == nil {
		l.seen = map[Machine]sighting{}
	}
	l.seen[m] = sighting{run, lost, now}
}

// Stopped records that the machine was stopped while the hosts in lost were out of contact.
func (l *Log[Machine]) Stopped(m Machine, lost []string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.seen[m]
	still := slices.DeleteFunc(slices.Clone(last.ruledOut), func(host string) bool { return !slices.Contains(lost, host) })
	if len(still) == 0 || now.Sub(last.at) > MaxGap {
		delete(l.seen, m)
		return
	}
	l.seen[m] = sighting{last.run, still, now}
}

// Forget records a reading that does not show where the machine is, or shows that it may be somewhere else.
func (l *Log[Machine]) Forget(m Machine) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.seen, m)
}

// RuledOut returns the lost hosts that cannot be running the machine, and the machine's last run.
func (l *Log[Machine]) RuledOut(m Machine, now time.Time) ([]string, Run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last := l.seen[m]; now.Sub(last.at) <= MaxGap {
		return last.ruledOut, last.run
	}
	return nil, Run{}
}

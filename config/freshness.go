package config

import (
	"slices"
	"sync"
	"time"
)

// MountDelay is how long the kubelet can take to update a mounted Secret or ConfigMap. A file shows only the changes before that.
const MountDelay = 2 * time.Minute

// Delay returns how long a change of the credentials can take to reach their source.
func (s CredentialSource) Delay() time.Duration {
	if s.File != "" || s.Directory != "" {
		return MountDelay
	}
	return 0
}

// Freshness says how current the configuration from a Watcher is. The Watcher only polls the CAs in Secrets and files, and the
// digest of the configuration's text does not show that one has changed.
type Freshness struct {
	mu   sync.Mutex
	asOf time.Time
	// live is set while no reload is running, and the text is all that the configuration depends on. asOf does not apply then.
	live bool
}

// AsOf returns a time such that the Watcher has reported every earlier change of a CA, and has finished every earlier reload. It
// is zero before the first read of the file. It stands still while a CA cannot be read, or the file is rejected.
func (f *Freshness) AsOf() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.live {
		return time.Now()
	}
	return f.asOf
}

// freeze records that a reload begins. f may be nil.
func (f *Freshness) freeze(began time.Time) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.live {
		f.live = false
		f.asOf = began
	}
}

// advance records that a reload has succeeded, and has found these CAs. f may be nil.
func (f *Freshness) advance(began time.Time, cas []loadedCA) {
	if f == nil || slices.ContainsFunc(cas, func(ca loadedCA) bool { return ca.kept }) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.live = len(cas) == 0
	f.asOf = began
	if slices.ContainsFunc(cas, func(ca loadedCA) bool { return ca.file != "" }) {
		f.asOf = began.Add(-MountDelay)
	}
}

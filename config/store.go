package config

import "sync/atomic"

// Store holds the current configuration. Load it once per unit of work, so that no decision mixes
// two configurations.
type Store struct {
	current atomic.Pointer[Configuration]
}

// NewStore returns a Store that holds c.
func NewStore(c *Configuration) *Store {
	s := &Store{}
	s.Set(c)
	return s
}

// Load returns the current configuration.
func (s *Store) Load() *Configuration { return s.current.Load() }

// Set replaces the current configuration.
func (s *Store) Set(c *Configuration) { s.current.Store(c) }

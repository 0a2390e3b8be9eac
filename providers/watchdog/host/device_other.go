//go:build !linux

package host

import (
	"errors"
	"time"
)

// The agent is built only for Linux. This file lets the tests that simulate a host compile on other systems.

// Open returns an error, because the watchdog device requires Linux.
func (*Linux) Open() (Watchdog, error) { return nil, errors.New("the watchdog device requires Linux") }

var processStart = time.Now()

// Uptime returns the time since the process started. No watchdog depends on it, because Open fails.
func (*Linux) Uptime() time.Duration { return time.Since(processStart) }

package host

// Watchdog is a running timer that resets the machine unless it is fed.
type Watchdog interface {
	// Identity returns the name that the device reports.
	Identity() string
	Feed() error
	// Disarm stops the timer and closes the device.
	Disarm() error
	// Close closes the device and leaves the timer running, which feeds it once more.
	Close() error
}

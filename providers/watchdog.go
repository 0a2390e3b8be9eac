package providers

// Watchdog is a driver that proves that a boot has ended instead of reading power. Its readings set
// fencing.Reading.Watchdog, and a machine's address is its node's name.
type Watchdog interface {
	// ProvesEnded is a marker method.
	ProvesEnded()
}

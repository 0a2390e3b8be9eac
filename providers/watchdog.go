package providers

// Watchdog is a driver that knows nothing of a machine's power, and proves that a boot has ended: its readings fill
// fencing.Reading.Watchdog. A machine's address is the name of its node.
type Watchdog interface {
	// ProvesEnded marks it.
	ProvesEnded()
}

package impact

import "time"

// NotReadyAfter is how long after its last heartbeat a node is marked NotReady.
const NotReadyAfter = 50 * time.Second

// DefaultToleration is how long a pod stays on a NotReady node unless it sets its own toleration.
const DefaultToleration = 5 * time.Minute

// PodDeletion returns how long the pods of a tainted node take to go. The pod garbage collector
// runs every 20 s. With fast failover, nodefence deletes the pods itself.
func PodDeletion(fast bool) time.Duration {
	if fast {
		return 5 * time.Second
	}
	return 20 * time.Second
}

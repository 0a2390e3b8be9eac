package tinkerbell

import (
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// maxUnobserved is the longest gap between Off readings. In a longer one, the machine could have
// started and begun to shut down.
const maxUnobserved = 2 * time.Minute

// forcedOffs records the machines whose forced power-off has completed, so that they cannot still be shutting down. It
// forgets a machine that may have started again. Its time is that of the power-off, or of the last Off reading since.
type forcedOffs struct{ lastSeen }

// stayedOff reports whether the machine has stayed off since a forced power-off. Call it for every Off reading, and for
// no other.
func (f *forcedOffs) stayedOff(bmc kubeapi.Name, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	seen, ok := f.at[bmc]
	if !ok || now.Sub(seen) > maxUnobserved {
		delete(f.at, bmc)
		return false
	}
	f.at[bmc] = now
	return true
}

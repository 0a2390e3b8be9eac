package tinkerbell

import (
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// lastSeen records one time for each BMC. The zero value is ready to use.
type lastSeen struct {
	mu sync.Mutex
	at map[kubeapi.Name]time.Time
}

func (l *lastSeen) note(bmc kubeapi.Name, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.at == nil {
		l.at = map[kubeapi.Name]time.Time{}
	}
	l.at[bmc] = now
}

func (l *lastSeen) forget(bmc kubeapi.Name) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.at, bmc)
}

package tinkerbell

import (
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// maxUnobserved is the longest gap between Off readings. In a longer one, the machine could have
// started and begun to shut down.
const maxUnobserved = 2 * time.Minute

// forced records the Job of each machine's last forced power-off, until the machine may have
// started again.
type forced struct {
	mu   sync.Mutex
	jobs map[kubeapi.Name]powerOff
}

type powerOff struct {
	job  string
	seen time.Time // the last Off reading
}

func (f *forced) note(bmc kubeapi.Name, job string, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.jobs == nil {
		f.jobs = map[kubeapi.Name]powerOff{}
	}
	f.jobs[bmc] = powerOff{job, now}
}

func (f *forced) forget(bmc kubeapi.Name) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.jobs, bmc)
}

// last returns the Job if the machine has stayed off since. Call it for every Off reading, and for
// no other.
func (f *forced) last(bmc kubeapi.Name, now time.Time) (job string, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	p, ok := f.jobs[bmc]
	if !ok || now.Sub(p.seen) > maxUnobserved {
		delete(f.jobs, bmc)
		return "", false
	}
	f.jobs[bmc] = powerOff{p.job, now}
	return p.job, true
}

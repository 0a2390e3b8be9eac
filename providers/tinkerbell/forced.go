package tinkerbell

import (
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// unseenFor is for how long a machine that was forced off may go unseen: in more time it could
// have been started, and be shutting down by now.
const maxUnobserved = 2 * time.Minute

// forced remembers the Job of the last hard power-off of each machine, as long as nothing is
// known to have followed it.
type forced struct {
	mu   sync.Mutex
	jobs map[kubeapi.Name]powerOff
}

type powerOff struct {
	job  string
	seen time.Time // when the machine last read off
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

// last gives the Job, if the machine has been off since. It is called whenever the machine reads
// off, and never else.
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

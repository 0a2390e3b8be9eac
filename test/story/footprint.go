package story

import (
	"bytes"
	"fmt"
	"os"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
)

// Footprint is the controller's memory and CPU usage.
type Footprint struct {
	// Resident and Peak are in bytes. Anonymous is the part of Resident that is
	// not the program file, which is shared and can be dropped at any time.
	Resident, Anonymous, Peak int64
	// CPU is the CPU time used so far.
	CPU time.Duration
}

// Footprint returns the running controller's resource usage (proc(5)).
func (w *World) Footprint() (Footprint, error) { return footprint(w.nodefence) }

func footprint(p *controlplane.Process) (Footprint, error) {
	var f Footprint
	if p.Exited() {
		return f, p.Failure()
	}
	dir := fmt.Sprintf("/proc/%d/", p.Pid())
	status, err := os.ReadFile(dir + "status")
	if err != nil {
		return f, err
	}
	for _, line := range bytes.Split(status, []byte("\n")) {
		_, _ = fmt.Sscanf(string(line), "VmRSS: %d kB", &f.Resident)
		_, _ = fmt.Sscanf(string(line), "RssAnon: %d kB", &f.Anonymous)
		_, _ = fmt.Sscanf(string(line), "VmHWM: %d kB", &f.Peak)
	}
	f.Resident <<= 10
	f.Anonymous <<= 10
	f.Peak <<= 10
	if f.Resident == 0 {
		return f, fmt.Errorf("%sstatus has no VmRSS", dir)
	}
	f.CPU, err = p.ProcessorTime()
	return f, err
}

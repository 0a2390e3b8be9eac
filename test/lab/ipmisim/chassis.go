package ipmisim

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// chassis serves the requests of the simulator's chassis script.
type chassis struct {
	machine  *lab.Machine
	cycleOff time.Duration
	request  *os.File
	response *os.File
	closed   chan struct{}
	done     chan struct{}

	mu    sync.Mutex
	delay time.Duration
	fails bool
}

func openChassis(dir string, m *lab.Machine, cycleOff time.Duration) (*chassis, error) {
	d := &chassis{machine: m, cycleOff: cycleOff, closed: make(chan struct{}), done: make(chan struct{})}
	var err error
	d.request, err = openFIFO(filepath.Join(dir, requestFIFO))
	if err != nil {
		return nil, err
	}
	d.response, err = openFIFO(filepath.Join(dir, responseFIFO))
	if err != nil {
		_ = d.request.Close()
		return nil, err
	}
	go d.serve()
	return d, nil
}

// openFIFO creates a FIFO and opens it for reading and writing, so that opening does not block and
// reading does not end when a script exits.
func openFIFO(path string) (*os.File, error) {
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		return nil, fmt.Errorf("ipmisim: %s: %w", path, err)
	}
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("ipmisim: %w", err)
	}
	return f, nil
}

func (d *chassis) close() {
	close(d.closed)
	_ = d.request.Close()
	_ = d.response.Close()
	<-d.done
}

func (d *chassis) setDelay(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = delay
}

func (d *chassis) setFails(fails bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fails = fails
}

func (d *chassis) faults() (time.Duration, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.delay, d.fails
}

// serve handles the script's requests sequentially.
func (d *chassis) serve() {
	defer close(d.done)
	lines := bufio.NewScanner(d.request)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		if len(words) < 2 {
			continue
		}
		delay, fails := d.faults()
		if delay > 0 {
			select {
			case <-time.After(delay):
			case <-d.closed:
				return
			}
		}
		text := ""
		err := errors.New("ipmisim: injected script failure")
		if !fails {
			text, err = d.do(words[1:])
		}
		status := 0
		if err != nil {
			status = 1
		}
		if _, err := fmt.Fprintf(d.response, "%s %d %s\n", words[0], status, text); err != nil {
			return
		}
	}
}

// do executes "get PARM…", "set PARM VALUE…" or "check PARM…".
func (d *chassis) do(words []string) (string, error) {
	var out strings.Builder
	switch args := words[1:]; words[0] {
	case "get":
		for _, parm := range args {
			switch parm {
			case "power":
				n := 1
				if d.machine.Power() == lab.Off {
					n = 0
				}
				fmt.Fprintf(&out, `power:%d\n`, n)
			default:
				fmt.Fprintf(&out, `%s:0\n`, parm)
			}
		}
	case "set":
		for len(args) >= 2 {
			if err := d.set(args[0], args[1]); err != nil {
				return "", err
			}
			args = args[2:]
		}
	case "check":
	default:
		return "", fmt.Errorf("ipmisim: unknown script command %q", words)
	}
	return out.String(), nil
}

func (d *chassis) set(parm, value string) error {
	const by = "ipmi_sim"
	switch {
	case parm == "power" && value == "0":
		return d.machine.ForceOff(by)
	case parm == "power":
		// The simulator's power cycle is two commands, 1 s apart. Extend that gap.
		if st := d.machine.State(); st.Power == lab.Off && st.LastOffBy == by {
			if rest := d.cycleOff - time.Since(st.OffSince); rest > 0 {
				select {
				case <-time.After(rest):
				case <-d.closed:
				}
			}
		}
		return d.machine.PowerOn(by)
	case parm == "reset":
		_ = d.machine.Reset(by) // succeeds for a machine that is off, as on many BMCs
	case parm == "shutdown":
		return d.machine.GracefulShutdown(by)
	}
	return nil // ignore identify, boot device and the like
}

package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"

	"golang.org/x/sys/unix"
)

// An agent that does not get its turn has its machine reset. That is safe, and nobody wants it.

// lockMemory keeps the process small, and all of it from being paged out.
func lockMemory() error {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(50)
	// Huge pages would round each part of the heap up to 2 MB.
	_ = unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0)
	// On fault: Go maps far more than it ever touches.
	if err := unix.Mlockall(unix.MCL_CURRENT | unix.MCL_FUTURE | unix.MCL_ONFAULT); err != nil {
		return fmt.Errorf("lock the memory: %w", err)
	}
	return nil
}

// setRealtimePriority gives each thread the lowest real-time priority, which is above all ordinary work. New threads inherit it; the
// second pass is for one that was made during the first.
func setRealtimePriority() error {
	for range 2 {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name())
			if err := unix.SchedSetAttr(id, &unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1}, 0); err != nil {
				return fmt.Errorf("set real-time priority (a kernel with CONFIG_RT_GROUP_SCHED denies it to pods): %w", err)
			}
		}
	}
	return nil
}

// lines is a log that drops what nobody reads: a full pipe must not stop the feeding.
type nonBlockingWriter chan []byte

func newNonBlockingWriter(out io.Writer) io.Writer {
	l := make(nonBlockingWriter, 64)
	go func() {
		for line := range l {
			_, _ = out.Write(line) // there is nowhere else to say so
		}
	}()
	return l
}

func (l nonBlockingWriter) Write(line []byte) (int, error) {
	select {
	case l <- bytes.Clone(line):
	default:
	}
	return len(line), nil
}

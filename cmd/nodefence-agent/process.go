//go:build linux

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

// This file keeps the agent from stalling. A stalled agent gets its machine reset, which is safe
// but disruptive.

// lockMemory keeps the process small and prevents it from being paged out.
func lockMemory() error {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(50)
	// Huge pages would round each part of the heap up to 2 MB.
	_ = unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0)
	// Lock on fault, because Go maps far more memory than it uses.
	if err := unix.Mlockall(unix.MCL_CURRENT | unix.MCL_FUTURE | unix.MCL_ONFAULT); err != nil {
		return fmt.Errorf("lock the memory: %w", err)
	}
	return nil
}

// setRealtimePriority sets each thread to the lowest real-time priority, which is above all normal
// processes. New threads inherit it. The second pass covers threads created during the first.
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

// nonBlockingWriter drops log lines when its buffer is full, because a blocked pipe must not stop
// the watchdog feed.
type nonBlockingWriter chan []byte

func newNonBlockingWriter(out io.Writer) io.Writer {
	l := make(nonBlockingWriter, 64)
	go func() {
		for line := range l {
			_, _ = out.Write(line) // there is nowhere to report the error
		}
	}()
	return l
}

func (w nonBlockingWriter) Write(line []byte) (int, error) {
	select {
	case w <- bytes.Clone(line):
	default:
	}
	return len(line), nil
}

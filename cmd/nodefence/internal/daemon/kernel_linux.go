package daemon

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
)

// What is asked of Linux so that an idle controller costs little. Nothing else hangs on it.

// wakeAt has a socket called readable once so many bytes have come (socket(7), SO_RCVLOWAT).
func wakeAt(conn net.Conn, bytes int) error {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return errors.ErrUnsupported
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var refused error
	err = raw.Control(func(fd uintptr) {
		refused = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, bytes)
	})
	return errors.Join(err, refused)
}

// dropProgramPages lets go of the pages of the program file. The start touches most of them, as each cloud's library
// registers its types, and few are needed again. These come back from the page cache; the others are the first that
// the kernel takes when memory is short.
func dropProgramPages() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return err
	}
	for _, m := range untouched(string(maps), program) {
		_, _, errno := syscall.Syscall(syscall.SYS_MADVISE, m.from, m.to-m.from, syscall.MADV_DONTNEED)
		if errno != 0 {
			return fmt.Errorf("madvise: %w", errno)
		}
	}
	return nil
}

// mapping is a range of addresses.
type mapping struct{ from, to uintptr }

// untouched finds the mappings of a file that cannot be written, and have no page of their own, in memory or in swap
// (proc_pid_smaps(5)). What a loader has relocated or a debugger has changed would be lost.
func untouched(smaps, file string) (found []mapping) {
	var m mapping
	readOnly := false
	same := false
	for line := range strings.Lines(smaps) {
		var next mapping
		var access string
		_, err := fmt.Sscanf(line, "%x-%x %s", &next.from, &next.to, &access)
		switch words := strings.Join(strings.Fields(line), " "); {
		case err == nil:
			m = next
			readOnly = !strings.Contains(access, "w") && strings.HasSuffix(line, " "+file+"\n")
			same = false
		case words == "Anonymous: 0 kB":
			same = readOnly
		case words == "Swap: 0 kB" && same:
			found = append(found, m)
		}
	}
	return found
}

package daemon

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
)

// setLowWater sets how many bytes must arrive before a socket is readable (socket(7), SO_RCVLOWAT).
func setLowWater(conn net.Conn, bytes int) error {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return errors.ErrUnsupported
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var setErr error
	err = raw.Control(func(fd uintptr) {
		setErr = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, bytes)
	})
	return errors.Join(err, setErr)
}

// dropProgramPages unmaps the resident pages of the executable. Startup touches most of them, because each cloud SDK
// registers its types, but few are needed again. Those come back from the page cache, and the kernel can reclaim the rest.
func dropProgramPages() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return err
	}
	for _, m := range cleanMappings(string(maps), program) {
		_, _, errno := syscall.Syscall(syscall.SYS_MADVISE, m.from, m.to-m.from, syscall.MADV_DONTNEED)
		if errno != 0 {
			return fmt.Errorf("madvise: %w", errno)
		}
	}
	return nil
}

// mapping is a range of addresses.
type mapping struct{ from, to uintptr }

// cleanMappings returns the read-only mappings of a file that have no private pages, in memory or in swap
// (proc_pid_smaps(5)). Dropping a private page would lose a loader's relocations or a debugger's changes.
func cleanMappings(smaps, file string) (found []mapping) {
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

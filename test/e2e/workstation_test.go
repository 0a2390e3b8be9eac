//go:build integration

package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/internal/programs"
	"github.com/nodefence/nodefence/test/peers"
)

// helmPrograms returns the paths in $NODEFENCE_TEST_HELM, a list like $PATH, or else that of one Helm.
func helmPrograms(t *testing.T) []string {
	t.Helper()
	if list := os.Getenv("NODEFENCE_TEST_HELM"); list != "" {
		return filepath.SplitList(list)
	}
	helm, err := programs.Helm(t.Context(), writer{t})
	must(t, err)
	return []string{helm}
}

// newWorkstation returns an operator's directory, with kubectl, Helm and a link to config. The caller adds bin/nodefence.
func newWorkstation(t *testing.T, c *controlplane.Cluster) shell {
	t.Helper()
	root, err := controlplane.Root()
	must(t, err)
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	must(t, os.Symlink(helmPrograms(t)[0], filepath.Join(dir, "bin", "helm")))
	must(t, os.Symlink(filepath.Join(root, "config"), filepath.Join(dir, "config")))
	return shell{dir: dir, env: append(os.Environ(), "KUBECONFIG="+c.Kubeconfig(), "PATH="+dir+"/bin:"+c.Binaries().Dir+":"+os.Getenv("PATH"),
		"HELM_CACHE_HOME="+dir, "HELM_CONFIG_HOME="+dir, "HELM_DATA_HOME="+dir)}
}

// isolatedNetwork returns the path of a new network namespace, from which only the given TCP addresses on the test's
// loopback interface can be reached. An entry INSIDE=OUTSIDE makes an address appear as another, which the caller must add to lo.
func isolatedNetwork(t *testing.T, reachable ...string) string {
	t.Helper()
	var path string
	ready := make(chan error)
	go func() {
		runtime.LockOSThread() // Never unlocked, so that no other goroutine runs in the namespace.
		path = fmt.Sprintf("/proc/%d/task/%d/ns/net", os.Getpid(), unix.Gettid())
		ready <- enterNetwork(t, reachable)
		select {} // If the thread ended, Pdeathsig would kill the processes that it started for other tests.
	}()
	err := <-ready
	if errors.Is(err, unix.EPERM) {
		peers.Unavailable(t, "needs root, to create a network namespace")
	}
	must(t, err)
	return path
}

// enterNetwork moves the calling thread to a new network namespace, and forwards the addresses out of it.
func enterNetwork(t *testing.T, reachable []string) error {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	loopback, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	loopback.SetUint16(unix.IFF_UP)
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, loopback); err != nil {
		return err
	}
	for _, address := range reachable {
		address, target, _ := strings.Cut(address, "=")
		l, err := (&net.ListenConfig{Control: bindFreely}).Listen(t.Context(), "tcp", address)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = l.Close() })
		go func() {
			for inside, err := l.Accept(); err == nil; inside, err = l.Accept() {
				go forward(inside, cmp.Or(target, address))
			}
		}()
	}
	return nil
}

// bindFreely lets a socket listen on an address that no interface has yet.
func bindFreely(_, _ string, c syscall.RawConn) error {
	var refused error
	err := c.Control(func(fd uintptr) { refused = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1) })
	return errors.Join(err, refused)
}

func forward(inside net.Conn, address string) {
	defer inside.Close()
	outside, err := net.Dial("tcp", address)
	if err != nil {
		return // The client reports the closed connection.
	}
	go func() {
		defer outside.Close()
		_, _ = io.Copy(outside, inside)
	}()
	_, _ = io.Copy(inside, outside)
}

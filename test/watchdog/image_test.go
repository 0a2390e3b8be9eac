//go:build integration

package watchdog

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/test/controlplane"
)

// timer is a watchdog model: its QEMU arguments, and its kernel modules in load order.
type timer struct{ qemu, modules string }

const (
	baseModules = "virtio_ring,virtio,virtio_pci_modern_dev,virtio_pci_legacy_dev,virtio_pci,failover,net_failover,virtio_net,netfs,fscache,9pnet,9pnet_virtio,9p,watchdog,"
	forITCO     = "lpc_ich,intel_pmc_bxt,iTCO_vendor_support,iTCO_wdt"
)

var (
	exact   = timer{"-machine pc -device i6300esb", "i6300esb"}
	legacy  = timer{"-machine pc -device ib700", "ib700wdt"}
	slow    = timer{"-machine q35 -global ICH9-LPC.noreboot=off", forITCO}
	ignored = timer{"-machine q35 -global ICH9-LPC.noreboot=on", forITCO}
)

// image is what the machines boot.
type image struct{ kernel, initramfs, guest string }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, dir string, command ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// linux returns the directory with Debian's kernel. The package is only unpacked, which does not require root.
func linux(t *testing.T) string {
	cache, err := controlplane.CacheDir()
	must(t, err)
	dir := filepath.Join(cache, "linux-image-amd64")
	if _, err := os.Stat(dir); err != nil {
		t.Logf("Fetching Debian 12's linux-image-amd64; on another system, unpack it into %s", dir)
		run(t, t.TempDir(), "sh", "-ec", `apt-get download $(apt-cache depends linux-image-amd64 | grep -o 'linux-image-[0-9].*'); dpkg-deb -x *.deb "$0.new"; mv "$0.new" "$0"`, dir)
	}
	return dir
}

func buildImage(t *testing.T) image {
	dir := t.TempDir()
	run(t, ".", "go", "build", "-ldflags=-s -w", "-o", dir, "./guest", "../../cmd/nodefence-agent")
	i := image{initramfs: filepath.Join(dir, "initramfs"), guest: filepath.Join(dir, "guest")}
	var archive []byte
	add := func(name, from string) {
		data, err := os.ReadFile(from)
		must(t, err)
		// This is the cpio format newc; see Documentation/driver-api/early-userspace/buffer-format.rst in Linux.
		archive = append(archive, "070701"...)
		for _, field := range [13]int{1: 0o100755, 4: 1, 6: len(data), 11: len(name) + 1} {
			archive = fmt.Appendf(archive, "%08x", field)
		}
		for _, part := range [][]byte{[]byte(name + "\x00"), data} {
			archive = append(archive, part...)
			archive = append(archive, make([]byte, -len(archive)&3)...)
		}
	}
	add("init", i.guest)
	add("nodefence-agent", filepath.Join(dir, "nodefence-agent"))
	modules := strings.Split(baseModules+exact.modules+","+legacy.modules+","+forITCO, ",")
	must(t, filepath.WalkDir(linux(t), func(path string, _ fs.DirEntry, err error) error {
		name := filepath.Base(path)
		if module, is := strings.CutSuffix(name, ".ko"); is && slices.Contains(modules, module) {
			add(name, path)
		} else if strings.HasPrefix(name, "vmlinuz-") {
			i.kernel = path
		}
		return err
	}))
	must(t, os.WriteFile(i.initramfs, archive, 0o600))
	return i
}

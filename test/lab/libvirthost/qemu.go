package libvirthost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// QEMUURI is the connection URI of a daemon that runs QEMU. It selects an unprivileged session, so that the host
// is not affected.
const QEMUURI = "qemu:///session"

// nobody is the ID of Debian's user nobody, who runs the machines if the tests run as root.
const nobody = 65534

// qemuDriverPattern matches the path of libvirt's QEMU driver on Debian.
const qemuDriverPattern = "/usr/lib/*/libvirt/connection-driver/libvirt_driver_qemu.so"

// StartQEMU runs a daemon for QEMU machines. They are emulated, so KVM is not required.
func StartQEMU(ctx context.Context, exe string) (*Daemon, error) {
	return start(ctx, exe, QEMUURI, func(d *Daemon) error {
		found, err := filepath.Glob(qemuDriverPattern)
		if err != nil || len(found) == 0 {
			return errors.New("libvirt's driver for QEMU is missing: install libvirt-daemon-driver-qemu")
		}
		if err := os.Mkdir(d.File("drivers"), 0o755); err != nil {
			return err
		}
		if err := os.Symlink(found[0], filepath.Join(d.File("drivers"), filepath.Base(found[0]))); err != nil {
			return err
		}
		for _, name := range []string{"CONFIG_HOME", "CACHE_HOME", "DATA_HOME"} {
			d.cmd.Env = append(d.cmd.Env, "XDG_"+name+"="+d.File(strings.ToLower(name[:2])))
		}
		d.cmd.Env = append(d.cmd.Env, "HOME="+d.Dir)
		if os.Geteuid() != 0 {
			return nil
		}
		d.cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		return filepath.WalkDir(d.Dir, func(path string, _ fs.DirEntry, err error) error {
			if err == nil {
				err = os.Lchown(path, nobody, nobody)
			}
			return err
		})
	})
}

// QEMUDefinition returns the XML of a domain. It has no disk, because running the firmware is enough to have a power
// state. exe is the path of QEMU.
func QEMUDefinition(name, uuid, exe string) string {
	return fmt.Sprintf(`<domain type="qemu"><name>%s</name><uuid>%s</uuid><memory unit="MiB">32</memory>
<os><type arch="x86_64" machine="pc">hvm</type></os>
<devices><emulator>%s</emulator><controller type="usb" model="none"/><memballoon model="none"/></devices></domain>`, name, uuid, exe)
}

// DefineQEMU creates and starts a persistent QEMU domain.
func (d *Daemon) DefineQEMU(name, uuid, exe string) error {
	dom, err := d.keeper.DomainDefineXML(QEMUDefinition(name, uuid, exe))
	if err != nil {
		return err
	}
	return d.keeper.DomainCreate(dom)
}

// ShutOff is the state of a domain without a process.
const ShutOff = 5

// PID returns the ID of a domain's QEMU process.
func (d *Daemon) PID(name string) (int, error) {
	text, err := os.ReadFile(filepath.Join(d.Dir, "libvirt", "qemu", "run", name+".pid"))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// Kill kills a domain's QEMU process to simulate a crash, and waits until libvirt reports the domain as shut off.
func (d *Daemon) Kill(name string) error {
	pid, err := d.PID(name)
	if err != nil {
		return err
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		return err
	}
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if state, _, err := d.State(name); err != nil || state == ShutOff {
			return err
		}
	}
	return fmt.Errorf("libvirt does not report the killed domain %s as shut off", name)
}

package testbed

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// The actors in a machine's history. A BMC records its protocol and the account instead.
const (
	ByLab   = "lab"
	ByGuest = "guest"
)

// firmwareTime is the time from a power-on or a reset until the kernel starts.
const firmwareTime = 15 * time.Second

// Machine is a virtual machine. The embedded machine controls its power, and records its history.
type Machine struct {
	*lab.Machine
	BMC *BMC

	testbed *Testbed
	number  int
}

func (t *Testbed) startMachines(ctx context.Context) error {
	for number := 1; number <= machineCount; number++ {
		name := fmt.Sprintf("node-%d", number)
		backing, format := filepath.Join(t.cfg.Disk, "disk.raw"), "raw"
		if t.cfg.Snapshot != "" {
			backing, format = filepath.Join(t.cfg.Snapshot, name+".qcow2"), "qcow2"
		}
		if err := run(ctx, "", "", "qemu-img", "create", "-f", "qcow2", "-b", backing, "-F", format, t.state(name+".qcow2")); err != nil {
			return err
		}
		m := &Machine{testbed: t, number: number}
		m.Machine = lab.New(lab.Config{
			Name: name, UUID: lab.MustUUID(fmt.Sprintf("5b0b39c%[1]d-aca1-4644-a10c-3e161030fe1%[1]d", number)),
			OS: &virtualMachine{m: m}, BootTime: firmwareTime, Running: true,
		})
		t.Machines = append(t.Machines, m)
		if err := t.startBMC(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// Cut disconnects the machine from the network. Its disks and its BMC stay connected.
func (m *Machine) Cut(ctx context.Context) error {
	return ip(ctx, "link set "+tap(m.number)+" down")
}

// Reconnect undoes Cut.
func (m *Machine) Reconnect(ctx context.Context) error {
	return ip(ctx, "link set "+tap(m.number)+" up")
}

// CutFromAPIServer makes the machine drop its packets to the API server. The rest of its network keeps working.
func (m *Machine) CutFromAPIServer(ctx context.Context) error {
	return m.shell(ctx, "busybox ip route add blackhole "+apiServerIP)
}

// ReconnectToAPIServer undoes CutFromAPIServer.
func (m *Machine) ReconnectToAPIServer(ctx context.Context) error {
	return m.shell(ctx, "busybox ip route del blackhole "+apiServerIP)
}

// SetClock sets the wall clock of a machine that was stopped, as NTP would.
func (m *Machine) SetClock(ctx context.Context) (err error) {
	// The first command may be slow, because QEMU has to translate the guest's code.
	for i := 0; i < 2 && err == nil; i++ {
		err = m.shell(ctx, fmt.Sprintf("date -s @%.3f", float64(time.Now().UnixMilli())/1000))
	}
	return err
}

// Reboot makes systemd reboot the machine.
func (m *Machine) Reboot(ctx context.Context) error {
	return m.shell(ctx, "(sleep 1; systemctl start reboot.target --job-mode=replace-irreversibly --no-block) & true")
}

// StopKubelet stops the kubelet. The containers keep running.
func (m *Machine) StopKubelet(ctx context.Context) error {
	return m.shell(ctx, "systemctl stop kubelet")
}

// StartKubelet starts the kubelet again.
func (m *Machine) StartKubelet(ctx context.Context) error {
	return m.shell(ctx, "systemctl start kubelet")
}

// StopRuntime stops containerd. The containers keep running, and so does the kubelet.
func (m *Machine) StopRuntime(ctx context.Context) error {
	return m.shell(ctx, "systemctl stop containerd")
}

// BreakRunc makes every call of runc fail until the next boot. containerd still responds to the kubelet, but can neither
// start nor signal a container.
func (m *Machine) BreakRunc(ctx context.Context) error {
	return m.shell(ctx, `mount --bind /bin/false "$(command -v runc)"`)
}

// Sync flushes the machine's file system. containerd cannot restart a pod if a crash has truncated the
// CNI result of its sandbox, which happens if the pod started less than 30 s earlier.
func (m *Machine) Sync(ctx context.Context) error { return m.shell(ctx, "sync") }

// Panic crashes the kernel, without the reboot that the kubelet has configured. A crashed kernel spins
// forever, so Panic then stops the CPU, which would otherwise take a host core from the other machines.
func (m *Machine) Panic(ctx context.Context) error {
	path := filepath.Join(m.testbed.cfg.Dir, m.Name()+"-console.log")
	before, err := os.Stat(path)
	if err != nil {
		return err
	}
	if err := m.shell(ctx, "echo 0 >/proc/sys/kernel/panic; (sleep 0.2; echo c >/proc/sysrq-trigger) & true"); err != nil {
		return err
	}
	err = Await(ctx, func() error {
		console, err := os.ReadFile(path)
		if err == nil && !strings.Contains(string(console[before.Size():]), "end Kernel panic") {
			return errors.New("the console shows no panic")
		}
		return err
	})
	if err != nil {
		return err
	}
	return m.Hang(ByLab)
}

// dial connects to one of QEMU's ports for at most a minute.
func (m *Machine) dial(ctx context.Context, basePort int) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", fmt.Sprintf("127.0.0.1:%d", basePort+m.number))
	if err == nil {
		_ = conn.SetDeadline(time.Now().Add(time.Minute)) // it fails only on a closed connection
	}
	return conn, err
}

// shell runs a command as root in the guest.
func (m *Machine) shell(ctx context.Context, command string) error {
	conn, err := m.dial(ctx, 4100)
	if err != nil {
		return err
	}
	defer conn.Close()
	marker := rand.Text()[:8] + "="
	if _, err := fmt.Fprintf(conn, "%s; echo %s$?\n", command, marker); err != nil {
		return err
	}
	var output []string
	lines := bufio.NewScanner(conn)
	for lines.Scan() && lines.Text() != marker+"0" {
		output = append(output, lines.Text())
		if strings.HasPrefix(lines.Text(), marker) {
			break
		}
	}
	if lines.Text() != marker+"0" {
		return errors.Join(fmt.Errorf("%s: %q failed: %q", m.Name(), command, output), lines.Err())
	}
	return nil
}

// qmp sends one command of the QEMU Machine Protocol, and returns the status in its result, if any.
func (m *Machine) qmp(ctx context.Context, command, arguments string) (status string, err error) {
	conn, err := m.dial(ctx, 4000)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if _, err := fmt.Fprintf(conn, `{"execute":"qmp_capabilities"}{"execute":%q,"arguments":%s,"id":1}`, command, arguments); err != nil {
		return "", err
	}
	for messages := json.NewDecoder(conn); ; {
		var message struct {
			ID     int
			Return struct{ Status string }
			Error  struct{ Desc string }
		}
		switch err := messages.Decode(&message); {
		case err != nil:
			return "", fmt.Errorf("%s: %s: %w", m.Name(), command, err)
		case message.Error.Desc != "":
			return "", fmt.Errorf("%s: %s: %s", m.Name(), command, message.Error.Desc)
		case message.ID == 1:
			return message.Return.Status, nil
		}
	}
}

// awaitStatus waits until a QMP query returns a status.
func (m *Machine) awaitStatus(ctx context.Context, query, want string) error {
	return Await(ctx, func() error {
		status, err := m.qmp(ctx, query, "{}")
		if err == nil && status != want {
			return fmt.Errorf("%s: %s returns %q instead of %q", m.Name(), query, status, want)
		}
		return err
	})
}

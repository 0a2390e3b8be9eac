//go:build integration

package watchdog

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/controlplane"
)

// machine is a QEMU virtual machine. A reset ends its process, and the next boot starts a new one.
type machine struct {
	*room
	name, uuid, disk string
	number           int
	timer            timer
	// uplink leads to the API server's own address, which the kubelet uses. service stands for the Service "kubernetes".
	// port is the machine's port on the switch between the machines.
	uplink, service *controlplane.Network
	port            net.Conn
	card            *os.File
	cutOff          atomic.Bool

	powerOff func()
	mu       sync.Mutex
	console  io.Writer
	boot     string
	// ran records when each boot last reported that it was running. measured is the last output of the command measure.
	ran      map[string]time.Time
	measured string
	resets   int
}

func (m *machine) state() (boot string, resets int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.boot, m.resets
}

func (m *machine) command(order string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Timeline.Add("machine", "%s: %s the agent", m.name, order)
	fmt.Fprintln(m.console, order)
}

// plug connects the machine to the switch, which forwards each frame to all other machines in the same partition.
func (m *machine) plug() {
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	must(m.t, err)
	m.card = os.NewFile(uintptr(ends[0]), "card")
	ours := os.NewFile(uintptr(ends[1]), "port")
	defer ours.Close()
	port, err := net.FileConn(ours)
	must(m.t, err)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.port = port
	go func() {
		defer port.Close()
		frame := make([]byte, 4+1<<16) // a 4-byte length, then the frame
		for {
			_, err := io.ReadFull(port, frame[:4])
			end := 4 + int(frame[2])<<8 + int(frame[3])
			if err == nil {
				_, err = io.ReadFull(port, frame[4:end])
			}
			if err != nil {
				return
			}
			for _, to := range m.machines {
				if to != m && to.cutOff.Load() == m.cutOff.Load() {
					to.receive(frame[:end])
				}
			}
		}
	}()
}

func (m *machine) receive(frame []byte) {
	m.mu.Lock()
	port, up := m.port, m.boot != ""
	m.mu.Unlock()
	if up {
		_, _ = port.Write(frame) // the machine may have just stopped
	}
}

func (m *machine) cut(off bool) {
	m.cutOff.Store(off)
	m.cutFromAPIServer(off)
}

func (m *machine) cutFromAPIServer(off bool) {
	m.uplink.Cut(off)
	m.service.Cut(off)
}

// forward returns QEMU's option that connects an address inside the machine to a network.
func (m *machine) forward(address string, to *controlplane.Network) string {
	return ",guestfwd=tcp:" + address + "-cmd:" + m.image.guest + " " + strings.TrimPrefix(to.URL(), "https://")
}

func (m *machine) powerOn() {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	m.powerOff = func() { cancel(); running.Wait() }
	running.Go(func() {
		for m.runBoot(ctx) {
			m.Timeline.Add("machine", "%s is reset", m.name)
			m.mu.Lock()
			m.resets++
			m.mu.Unlock()
		}
	})
}

// runBoot runs one boot, and reports whether a reset ended it.
func (m *machine) runBoot(ctx context.Context) bool {
	m.plug()
	defer m.card.Close()
	qemu := exec.CommandContext(ctx, m.qemu, append(strings.Fields(m.timer.qemu+" -accel tcg -m 256 -nodefaults -display none -no-reboot -serial stdio"),
		"-uuid", m.uuid, "-kernel", m.image.kernel, "-initrd", m.image.initramfs,
		// On a busy host, Linux miscalibrates the TSC and the local APIC timer.
		"-append", fmt.Sprintf("console=ttyS0 quiet no_timer_check tsc=unstable nolapic_timer cryptomgr.notests NODE=%s ADDRESS=198.51.100.%d MODULES=%s", m.name, m.number, baseModules+m.timer.modules),
		"-virtfs", "local,mount_tag=disk,security_model=none,path="+m.disk,
		"-netdev", "user,id=up,restrict=on,net=192.0.2.0/24"+m.forward("192.0.2.100:443", m.service)+m.forward("192.0.2.101:6443", m.uplink),
		"-device", "virtio-net-pci,romfile=,netdev=up",
		"-netdev", "socket,id=peers,fd=3", "-device", fmt.Sprintf("virtio-net-pci,romfile=,netdev=peers,mac=02:00:00:00:00:%02x", m.number))...)
	qemu.ExtraFiles = []*os.File{m.card}
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	qemu.Stderr = os.Stderr
	console, err := qemu.StdinPipe()
	must(m.t, err)
	out, err := qemu.StdoutPipe()
	must(m.t, err)
	must(m.t, qemu.Start())
	m.follow(ctx, out, console)
	err = qemu.Wait()
	if err != nil && ctx.Err() == nil {
		m.t.Errorf("QEMU of %s: %v", m.name, err)
	}
	return err == nil
}

// follow reads the console and runs a kubelet until the boot ends.
func (m *machine) follow(ctx context.Context, out io.Reader, console io.Writer) {
	var kubelet *controlplane.NodeAgent
	for lines := bufio.NewScanner(out); lines.Scan(); {
		word, rest, _ := strings.Cut(strings.TrimSpace(lines.Text()), " ")
		runs := word == "runs" && len(rest) == len(m.uuid)
		m.mu.Lock()
		switch {
		case runs:
			m.boot, m.ran[rest], m.console = rest, time.Now(), console
		case word == "measured":
			m.measured = rest
		case rest != "":
			m.Timeline.Add("console", "%s: %s %s", m.name, word, rest)
		}
		m.mu.Unlock()
		if runs && kubelet == nil {
			var err error
			kubelet, err = m.Cluster.StartNode(ctx, controlplane.NodeOptions{Name: m.name, SystemUUID: m.uuid, BootID: rest, Network: m.uplink, Labels: corev1.LabelTopologyZone + "=" + m.name[:1]})
			must(m.t, err)
		}
	}
	if kubelet != nil {
		kubelet.Kill()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.boot = ""
}

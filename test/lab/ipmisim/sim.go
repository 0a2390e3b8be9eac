package ipmisim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/internal/child"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

// CipherSuite is the only suite that the simulator accepts.
const CipherSuite = 3

// Config describes a simulator; the zero value is usable.
type Config struct {
	Users    []ipmibmc.User // ipmibmc.DefaultUsers when nil
	CycleOff time.Duration  // added to the 1 s for which a power cycle reads off
	Dir      string         // defaults to a temporary directory that Close removes
}

// Sim is a running simulator. Start it with [Start].
type Sim struct {
	port    int
	cmd     *exec.Cmd
	output  *bytes.Buffer // read only after exited is closed
	exited  chan struct{}
	chassis *chassis
	tempDir string
	once    sync.Once
}

// Available returns the path of ipmi_sim. Tests call peers.Require, which also
// installs it.
func Available() (string, error) {
	path, err := exec.LookPath("ipmi_sim")
	if err != nil {
		return "", fmt.Errorf("ipmisim: %w (Debian package openipmi)", err)
	}
	return path, nil
}

// Start runs a simulator for a machine and waits until it responds. ctx limits only the start.
func Start(ctx context.Context, m *lab.Machine, cfg Config) (*Sim, error) {
	exe, err := Available()
	if err != nil {
		return nil, err
	}
	if cfg.Users == nil {
		cfg.Users = ipmibmc.DefaultUsers()
	}
	s := &Sim{}
	if cfg.Dir == "" {
		s.tempDir, err = os.MkdirTemp("", "ipmisim-")
		if err != nil {
			return nil, fmt.Errorf("ipmisim: %w", err)
		}
		cfg.Dir = s.tempDir
	}
	s.chassis, err = openChassis(cfg.Dir, m, cfg.CycleOff)
	if err != nil {
		s.removeFiles()
		return nil, err
	}
	// Another process may take the free port before the simulator binds it.
	for range 3 {
		err = s.run(ctx, exe, m, cfg)
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	if err != nil {
		s.chassis.close()
		s.removeFiles()
		return nil, err
	}
	return s, nil
}

// run starts the process on a free port and waits for its first response.
func (s *Sim) run(ctx context.Context, exe string, m *lab.Machine, cfg Config) error {
	port, err := freePort()
	if err != nil {
		return err
	}
	s.port = port
	if err := writeConfig(cfg, port, m.UUID()); err != nil {
		return err
	}
	s.output = new(bytes.Buffer)
	//nolint:noctx // Close ends it; the context bounds the start only
	s.cmd = exec.Command(exe, "-c", filepath.Join(cfg.Dir, lanConf), "-f", filepath.Join(cfg.Dir, emuConf),
		"-s", filepath.Join(cfg.Dir, stateDir), "-n")
	s.cmd.Dir = cfg.Dir
	s.cmd.Stdout = s.output
	s.cmd.Stderr = s.output
	s.cmd.WaitDelay = time.Second // do not wait for a script that outlives it
	// Use a process group so that the script can be killed too, and die with the test process.
	s.cmd.SysProcAttr = child.Attributes()
	s.cmd.SysProcAttr.Setpgid = true
	s.exited = make(chan struct{})
	if err := child.Start(s.cmd, s.exited); err != nil {
		return fmt.Errorf("ipmisim: %w", err)
	}
	if err := s.waitReady(ctx); err != nil {
		s.Kill()
		return fmt.Errorf("ipmisim: %w: %s", err, bytes.TrimSpace(s.output.Bytes()))
	}
	return nil
}

// waitReady polls the port until it responds.
func (s *Sim) waitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	// Get Channel Authentication Capabilities, which needs no session.
	request := []byte{6, 0, 0xff, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 9, 0x20, 0x18, 0xc8, 0x81, 0, 0x38, 0x8e, 4, 0xb5}
	conn, err := (&net.Dialer{}).DialContext(ctx, "udp4", s.Addr())
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	for {
		// Errors are expected while the port is closed.
		_, _ = conn.Write(request)
		_ = conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
		if n, err := conn.Read(make([]byte, 64)); err == nil && n > 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("no response: %w", ctx.Err())
		case <-s.exited:
			return errors.New("the simulator exited")
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// Addr returns the simulator's host:port.
func (s *Sim) Addr() string { return net.JoinHostPort(s.Host(), strconv.Itoa(s.port)) }

// Host returns its address without the port.
func (s *Sim) Host() string { return "127.0.0.1" }

// Port returns its UDP port.
func (s *Sim) Port() int { return s.port }

// SetScriptDelay delays every chassis command. The simulator is sequential, so other requests queue
// behind it.
func (s *Sim) SetScriptDelay(d time.Duration) { s.chassis.setDelay(d) }

// SetScriptFails makes every chassis command fail with "Unspecified error", like a BMC whose power
// sequencer does not respond.
func (s *Sim) SetScriptFails(fails bool) { s.chassis.setFails(fails) }

// Stop freezes the process. The port stays open, but does not respond.
func (s *Sim) Stop() error { return s.signal(syscall.SIGSTOP) }

// Continue resumes the process.
func (s *Sim) Continue() error { return s.signal(syscall.SIGCONT) }

// Kill ends the process, which closes the port. The machine is not affected.
func (s *Sim) Kill() {
	// A frozen process does not handle SIGTERM, so resume it first and fall back to SIGKILL.
	_ = s.signal(syscall.SIGCONT)
	_ = s.signal(syscall.SIGTERM)
	select {
	case <-s.exited:
	case <-time.After(500 * time.Millisecond):
		_ = s.signal(syscall.SIGKILL)
		<-s.exited
	}
	// The script may still be waiting for a response.
	_ = syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL)
}

func (s *Sim) signal(sig syscall.Signal) error {
	select {
	case <-s.exited:
		return os.ErrProcessDone
	default:
		return syscall.Kill(-s.cmd.Process.Pid, sig)
	}
}

// Close stops the simulator and removes its files. It is idempotent.
func (s *Sim) Close() {
	s.once.Do(func() {
		s.Kill()
		s.chassis.close()
		s.removeFiles()
	})
}

func (s *Sim) removeFiles() {
	if s.tempDir != "" {
		_ = os.RemoveAll(s.tempDir)
	}
}

func freePort() (int, error) {
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return 0, fmt.Errorf("ipmisim: %w", err)
	}
	defer func() { _ = c.Close() }()
	return c.LocalAddr().(*net.UDPAddr).Port, nil
}

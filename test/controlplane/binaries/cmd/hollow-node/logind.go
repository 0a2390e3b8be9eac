package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/godbus/dbus/v5"
	"github.com/godbus/dbus/v5/prop"
)

// The names under which the kubelet calls systemd-logind (org.freedesktop.login1(5)).
const (
	loginName    = "org.freedesktop.login1"
	loginPath    = "/org/freedesktop/login1"
	loginManager = loginName + ".Manager"
)

// logind simulates systemd-logind during a graceful shutdown, on a private message bus. SIGTERM starts the shutdown,
// which waits for the inhibitor locks and then ends the process.
type logind struct {
	bus *dbus.Conn
	// The pipe's read end returns EOF once all locks are released.
	reads, writes *os.File
}

// Inhibit returns a lock, which is the write end of a pipe. Its holder releases it by closing it.
func (l *logind) Inhibit(_, _, _, _ string) (dbus.UnixFD, *dbus.Error) {
	return dbus.UnixFD(l.writes.Fd()), nil
}

// startLogind starts the bus for this process's kubelet. A lock can postpone a shutdown by up to delay.
func startLogind(ctx context.Context, root string, delay time.Duration) error {
	socket := filepath.Join(root, "bus")
	_ = os.Remove(socket) // The previous boot may have left it.
	address := "unix:path=" + socket
	daemon := exec.CommandContext(ctx, "dbus-daemon", "--session", "--nofork", "--nopidfile", "--address="+address)
	daemon.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := daemon.Start(); err != nil {
		return err
	}
	if err := os.Setenv("DBUS_SYSTEM_BUS_ADDRESS", address); err != nil {
		return err
	}
	l := &logind{}
	var err error
	for end := time.Now().Add(10 * time.Second); l.bus == nil; time.Sleep(20 * time.Millisecond) {
		l.bus, err = dbus.ConnectSystemBus()
		if err != nil && time.Now().After(end) {
			return fmt.Errorf("message bus: %w", err)
		}
	}
	l.reads, l.writes, err = os.Pipe()
	if err != nil {
		return err
	}
	_, err = prop.Export(l.bus, loginPath, prop.Map{loginManager: {"InhibitDelayMaxUSec": {Value: uint64(delay / time.Microsecond)}}})
	if err = errors.Join(err, l.bus.Export(l, loginPath, loginManager)); err != nil {
		return err
	}
	if _, err := l.bus.RequestName(loginName, dbus.NameFlagDoNotQueue); err != nil {
		return err
	}
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGTERM)
	go func() {
		<-asked
		l.shutDown(delay)
	}()
	return nil
}

// shutDown announces the shutdown, and exits when no lock delays it any longer.
func (l *logind) shutDown(delay time.Duration) {
	_ = l.writes.Close()
	_ = l.reads.SetReadDeadline(time.Now().Add(delay))
	if err := l.bus.Emit(loginPath, loginManager+".PrepareForShutdown", true); err != nil {
		fmt.Fprintln(os.Stderr, "hollow-node:", err)
	}
	_, _ = l.reads.Read(make([]byte, 1)) // This returns when the last lock is released, or after the delay.
	os.Exit(0)
}

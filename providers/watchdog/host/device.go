package host

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// Watchdog is a timer that runs, and resets the machine unless it is fed.
type Watchdog interface {
	// Identity is what it calls itself.
	Identity() string
	Feed() error
	// Disarm stops it and lets go of it.
	Disarm() error
	// Close lets go of it while it runs, which feeds it once more.
	Close() error
}

// device is one by Linux's Documentation/watchdog/watchdog-api.rst.
type device struct {
	fd       int
	identity string
}

// Open starts the watchdog and sets its timeout. After an error it is stopped, or another program's.
func (l *Linux) Open() (Watchdog, error) {
	fd, err := unix.Open(l.Device, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.EBUSY) {
		return nil, fmt.Errorf("%s is in use by another program, such as systemd, Talos (WatchdogTimerConfig), sbd or watchdogd; stop that program from using it, or choose another --device", l.Device)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", l.Device, err)
	}
	info, err := unix.IoctlGetWatchdogInfo(fd)
	if err != nil {
		_ = unix.Close(fd) // nothing is written to what may be a disk
		return nil, fmt.Errorf("%s is not a watchdog: %w", l.Device, err)
	}
	d := &device{fd: fd, identity: unix.ByteSliceToString(info.Identity[:])}
	// HPE's has the kernel panic nine seconds ahead. Most have no such thing, and say so.
	_ = unix.IoctlSetPointerInt(fd, unix.WDIOC_SETPRETIMEOUT, 0)
	// A driver may round it, and a chip ignore it: what counts is measured.
	if err := unix.IoctlSetPointerInt(fd, unix.WDIOC_SETTIMEOUT, int(l.Timeout/time.Second)); err != nil {
		return nil, errors.Join(fmt.Errorf("%s (%s) rejected a timeout of %s; choose another --timeout: %w", l.Device, d.identity, l.Timeout, err), d.Disarm())
	}
	// Some start only with the first feed.
	if err := d.Feed(); err != nil {
		return nil, errors.Join(err, d.Disarm())
	}
	return d, nil
}

func (d *device) Identity() string { return d.identity }

func (d *device) Feed() error { return d.write("feed", 0) }

func (d *device) Disarm() error { return errors.Join(d.write("stop", 'V'), d.Close()) }

func (d *device) Close() error { return unix.Close(d.fd) }

func (d *device) write(what string, b byte) error {
	if _, err := unix.Write(d.fd, []byte{b}); err != nil {
		return fmt.Errorf("%s the watchdog %s: %w", what, d.identity, err)
	}
	return nil
}

// Uptime is the time since the boot, sleep included.
func (*Linux) Uptime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("CLOCK_BOOTTIME, which Linux has had since 2.6.39: " + err.Error()) // a clock that stood still would feed for ever
	}
	return time.Duration(t.Nano())
}

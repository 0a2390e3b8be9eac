package host

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// device implements Watchdog by Linux's Documentation/watchdog/watchdog-api.rst.
type device struct {
	fd       int
	identity string
}

// Open starts the watchdog and sets its timeout. After an error, the watchdog is stopped or belongs
// to another program.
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
		_ = unix.Close(fd) // write nothing, because it may be a disk
		return nil, fmt.Errorf("%s is not a watchdog: %w", l.Device, err)
	}
	d := &device{fd: fd, identity: unix.ByteSliceToString(info.Identity[:])}
	// HPE's pretimeout panics the kernel 9 seconds early. Most devices have none, and return an
	// error.
	_ = unix.IoctlSetPointerInt(fd, unix.WDIOC_SETPRETIMEOUT, 0)
	// A driver may round the timeout and a chip may ignore it, so the reset test measures it.
	if err := unix.IoctlSetPointerInt(fd, unix.WDIOC_SETTIMEOUT, int(l.Timeout/time.Second)); err != nil {
		return nil, errors.Join(fmt.Errorf("%s (%s) rejected a timeout of %s; choose another --timeout: %w", l.Device, d.identity, l.Timeout, err), d.Disarm())
	}
	// Some devices start only with the first feed.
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

// Uptime returns the time since boot, including suspend.
func (*Linux) Uptime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("CLOCK_BOOTTIME, which Linux has had since 2.6.39: " + err.Error()) // a stopped clock would permit feeding forever
	}
	return time.Duration(t.Nano())
}

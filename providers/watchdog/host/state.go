package host

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

func (l *Linux) stateFile() string { return filepath.Join(l.State, "state.json") }

// Load decodes the saved value, if there is one.
func (l *Linux) Load(into any) error {
	text, err := os.ReadFile(l.stateFile())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && json.Unmarshal(text, into) != nil:
		return fmt.Errorf("%s is damaged; delete it, then test the watchdog again", l.stateFile())
	}
	return err
}

// Save writes the value durably. A reset at any moment leaves either this value or the previous
// one.
func (l *Linux) Save(value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(l.stateFile()+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), l.stateFile()); err != nil {
		return err
	}
	dir, err := os.Open(l.State)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Sync flushes the machine's caches to its disks.
func (*Linux) Sync() { unix.Sync() }

// Lock excludes other agents until this process exits. A second agent would grant excuses that are
// missing from this one's ledger.
func (l *Linux) Lock() error {
	fd, err := unix.Open(l.State, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open the directory %s: %w", l.State, err)
	}
	if err := unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = unix.Close(fd) // nothing was written
		return fmt.Errorf("another agent is running on this machine: lock %s: %w", l.State, err)
	}
	return nil
}

package ledger

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// Device is a block device that is read and written past the kernel's cache, which would hide the
// writes of other machines. It is not safe for concurrent use.
type Device struct {
	file *os.File
	// aligned is a page-aligned buffer, as O_DIRECT requires.
	aligned []byte
}

// OpenDevice opens a block device with os.O_RDONLY or os.O_RDWR.
func OpenDevice(path string, access int) (*Device, error) {
	file, err := os.OpenFile(path, access|syscall.O_DIRECT|syscall.O_SYNC, 0)
	if err != nil {
		return nil, err
	}
	aligned, err := syscall.Mmap(-1, 0, chunkSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("allocate a buffer: %w", err), file.Close())
	}
	return &Device{file: file, aligned: aligned}, nil
}

// ReadAt reads whole blocks, up to 1 MiB.
func (d *Device) ReadAt(p []byte, offset int64) (int, error) {
	n, err := d.file.ReadAt(d.aligned[:len(p)], offset)
	return copy(p, d.aligned[:n]), err
}

// WriteAt writes whole blocks, up to 1 MiB, and returns when they are durable.
func (d *Device) WriteAt(p []byte, offset int64) (int, error) {
	copy(d.aligned, p)
	return d.file.WriteAt(d.aligned[:len(p)], offset)
}

// Close closes the device.
func (d *Device) Close() error { return errors.Join(syscall.Munmap(d.aligned), d.file.Close()) }

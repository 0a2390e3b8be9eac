package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/nodefence/nodefence/providers/textfile"
)

// Bounds of what commands read, in bytes. An API server stores no object of more than 1.5 MB; as YAML it has more
// white space.
const (
	MaxCaseBytes     = 4 << 20
	MaxScenarioBytes = 16 << 20
)

// ReadText gives the text of a file; - is the standard input.
func ReadText(name string, in io.Reader, limit int64) ([]byte, error) {
	if name == "-" {
		return textfile.ReadFrom(in, limit)
	}
	return textfile.Read(name, limit)
}

// ReadBytes gives the same as it is: a workbook is no text.
func ReadBytes(name string, in io.Reader, limit int64) ([]byte, error) {
	if name != "-" {
		return textfile.Bytes(name, limit)
	}
	data, err := io.ReadAll(io.LimitReader(in, limit+1)) // who gets more than the limit refuses it
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	return data, nil
}

// Interruptible waits for work that heeds no context, until ctx ends: the process ends then, and the work with it.
func Interruptible(ctx context.Context, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errors.New("interrupted")
	}
}

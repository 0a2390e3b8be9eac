package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
)

// ErrInterrupted is the error of a command that got SIGINT or SIGTERM.
var ErrInterrupted = errors.New("interrupted")

// StopOnInterrupt makes a command print nothing more once it is interrupted, and fail with ErrInterrupted. Every request fails
// from then on, so any result would blame a machine or the cluster. The command still runs to its end, to close its sessions,
// and must check its context itself before it writes a file.
func StopOnInterrupt(cmd *cobra.Command) {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, out, errs := cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr()
		cmd.SetOut(WithCluster(interruptibleWriter{out, ctx}, ClusterOf(out)))
		cmd.SetErr(WithCluster(interruptibleWriter{errs, ctx}, ClusterOf(errs)))
		err := run(cmd, args)
		cmd.SetOut(out)
		cmd.SetErr(errs)
		if ctx.Err() == nil {
			return err
		}
		if _, live := Terminal(errs); live {
			fmt.Fprint(errs, "\r\x1b[K") // The command could not remove its progress line.
		}
		if errors.Is(err, ErrInterrupted) { // It may say what was left undone.
			return err
		}
		return ErrInterrupted
	}
}

// interruptibleWriter discards what is written after its context has ended.
type interruptibleWriter struct {
	io.Writer
	ctx context.Context
}

func (w interruptibleWriter) Write(text []byte) (int, error) {
	select {
	case <-w.ctx.Done():
		return len(text), nil
	default:
		return w.Writer.Write(text)
	}
}

// Interruptible runs work, which takes no context, and returns early if ctx is done. The work
// continues until the process exits.
func Interruptible(ctx context.Context, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ErrInterrupted
	}
}

// AwaitInput is Interruptible for reading an input, which may be a terminal or a pipe that never ends.
func AwaitInput[T any](ctx context.Context, read func() (T, error)) (T, error) {
	var input, none T
	err := Interruptible(ctx, func() (err error) {
		input, err = read()
		return err
	})
	if err != nil {
		return none, err
	}
	return input, nil
}

// Command nodefence is the fencing service and its tools. This package wires the
// others together and holds no logic of its own.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

func main() { os.Exit(execute()) }

func execute() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	root := newRootCommand()
	nameAfter(root, os.Args[0])
	give(root, os.Args[1:])
	return perform(ctx, root)
}

// perform does what the command line says, and gives the exit status.
func perform(ctx context.Context, root *cobra.Command) int {
	ran, err := root.ExecuteContextC(ctx)
	tellPrograms(ran, err)
	var status exitStatus
	switch {
	case errors.As(err, &status):
		return int(status)
	case err != nil:
		fmt.Fprintln(root.ErrOrStderr(), "nodefence:", printableLines(err.Error()))
		return exitFailure
	}
	return 0
}

// Exit statuses, as the help of each command documents them.
const (
	exitFailure  = 1 // the command could not do its work
	exitFindings = 2 // check: it did, and something is not as it must be
)

// exitStatus ends the process with a status after the command has said why.
type exitStatus int

// Error is never shown.
func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

package drill

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
)

// interruptOnLostTerminal makes a hangup, or a failed write of the progress, end the context instead of the process, so that
// the drill still cleans up.
func interruptOnLostTerminal(ctx context.Context, progress io.Writer) (_ context.Context, _ io.Writer, stop func()) {
	// A broken connection to the API server raises SIGPIPE too, so that signal is only caught.
	pipes := make(chan os.Signal, 1)
	signal.Notify(pipes, syscall.SIGPIPE)
	stopHangups := func() {}
	if !signal.Ignored(syscall.SIGHUP) { // Respect nohup.
		ctx, stopHangups = signal.NotifyContext(ctx, syscall.SIGHUP)
	}
	ctx, interrupt := context.WithCancelCause(ctx)
	if _, isTerminal := cli.Terminal(progress); !isTerminal {
		progress = cli.WithCluster(interruptingWriter{progress, interrupt}, cli.ClusterOf(progress))
	}
	return ctx, progress, func() {
		interrupt(nil)
		stopHangups()
		signal.Stop(pipes)
	}
}

type interruptingWriter struct {
	io.Writer
	interrupt context.CancelCauseFunc
}

func (w interruptingWriter) Write(text []byte) (int, error) {
	n, err := w.Writer.Write(text)
	if err != nil {
		w.interrupt(err)
	}
	return n, err
}

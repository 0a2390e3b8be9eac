//go:build linux

// Command ledger is the writer and the checker of the lab. It also runs on real clusters; see
// docs/failover-on-real-nodes.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/nodes/internal/ledger"
)

const usage = `usage:
  ledger write DEVICE NODE ADDRESS  append records to an empty block device, and acknowledge each to a UDP address
  ledger collect ADDRESS            print the acknowledgements that arrive at a UDP address
  ledger check DEVICE               check the device against the acknowledgements on standard input
  ledger pause                      do nothing, as the sandbox container of a pod`

// interval is the time between records.
const interval = 250 * time.Millisecond

// maxAckBytes exceeds the acknowledgements of a week.
const maxAckBytes = 1 << 30

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "ledger:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 2 && args[0] == "check" {
		return check(args[1])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	switch {
	case len(args) == 4 && args[0] == "write":
		return write(ctx, args[1], args[2], args[3])
	case len(args) == 2 && args[0] == "collect":
		return collect(ctx, args[1])
	case len(args) == 1 && args[0] == "pause":
		<-ctx.Done()
		return nil
	}
	return errors.New(usage)
}

func write(ctx context.Context, path, node, address string) error {
	collector, err := (&net.Dialer{}).DialContext(ctx, "udp", address)
	if err != nil {
		return err
	}
	defer collector.Close()
	device, err := ledger.OpenDevice(path, os.O_RDWR)
	if err != nil {
		return err
	}
	defer device.Close()
	writer, err := ledger.NewWriter(device, node)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		ack, err := writer.Append()
		if err != nil {
			return err
		}
		// A writer that has lost its network must keep writing, because that is the danger under test.
		_ = collector.SetWriteDeadline(time.Now().Add(interval))
		_, _ = io.WriteString(collector, ack.String())
		time.Sleep(interval)
	}
	return nil
}

func collect(ctx context.Context, address string) error {
	conn, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp", address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	var writer string
	var last time.Time
	return ledger.Collect(conn, func(ack ledger.Ack) error {
		now := time.Now()
		switch {
		case writer == "":
			fmt.Fprintln(os.Stderr, now.Format(time.TimeOnly), ack.Writer, "is writing")
		case writer != ack.Writer:
			fmt.Fprintf(os.Stderr, "%s %s is writing, %.1f s after the last write of %s\n", now.Format(time.TimeOnly), ack.Writer, now.Sub(last).Seconds(), writer)
		}
		writer, last = ack.Writer, now
		_, err := fmt.Print(ack)
		return err
	})
}

func check(path string) error {
	text, err := io.ReadAll(io.LimitReader(os.Stdin, maxAckBytes))
	if err != nil {
		return err
	}
	acks, err := ledger.ParseAcks(string(text))
	if err != nil {
		return err
	}
	device, err := ledger.OpenDevice(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer device.Close()
	report, err := ledger.Check(device, acks)
	if err != nil {
		return err
	}
	fmt.Println(report)
	if !report.Passed() {
		return errors.New("FAILED: writers overlapped, or acknowledged records are lost")
	}
	fmt.Println("PASSED")
	return nil
}

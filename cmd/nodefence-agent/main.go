//go:build linux

// Command nodefence-agent feeds a node's hardware watchdog only while the node is part of its
// cluster. That lets nodefence prove that an unresponsive node has stopped running
// (docs/providers/watchdog.md).
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/agent"
	"github.com/nodefence/nodefence/providers/watchdog/host"
)

// version is set by the linker.
var version = "dev"

func main() {
	err := run(os.Args[1:], os.Stderr)
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "nodefence-agent:", err)
		os.Exit(1)
	}
}

type options struct {
	agent.Settings
	machine         host.Linux
	server, account string
}

func parse(args []string, out io.Writer) (*options, error) {
	o := &options{}
	f := flag.NewFlagSet("nodefence-agent "+version, flag.ContinueOnError)
	f.SetOutput(out)
	f.StringVar(&o.Node, "node", "", "name of the Node")
	ip := f.String("address", "", "IP address at which other agents reach this one")
	port := f.String("port", "9470", "UDP port at which other agents reach this one")
	f.StringVar(&o.DomainLabel, "domain-label", "topology.kubernetes.io/zone", "node label that defines failure domains; peers are spread across its values")
	f.DurationVar(&o.Interval, "interval", 5*time.Second, "time between renewals of the Lease, 2s to 30s")
	f.StringVar(&o.machine.Device, "device", "/dev/watchdog", "path of the watchdog device")
	f.DurationVar(&o.machine.Timeout, "timeout", 10*time.Second, "watchdog timeout, 5s to 5m")
	f.Func("unshared", "network `mount point` that no other machine takes over; can be repeated", func(point string) error {
		o.machine.Unshared = append(o.machine.Unshared, point)
		return nil
	})
	f.BoolVar(&o.machine.NeverSleeps, "never-sleeps", false, "declare that nothing suspends the machine; for hosts without systemd")
	f.StringVar(&o.machine.Root, "host", "/host", "directory at which the host's root file system is mounted")
	f.StringVar(&o.machine.State, "state", "/var/lib/nodefence-agent", "directory on the host's disk that stores the test result")
	f.StringVar(&o.server, "server", "", "URL of the API server (default: the in-cluster address)")
	f.StringVar(&o.account, "account", "/var/run/secrets/kubernetes.io/serviceaccount", "directory with ca.crt and token")
	f.BoolVar(&o.AllowVirtual, "allow-virtual-for-tests", false, "arm the watchdog even on a virtual machine, where it proves nothing; for tests only")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if service := os.Getenv("KUBERNETES_SERVICE_HOST"); o.server == "" && service != "" {
		o.server = "https://" + net.JoinHostPort(service, os.Getenv("KUBERNETES_SERVICE_PORT"))
	}
	o.Address, _ = netip.ParseAddrPort(net.JoinHostPort(*ip, *port))
	switch timeout := o.machine.Timeout; {
	case f.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q; see --help", f.Arg(0))
	case o.Node == "":
		return nil, errors.New("--node is missing; set it to the name of the Node")
	case o.Address.Port() == 0 || o.Address.Addr().IsUnspecified():
		return nil, fmt.Errorf("--address %q and --port %q are not reachable by other agents; set the node's IP address and a port from 1 to 65535", *ip, *port)
	case o.Interval < 2*time.Second || o.Interval > 30*time.Second:
		return nil, fmt.Errorf("--interval is %s, but must be from 2s to 30s", o.Interval)
	case timeout < 5*time.Second || timeout > 5*time.Minute || timeout%time.Second != 0:
		return nil, fmt.Errorf("--timeout is %s, but must be whole seconds from 5s to 5m", timeout)
	case !strings.HasPrefix(o.server, "https://"):
		return nil, errors.New("--server must begin with https://, and is required outside a pod")
	}
	return o, nil
}

func run(args []string, out io.Writer) error {
	o, err := parse(args, out)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	signal.Ignore(syscall.SIGPIPE) // the log reader may exit, as in a container runtime upgrade
	o.Machine = &o.machine
	o.Log = slog.New(slog.NewJSONHandler(newNonBlockingWriter(out), nil)).With("node", o.Node)
	o.API, err = agent.NewAPI(o.server, o.account)
	if err != nil {
		return err
	}
	if err := o.machine.Lock(); err != nil {
		return err
	}
	o.Socket, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(o.Address))
	if err != nil {
		return fmt.Errorf("%w: choose another --port", err)
	}
	if err := errors.Join(lockMemory(), setRealtimePriority()); err != nil {
		o.Log.Warn("a healthy machine may be reset under heavy load", "error", err)
	}
	o.Log.Info("starting", "version", version, "device", o.machine.Device)
	return agent.Run(ctx, o.Settings)
}

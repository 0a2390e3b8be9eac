// Package libvirthost is a hypervisor host of the lab: Debian's real libvirtd with the test
// driver that libvirt brings along, whose domains live in its memory alone, and an SSH
// server in front of it that plays what a healthy daemon never does.
//
// The daemon (libvirt 9.0.0 in Debian 12) enforces its own limits. The SSH server follows drop_connection in OpenSSH 10's
// sshd.c. Its EnforceLimits models the default MaxStartups on a host where a login takes 2 seconds, and drops every
// connection above 10, where sshd begins by dropping 30%.
//
// What must not live here: expectations. Those are the drivers'.
package libvirthost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	client "github.com/digitalocean/go-libvirt"
	"github.com/digitalocean/go-libvirt/socket/dialers"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/nodefence/nodefence/test/peers"
)

// Daemon is a libvirtd of its own. Start it with [Start].
type Daemon struct {
	// Dir has its sockets, and the certificates for TLS.
	Dir string
	// TLSAddr is where it listens for TLS, on loopback.
	TLSAddr string

	// uri is what clients open.
	uri    string
	port   *peers.Port
	cmd    *exec.Cmd
	output bytes.Buffer // read it only when exited is closed
	exited chan struct{}
	// keeper stays connected: the test driver forgets its domains with the last connection.
	// It is a client that the driver under test shares nothing with.
	keeper *client.Libvirt

	mu sync.Mutex // held while known_hosts is written
}

// URI is what clients open: the test driver.
const URI = "test:///default"

// Start runs a daemon and returns when it answers. exe is the path of libvirtd.
func Start(ctx context.Context, exe string) (*Daemon, error) {
	// Without its loadable drivers it leaves this host's networks and machines alone.
	return start(ctx, exe, URI, func(*Daemon) error { return nil })
}

func start(ctx context.Context, exe, uri string, prepare func(*Daemon) error) (*Daemon, error) {
	port, err := peers.ReservePort()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "lv-") // short: the path of a socket has 107 bytes
	if err != nil {
		port.Release()
		return nil, err
	}
	d := &Daemon{Dir: dir, uri: uri, port: port, exited: make(chan struct{})}
	if err := d.start(ctx, exe, prepare); err != nil {
		d.Close()
		return nil, fmt.Errorf("libvirthost: %w", err)
	}
	return d, nil
}

func (d *Daemon) start(ctx context.Context, exe string, prepare func(*Daemon) error) error {
	d.TLSAddr = d.port.Address()
	if err := writeCertificates(d.Dir); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(d.TLSAddr)
	conf := fmt.Sprintf(`unix_sock_dir = %q
auth_unix_rw = "none"
auth_unix_ro = "none"
listen_tls = 1
listen_addr = "127.0.0.1"
tls_port = %q
auth_tls = "none"
ca_file = %q
cert_file = %q
key_file = %q
`, d.Dir, port, d.File("ca.pem"), d.File("server.pem"), d.File("server.key"))
	if err := os.WriteFile(d.File("libvirtd.conf"), []byte(conf), 0o600); err != nil {
		return err
	}
	//nolint:noctx // Close ends it; the context bounds the start only
	d.cmd = exec.Command(exe, "--listen", "-f", d.File("libvirtd.conf"), "-p", d.File("pid"))
	d.cmd.Env = append(os.Environ(), "LIBVIRT_DRIVER_DIR="+d.File("drivers"), "XDG_RUNTIME_DIR="+d.Dir)
	d.cmd.Stdout = &d.output
	d.cmd.Stderr = &d.output
	d.cmd.WaitDelay = time.Second
	d.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := prepare(d); err != nil {
		return err
	}
	started := make(chan error)
	go func() {
		// The kernel sends Pdeathsig when the thread ends that started the process.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(d.exited)
		err := d.cmd.Start()
		started <- err
		if err == nil {
			_ = d.cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	return d.connect(ctx)
}

// connect waits until the daemon lets the keeper in.
func (d *Daemon) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for {
		keeper := client.NewWithDialer(dialers.NewLocal(dialers.WithSocket(d.Socket())))
		err := keeper.ConnectToURI(client.ConnectURI(d.uri))
		if err == nil {
			d.keeper = keeper
			return nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-d.exited:
			return fmt.Errorf("it ended: %s", bytes.TrimSpace(d.output.Bytes()))
		case <-ctx.Done():
			return fmt.Errorf("it does not answer: %w", err)
		}
	}
}

// File gives the path of one of its files.
func (d *Daemon) File(name string) string { return filepath.Join(d.Dir, name) }

// KnownHosts is a file with the keys of all SSH servers that were started in front of it.
func (d *Daemon) KnownHosts() string { return d.File("known_hosts") }

// know adds a server to known_hosts. The file is replaced whole, because others read it.
func (d *Daemon) know(s *SSH) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	before, err := os.ReadFile(d.KnownHosts())
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	line := knownhosts.Line([]string{s.Addr()}, s.hostKey.PublicKey()) + "\n"
	if err := os.WriteFile(d.File("next"), append(before, line...), 0o600); err != nil {
		return err
	}
	return os.Rename(d.File("next"), d.KnownHosts())
}

// Socket is the one that may write.
func (d *Daemon) Socket() string { return d.File("libvirt-sock") }

// ReadOnlySocket is the one that may not.
func (d *Daemon) ReadOnlySocket() string { return d.File("libvirt-sock-ro") }

// Close ends the daemon and removes its files.
func (d *Daemon) Close() {
	if d.keeper != nil {
		// QEMU outlives its daemon. One that no longer answers has been reported by the test.
		guests, _, _ := d.keeper.ConnectListAllDomains(1, client.ConnectListDomainsActive)
		for _, guest := range guests {
			_ = d.keeper.DomainDestroy(guest)
		}
		_ = d.keeper.Disconnect()
	}
	if d.cmd != nil && d.cmd.Process != nil {
		_ = d.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-d.exited:
		case <-time.After(5 * time.Second):
			_ = d.cmd.Process.Kill()
			<-d.exited
		}
	}
	d.port.Release()
	_ = os.RemoveAll(d.Dir)
}

// Define makes a domain with a lasting definition, and starts it.
func (d *Daemon) Define(name, uuid string) error {
	dom, err := d.keeper.DomainDefineXML(definition(name, uuid))
	if err != nil {
		return err
	}
	return d.keeper.DomainCreate(dom)
}

// DefineTransient makes one that is gone when it ends.
func (d *Daemon) DefineTransient(name, uuid string) error {
	_, err := d.keeper.DomainCreateXML(definition(name, uuid), 0)
	return err
}

func definition(name, uuid string) string {
	return fmt.Sprintf(`<domain type="test"><name>%s</name><uuid>%s</uuid><memory>1024</memory><os><type>hvm</type></os></domain>`, name, uuid)
}

// Operation is what somebody does to a domain.
type Operation func(*client.Libvirt, client.Domain) error

// The operations, named as virsh names them.
var (
	Create      Operation = (*client.Libvirt).DomainCreate
	Destroy     Operation = (*client.Libvirt).DomainDestroy
	Shutdown    Operation = (*client.Libvirt).DomainShutdown
	Suspend     Operation = (*client.Libvirt).DomainSuspend
	Resume      Operation = (*client.Libvirt).DomainResume
	Undefine    Operation = (*client.Libvirt).DomainUndefine
	Reset       Operation = func(l *client.Libvirt, dom client.Domain) error { return l.DomainReset(dom, 0) }
	ManagedSave Operation = func(l *client.Libvirt, dom client.Domain) error { return l.DomainManagedSave(dom, 0) }
)

// Do does something to a domain. That it is so already is no error.
func (d *Daemon) Do(name string, op Operation) error {
	dom, err := d.keeper.DomainLookupByName(name)
	if err != nil {
		return err
	}
	err = op(d.keeper, dom)
	var refused client.Error
	// The test driver calls some of these refusals an internal error.
	if errors.As(err, &refused) && slices.Contains([]client.ErrorNumber{client.ErrOperationInvalid, client.ErrInternalError}, client.ErrorNumber(refused.Code)) {
		return nil
	}
	return err
}

// State is the domain's true state and reason.
func (d *Daemon) State(name string) (state, reason int32, err error) {
	dom, err := d.keeper.DomainLookupByName(name)
	if err != nil {
		return 0, 0, err
	}
	return d.keeper.DomainGetState(dom, 0)
}

// Package libvirthost runs a hypervisor host for tests: Debian's real libvirtd, with either libvirt's in-memory
// test driver or QEMU, or a small simulator. An SSH server in front of the daemon can inject faults.
//
// The daemon (libvirt 9.0.0 in Debian 12) enforces its own limits. The SSH server follows drop_connection in OpenSSH 10's
// sshd.c. Its EnforceLimits models the default MaxStartups on a host where a login takes 2 seconds, and drops every
// connection above 10, where sshd begins by dropping 30%.
//
// Assertions belong in the driver's tests, not in this package.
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
	"slices"
	"sync"
	"syscall"
	"time"

	client "github.com/digitalocean/go-libvirt"
	"github.com/digitalocean/go-libvirt/socket/dialers"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/nodefence/nodefence/test/internal/child"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/peers"
)

// Daemon is a private libvirtd process, or a simulation of one. Start it with [Start], [StartQEMU] or [Simulate].
type Daemon struct {
	// Dir contains the sockets and the TLS certificates.
	Dir string
	// TLSAddr is the loopback address of the TLS listener.
	TLSAddr string

	// uri is the connection URI.
	uri    string
	port   *peers.Port
	cmd    *exec.Cmd
	output bytes.Buffer // read only after exited is closed
	exited chan struct{}
	// listeners are the sockets of a simulated daemon.
	listeners []net.Listener
	// keeper stays connected, because the test driver discards its domains when the last connection closes. This
	// client shares no code with the driver under test.
	keeper *client.Libvirt

	mu sync.Mutex // held while known_hosts is written
}

// URI is the connection URI of libvirt's test driver.
const URI = "test:///default"

// Start runs a daemon and waits until it responds. exe is the path of libvirtd.
func Start(ctx context.Context, exe string) (*Daemon, error) {
	// The daemon gets no loadable drivers, so it cannot affect the host's networks or virtual machines.
	return start(ctx, exe, URI, func(*Daemon) error { return nil })
}

func start(ctx context.Context, exe, uri string, prepare func(*Daemon) error) (*Daemon, error) {
	port, err := peers.ReservePort()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "lv-") // a socket's path is limited to 107 bytes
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
host_uuid = %q
`, d.Dir, port, d.File("ca.pem"), d.File("server.pem"), d.File("server.key"), lab.NewUUID()) // A migration needs two different hosts.
	if err := os.WriteFile(d.File("libvirtd.conf"), []byte(conf), 0o600); err != nil {
		return err
	}
	//nolint:noctx // Close ends it; the context bounds the start only
	d.cmd = exec.Command(exe, "--listen", "-f", d.File("libvirtd.conf"), "-p", d.File("pid"))
	d.cmd.Env = append(os.Environ(), "LIBVIRT_DRIVER_DIR="+d.File("drivers"), "XDG_RUNTIME_DIR="+d.Dir)
	d.cmd.Stdout = &d.output
	d.cmd.Stderr = &d.output
	d.cmd.WaitDelay = time.Second
	d.cmd.SysProcAttr = child.Attributes()
	if err := prepare(d); err != nil {
		return err
	}
	return d.run(ctx)
}

func (d *Daemon) run(ctx context.Context) error {
	if err := child.Start(d.cmd, d.exited); err != nil {
		return err
	}
	return d.connect(ctx)
}

// Restart replaces the process of a real daemon. QEMU processes keep running.
func (d *Daemon) Restart(ctx context.Context) error {
	_ = d.keeper.Disconnect() // the daemon ends anyway
	d.terminate()
	old := d.cmd
	d.cmd = &exec.Cmd{Path: old.Path, Args: old.Args, Env: old.Env, Stdout: old.Stdout, Stderr: old.Stderr, WaitDelay: old.WaitDelay, SysProcAttr: old.SysProcAttr}
	d.keeper, d.exited = nil, make(chan struct{})
	return d.run(ctx)
}

func (d *Daemon) terminate() {
	_ = d.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-d.exited:
	case <-time.After(5 * time.Second):
		_ = d.cmd.Process.Kill()
		<-d.exited
	}
}

// Connect returns a new connection to the daemon.
func (d *Daemon) Connect() (*client.Libvirt, error) {
	l := client.NewWithDialer(dialers.NewLocal(dialers.WithSocket(d.Socket())))
	return l, l.ConnectToURI(client.ConnectURI(d.uri))
}

// connect retries until the daemon accepts the connection for d.keeper.
func (d *Daemon) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		keeper, err := d.Connect()
		if err == nil {
			d.keeper = keeper
			return nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-d.exited:
			return fmt.Errorf("libvirtd exited: %s", bytes.TrimSpace(d.output.Bytes()))
		case <-ctx.Done():
			return fmt.Errorf("libvirtd is not responding: %w", err)
		}
	}
}

// File returns the path of a file in the daemon's directory.
func (d *Daemon) File(name string) string { return filepath.Join(d.Dir, name) }

// KnownHosts returns the path of a known_hosts file with the keys of all the daemon's SSH servers.
func (d *Daemon) KnownHosts() string { return d.File("known_hosts") }

// addKnownHost adds a server to known_hosts. It replaces the file atomically, because clients may be reading it.
func (d *Daemon) addKnownHost(s *SSH) error {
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

// Socket returns the path of the read-write socket.
func (d *Daemon) Socket() string { return d.File("libvirt-sock") }

// ReadOnlySocket returns the path of the read-only socket.
func (d *Daemon) ReadOnlySocket() string { return d.File("libvirt-sock-ro") }

// Close stops the daemon and removes its files.
func (d *Daemon) Close() {
	if d.keeper != nil {
		// QEMU processes would outlive the daemon. Errors are ignored, because the test has already reported an
		// unresponsive daemon.
		guests, _, _ := d.keeper.ConnectListAllDomains(1, client.ConnectListDomainsActive)
		for _, guest := range guests {
			_ = d.keeper.DomainDestroy(guest)
		}
		_ = d.keeper.Disconnect()
	}
	if d.cmd != nil && d.cmd.Process != nil {
		d.terminate()
	}
	if d.port != nil {
		d.port.Release()
	}
	for _, listener := range d.listeners {
		_ = listener.Close()
	}
	_ = os.RemoveAll(d.Dir)
}

// Define creates and starts a persistent domain.
func (d *Daemon) Define(name, uuid string) error {
	dom, err := d.keeper.DomainDefineXML(definition(name, uuid))
	if err != nil {
		return err
	}
	return d.keeper.DomainCreate(dom)
}

// DefineTransient starts a transient domain, which disappears when it stops.
func (d *Daemon) DefineTransient(name, uuid string) error {
	_, err := d.keeper.DomainCreateXML(definition(name, uuid), 0)
	return err
}

func definition(name, uuid string) string {
	return fmt.Sprintf(`<domain type="test"><name>%s</name><uuid>%s</uuid><memory>1024</memory><os><type>hvm</type></os></domain>`, name, uuid)
}

// Operation is an operation on a domain.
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

// Do applies op to a domain. It ignores the errors that libvirt returns if the domain is already in the target
// state.
func (d *Daemon) Do(name string, op Operation) error {
	dom, err := d.keeper.DomainLookupByName(name)
	if err != nil {
		return err
	}
	err = op(d.keeper, dom)
	var refused client.Error
	// The test driver reports some invalid operations as internal errors.
	if errors.As(err, &refused) && slices.Contains([]client.ErrorNumber{client.ErrOperationInvalid, client.ErrInternalError}, client.ErrorNumber(refused.Code)) {
		return nil
	}
	return err
}

// State returns the domain's real state and reason.
func (d *Daemon) State(name string) (state, reason int32, err error) {
	dom, err := d.keeper.DomainLookupByName(name)
	if err != nil {
		return 0, 0, err
	}
	return d.keeper.DomainGetState(dom, 0)
}

// Record returns what the daemon reports about a domain, which need not exist.
func (d *Daemon) Record(name string) (Record, error) {
	dom, err := d.keeper.DomainLookupByName(name)
	if client.IsNotFound(err) {
		return Record{State: client.DomainShutoff}, nil
	}
	state, reason, stateErr := d.keeper.DomainGetState(dom, 0)
	persistent, persistentErr := d.keeper.DomainIsPersistent(dom)
	saved, savedErr := d.keeper.DomainHasManagedSaveImage(dom, 0)
	r := Record{State: client.DomainState(state), Reason: reason, ID: dom.ID, Persistent: persistent == 1, ManagedSave: saved == 1}
	return r, errors.Join(err, stateErr, persistentErr, savedErr)
}

package libvirthost

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// Account is an SSH login.
type Account struct {
	Name, Password string
	// Key may be used instead of the password.
	Key ssh.PublicKey
	// ReadOnly accounts are always connected to the read-only socket.
	ReadOnly bool
}

// SSH is an SSH server that forwards to a daemon's sockets, as OpenSSH does. It ignores the directory of a
// requested socket, so clients can use the default path. Start it with [Daemon.ServeSSH].
type SSH struct {
	quota.Limits
	daemon   *Daemon
	accounts []Account
	listener net.Listener
	hostKey  ssh.Signer
	config   *ssh.ServerConfig

	logins, sessions atomic.Int32
	wg               sync.WaitGroup

	mu           sync.Mutex
	unresponsive bool
	closed       bool
	delay        time.Duration
	change       func(procedure uint32, packet []byte) []byte
	calls        []uint32
	conns        map[net.Conn]bool
}

// ServeSSH starts an SSH server in front of the daemon.
func (d *Daemon) ServeSSH(accounts ...Account) (*SSH, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	s := &SSH{daemon: d, accounts: accounts, conns: map[net.Conn]bool{}}
	s.hostKey, err = ssh.NewSignerFromKey(key)
	if err != nil {
		return nil, err
	}
	s.config = &ssh.ServerConfig{
		PasswordCallback: func(c ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
			s.logins.Add(1)
			return s.authenticate(c.User(), func(a Account) bool { return a.Password == string(password) })
		},
		PublicKeyCallback: func(c ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
			return s.authenticate(c.User(), func(a Account) bool { return a.Key != nil && string(a.Key.Marshal()) == string(key.Marshal()) })
		},
	}
	s.config.AddHostKey(s.hostKey)
	s.listener, err = (&net.ListenConfig{}).Listen(context.Background(), "tcp4", "127.0.0.1:0")
	if err != nil { //nolint:noctx // it does not block
		return nil, err
	}
	s.wg.Go(s.accept)
	if err := d.addKnownHost(s); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *SSH) authenticate(user string, matches func(Account) bool) (*ssh.Permissions, error) {
	for _, a := range s.accounts {
		if a.Name == user && matches(a) {
			p := &ssh.Permissions{Extensions: map[string]string{}}
			if a.ReadOnly {
				p.Extensions["read-only"] = "yes"
			}
			return p, nil
		}
	}
	return nil, errors.New("no such account")
}

// Addr returns the server's host:port.
func (s *SSH) Addr() string { return s.listener.Addr().String() }

// LogIns returns the number of password login attempts.
func (s *SSH) LogIns() int { return int(s.logins.Load()) }

// Sessions returns the number of open connections to the daemon.
func (s *SSH) Sessions() int { return int(s.sessions.Load()) }

// Close stops the server and closes all connections.
func (s *SSH) Close() {
	s.mu.Lock()
	s.closed = true
	_ = s.listener.Close()
	for c := range s.conns {
		_ = c.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
}

func (s *SSH) accept() {
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			return
		}
		s.mu.Lock()
		if s.closed {
			_ = conn.Close()
		}
		s.conns[conn] = true
		unresponsive := s.unresponsive
		s.mu.Unlock()
		if unresponsive {
			continue // the connection stays open and idle until Close
		}
		s.wg.Go(func() {
			s.serve(conn)
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.conns, conn)
		})
	}
}

func (s *SSH) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	if s.Take("MaxStartups", quota.Bucket{Size: 10, Refill: 10, Every: 2 * time.Second}) > 0 {
		_, _ = io.WriteString(conn, "Not allowed at this time\r\n")
		return
	}
	c, channels, requests, err := ssh.NewServerConn(conn, s.config)
	if err != nil {
		return
	}
	s.wg.Go(func() { ssh.DiscardRequests(requests) })
	for request := range channels {
		var to struct {
			Path, Reserved string
			More           uint32
		}
		if request.ChannelType() != "direct-streamlocal@openssh.com" || ssh.Unmarshal(request.ExtraData(), &to) != nil {
			_ = request.Reject(ssh.UnknownChannelType, "only sockets are forwarded")
			continue
		}
		path := s.daemon.File(filepath.Base(to.Path))
		if c.Permissions.Extensions["read-only"] != "" {
			path = s.daemon.ReadOnlySocket()
		}
		socket, err := net.Dial("unix", path) //nolint:noctx // it does not block
		if err != nil {
			_ = request.Reject(ssh.ConnectionFailed, "open failed")
			continue
		}
		channel, more, err := request.Accept()
		if err != nil {
			_ = socket.Close()
			continue
		}
		s.wg.Go(func() { ssh.DiscardRequests(more) })
		s.wg.Go(func() { s.relay(channel, socket) })
	}
}

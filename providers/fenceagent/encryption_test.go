//go:build integration

package fenceagent_test

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/fenceagent"
	"github.com/nodefence/nodefence/test/peers"
)

const pduPassword = "correct-horse"

// apcPDU is a PDU with the command line of APC's firmware 6, as fence_apc reads it. Its outlet 1 is on.
type apcPDU struct {
	machine providers.Machine
	hostKey ssh.Signer
	// gotPassword is set once a client has sent the password.
	gotPassword atomic.Bool
}

// startAPC serves each connection to a port on loopback with serve.
func startAPC(t *testing.T, serve func(*apcPDU, net.Conn)) *apcPDU {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &apcPDU{hostKey: newHostKey(t), machine: providers.Machine{
		Node: "node-1", Address: l.Addr().String(), System: "1", AllowUnproved: true, Credentials: providers.Credentials{Username: "apc", Password: pduPassword},
	}}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.SetDeadline(time.Now().Add(agentTimeout))
			serve(p, c)
			_ = c.Close()
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		wg.Wait()
	})
	return p
}

func newHostKey(t *testing.T) ssh.Signer {
	_, key, _ := ed25519.GenerateKey(nil)
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return signer
}

// nextLine returns the next line that is not empty, or "" at the end. Clients end a line with CR, LF or both.
func nextLine(r *bufio.Reader) string {
	var line []byte
	for {
		switch b, err := r.ReadByte(); {
		case err != nil:
			return ""
		case b == 0xff: // Telnet negotiates an option.
			_, _ = r.Discard(2)
		case b >= ' ':
			line = append(line, b)
		case len(line) > 0:
			return string(line)
		}
	}
}

func serveShell(r *bufio.Reader, w io.Writer) {
	_, _ = fmt.Fprint(w, "\r\nSchneider Electric    Network Management Card AOS    v6.5.6\r\napc>")
	for nextLine(r) == "olStatus all" {
		_, _ = fmt.Fprint(w, "\r\n 1: Outlet 1: On\r\napc>")
	}
}

func (p *apcPDU) serveTelnet(c net.Conn) {
	r := bufio.NewReader(c)
	_, _ = fmt.Fprint(c, "\r\nUser Name : ")
	if strings.HasPrefix(nextLine(r), "SSH-") {
		return
	}
	_, _ = fmt.Fprint(c, "\r\nPassword  : ")
	if strings.Contains(nextLine(r), pduPassword) {
		p.gotPassword.Store(true)
		serveShell(r, c)
	}
}

func (p *apcPDU) serveSSH(c net.Conn) {
	config := &ssh.ServerConfig{PasswordCallback: func(_ ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
		if string(password) != pduPassword {
			return nil, errors.New("wrong password")
		}
		p.gotPassword.Store(true)
		return nil, nil
	}}
	config.AddHostKey(p.hostKey)
	_, channels, global, err := ssh.NewServerConn(c, config)
	if err != nil {
		return
	}
	go ssh.DiscardRequests(global)
	for offer := range channels {
		session, requests, err := offer.Accept()
		if err != nil {
			return
		}
		for r := range requests {
			_ = r.Reply(true, nil)
			if r.Type == "shell" {
				go ssh.DiscardRequests(requests)
				serveShell(bufio.NewReader(session), session)
				return
			}
		}
	}
}

// apcWithKnownHosts returns a driver for the real fence_apc, whose ssh reads knownHosts in place of /etc/ssh/ssh_known_hosts.
func apcWithKnownHosts(t *testing.T, knownHosts string) providers.Driver {
	return apcWithSSHConfig(t, knownHosts, "")
}

// apcWithSSHConfig is like apcWithKnownHosts, and ssh reads config in place of the files in /etc/ssh/ssh_config.d.
func apcWithSSHConfig(t *testing.T, knownHosts, config string) providers.Driver {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"known_hosts": knownHosts,
		"config":      config,
		"ssh":         fmt.Sprintf("#!/bin/sh\nexec %s -F %s/config -o GlobalKnownHostsFile=%[2]s/known_hosts -o UserKnownHostsFile=/dev/null \"$@\"\n", peers.Require(t, "ssh"), dir),
		"fence_apc":   fmt.Sprintf("#!/bin/sh\n{ cat; echo ssh_path=%s/ssh; } | %s\n", dir, peers.Require(t, "fence_apc")),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return newDriver(t, fmt.Sprintf(`{"agent": "fence_apc", "directory": %q}`, dir))
}

// expect reads the outlet. If trusted is set, it must read On. Otherwise the PDU must get no password, and the error must say why.
func (p *apcPDU) expect(t *testing.T, d providers.Driver, trusted bool) {
	t.Helper()
	r := read(t, d, p.machine, agentTimeout)
	explained := strings.Contains(r.Failure.Message, "host key") && strings.Contains(r.Failure.Message, "ssh: false")
	if got := p.gotPassword.Load(); got != trusted || (r.Power == fencing.On) != trusted || explained == trusted {
		t.Errorf("got %s (%s), and the PDU has the password: %t; want a login: %t", r.Power, r.Failure.Message, got, trusted)
	}
}

func TestAgentSendsThePasswordOnlyToAKnownHostKey(t *testing.T) {
	p := startAPC(t, (*apcPDU).serveSSH)
	entry := func(key ssh.Signer) string {
		return knownhosts.Line([]string{p.machine.Address}, key.PublicKey()) + "\n"
	}
	p.expect(t, apcWithKnownHosts(t, ""), false)
	p.expect(t, apcWithKnownHosts(t, entry(newHostKey(t))), false)
	p.expect(t, apcWithKnownHosts(t, entry(p.hostKey)), true)
}

func TestAgentUsesTelnetOnlyOnRequest(t *testing.T) {
	peers.Require(t, "ssh")
	peers.Require(t, "telnet")
	p := startAPC(t, (*apcPDU).serveTelnet)
	p.expect(t, clusterLabs(t, "fence_apc", ""), false)
	p.expect(t, clusterLabs(t, "fence_apc", `, "parameters": {"ssh": false}`), true)
}

// serveNetio accepts the login of a NETIO-230B, which has the password on the same line.
func (p *apcPDU) serveNetio(c net.Conn) {
	time.Sleep(time.Second) // The agent discards what it reads first.
	_, _ = fmt.Fprint(c, "100 HELLO 00000000 - KSHELL V1.5\r\n")
	p.gotPassword.Store(strings.Contains(nextLine(bufio.NewReader(c)), pduPassword))
}

// serveRaritan prompts for the login of a Dominion PX.
func (p *apcPDU) serveRaritan(c net.Conn) {
	r := bufio.NewReader(c)
	time.Sleep(time.Second) // The agent discards what it reads first.
	_, _ = fmt.Fprint(c, "\r\nLogin: ")
	nextLine(r)
	_, _ = fmt.Fprint(c, "\r\nPassword: ")
	p.gotPassword.Store(strings.Contains(nextLine(r), pduPassword))
}

func TestTelnetOnlyAgentsSendNothingWithoutConsent(t *testing.T) {
	peers.Require(t, "telnet")
	for agent, serve := range map[string]func(*apcPDU, net.Conn){"fence_raritan": (*apcPDU).serveRaritan, "fence_netio": (*apcPDU).serveNetio} {
		t.Run(agent, func(t *testing.T) {
			p := startAPC(t, serve)
			options := fmt.Appendf(nil, `{"agent": %q, "directory": %q}`, agent, filepath.Dir(peers.Require(t, agent)))
			d, err := fenceagent.New(providers.Settings{Name: "pdus", Options: options, Now: time.Now})
			if err == nil {
				read(t, d, p.machine, agentTimeout)
			}
			if err == nil || !strings.Contains(err.Error(), "ssh: false") || p.gotPassword.Load() {
				t.Fatalf("got the error %v, and the PDU has the password: %t; want an error that names ssh: false", err, p.gotPassword.Load())
			}
			r := read(t, clusterLabs(t, agent, `, "parameters": {"ssh": false, "shell_timeout": 30}`), p.machine, agentTimeout)
			if !p.gotPassword.Load() {
				t.Errorf("with consent: got no login (%s)", r.Failure.Message)
			}
		})
	}
}

// An old management card signs only with SHA-1. Its host key is known and the password is right, so the error must name the real
// cause, and its advice must work. Otherwise only telnet would remain.
func TestErrorNamesOldSSHAlgorithms(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		t.Fatal(err)
	}
	onlySHA1, err := ssh.NewSignerWithAlgorithms(signer.(ssh.AlgorithmSigner), []string{ssh.KeyAlgoRSA})
	if err != nil {
		t.Fatal(err)
	}
	p := startAPC(t, func(_ *apcPDU, c net.Conn) { (&apcPDU{hostKey: onlySHA1}).serveSSH(c) })
	knownHosts := knownhosts.Line([]string{p.machine.Address}, signer.PublicKey()) + "\n"
	r := read(t, apcWithKnownHosts(t, knownHosts), p.machine, agentTimeout)
	if !strings.Contains(r.Failure.Message, "algorithms, such as ssh-rsa, in /etc/ssh/ssh_config.d") || !strings.Contains(r.Failure.Message, "exposes the password") {
		t.Errorf("got %s (%s), want an error that names the SSH algorithms, and warns against telnet", r.Power, r.Failure.Message)
	}
	if r := read(t, apcWithSSHConfig(t, knownHosts, "HostKeyAlgorithms +ssh-rsa\n"), p.machine, agentTimeout); r.Power != fencing.On {
		t.Errorf("with the algorithm allowed: got %s (%s), want On", r.Power, r.Failure.Message)
	}
}

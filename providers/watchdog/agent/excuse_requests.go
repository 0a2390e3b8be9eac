package agent

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// A datagram consists of a kind, a nonce, a signature and the sender's node name. A request has a
// zero signature, so that it differs in length from its response only by the names, which prevents
// amplification. A response signs the whole request. An excuse allows a node that cannot reach the
// API server to keep running.
const (
	// greeting asks whether the peer is there, and excuseRequest asks for an excuse. longExcuseRequest asks for one after the
	// API server has been unreachable for longer than excuseGrace; only that can be denied.
	greeting byte = iota + 1
	excuseRequest
	longExcuseRequest
	granted

	signatureAt = 1 + len(nonce{})
	nameAt      = signatureAt + ed25519.SignatureSize
)

type nonce [16]byte

var nodeName = regexp.MustCompile(`^[a-z0-9][-a-z0-9.]{0,252}$`)

const (
	// excuseGrace is how long an agent that cannot reach the API server is excused unconditionally: it may have lost one of
	// several servers, or be the last to reconnect after an outage. The proof does not depend on it.
	excuseGrace = time.Minute
	// responseTimeout is the response timeout, and the interval between excuse requests.
	responseTimeout = time.Second
	// datagramPause is a pause after each datagram, so that a flood cannot make this real-time process
	// occupy a CPU.
	datagramPause = 100 * time.Microsecond
)

// round is one request to several peers.
type round struct {
	request         []byte
	asked, answered []protocol.Peer
}

// requestExcuses asks for excuses while renewals are overdue.
func (a *Agent) requestExcuses(ctx context.Context) {
	for ctx.Err() == nil {
		sent := a.Machine.Uptime()
		kind := excuseRequest
		var peers []protocol.Peer
		a.locked(func() {
			if sent-a.reachedAt > excuseGrace {
				kind = longExcuseRequest
			}
			if sent-a.renewedAt > a.Interval+responseTimeout {
				a.overdueAt = sent
				if a.whyDisarmed == "" || !a.permit.MayDisarm() {
					peers = a.permit.PeersToAsk()
				}
			}
		})
		by := a.ask(ctx, kind, peers)
		if len(by) > 0 {
			a.locked(func() { a.permit.Excused(by, sent) })
		}
	}
}

// ask sends a request, waits for responseTimeout, and returns the peers that responded.
func (a *Agent) ask(ctx context.Context, kind byte, peers []protocol.Peer) []protocol.Peer {
	var id nonce
	_, _ = rand.Read(id[:]) // it never fails
	r := &round{request: slices.Concat([]byte{kind}, id[:], make([]byte, ed25519.SignatureSize), []byte(a.Node)), asked: peers}
	a.locked(func() { a.rounds[id] = r })
	for _, p := range peers {
		to, err := netip.ParseAddrPort(p.Address)
		if err == nil {
			_, _ = a.Socket.WriteToUDPAddrPort(r.request, to) // an error is like a lost datagram
		}
	}
	pause(ctx, responseTimeout)
	a.locked(func() { delete(a.rounds, id) })
	return r.answered
}

// serve reads the socket until it is closed.
func (a *Agent) serve() {
	buffer := make([]byte, 512)
	for ; ; time.Sleep(datagramPause) {
		n, from, err := a.Socket.ReadFromUDPAddrPort(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || n < nameAt || !nodeName.Match(buffer[nameAt:n]) {
			continue
		}
		kind, id, node := buffer[0], buffer[1:signatureAt], string(buffer[nameAt:n])
		if kind == granted {
			a.handleResponse(nonce(id), node, buffer[signatureAt:nameAt])
		} else if a.grants(kind, node) {
			_, _ = a.Socket.WriteToUDPAddrPort(slices.Concat([]byte{granted}, id, ed25519.Sign(a.key, buffer[:n]), []byte(a.Node)), from) // the peer retries
		}
	}
}

// grants reports whether to answer a request. It records an excuse in the ledger before the
// response is sent.
func (a *Agent) grants(kind byte, node string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if (kind == excuseRequest || kind == longExcuseRequest) && a.excuses(kind, node) {
		a.ledger.Excuse(node)
		return true
	}
	return kind == greeting
}

// handleResponse records a response if a peer of that round signed it.
func (a *Agent) handleResponse(id nonce, node string, signature []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.rounds[id]
	if r == nil {
		return
	}
	for _, p := range r.asked {
		if p.Node != node || slices.Contains(r.answered, p) {
			continue
		}
		key, _ := base64.StdEncoding.DecodeString(p.Key)
		if len(key) == ed25519.PublicKeySize && ed25519.Verify(key, r.request, signature) {
			r.answered = append(r.answered, p)
		}
	}
}

// Package pveapi is a fake of the parts of Proxmox VE's API that fencing needs
// (https://pve.proxmox.com/pve-docs/api-viewer/). It lists a cluster's nodes and virtual machines, stops and
// starts the machines, and checks the privileges of API tokens. It uses the real API's status codes and messages.
//
// It was compared with a running cluster of these sources:
//
//   - qemu-server 9.2.6 at e6352be6: PVE/API2/Qemu.pm, PVE/QemuServer.pm;
//   - pve-http-server 6.0.5 at 5c9e4ea: PVE/APIServer/AnyEvent.pm;
//   - pve-manager 9.2.11 at 14a22df3: PVE/Service/pveproxy.pm, PVE/API2/Tasks.pm;
//   - pve-ha-manager 5.2.0 at b71218f: PVE/HA/CRM.pm, PVE/HA/LRM.pm, PVE/HA/Manager.pm;
//   - pve-access-control 9.1.1 at 5ccd07d: PVE/RPCEnvironment.pm.
//
// Proxmox VE has no rate limit: requests wait for a worker, and excess
// connections wait to be accepted. EnforceLimits adds a reverse proxy's rate limit.
//
// Tests inject faults with Server.Intercept.
package pveapi

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/test/lab/internal/endpoint"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// These times are from AnyEvent.pm.
const (
	idleTimeout    = 5 * time.Second
	rejectionDelay = 3 * time.Second
)

// Token is an API token.
type Token struct {
	ID, Secret string
	// ReadOnly tokens have Sys.Audit and VM.Audit, and no VM.PowerMgmt.
	ReadOnly bool
	// SeesNoGuests tokens lack VM.Audit. The cluster's list then omits the guests, without an error.
	SeesNoGuests bool
}

// VM is a virtual machine.
type VM struct {
	ID         int
	Name, Node string
	UUID       string
	// Uptime is in seconds.
	Uptime int
	// Status is running or stopped. QMP is QEMU's run state, and Lock is the lock in the VM's configuration.
	Status, QMP, Lock string
	// SavedState is the volume with the memory of a hibernated VM. It outlasts the lock.
	SavedState string
	// Task is the type of another user's running task, such as qmreboot. The VM's status does not show it.
	Task string
	// Frozen is set if the QEMU process does not respond.
	Frozen bool
	// HA is the HA manager's state for the VM, or empty if HA does not manage it.
	HA string
	// KeepApart names the VM's negative resource affinity rule, if any. HA never puts two VMs of one rule on the same node.
	KeepApart string
	// Template and Container mark guests that are not fencing targets.
	Template, Container bool
}

// Call is one request.
type Call struct{ Method, Path string }

// Command reports whether the call is a power command.
func (c Call) Command() bool { return c.Method == http.MethodPost }

// Server is the API of one cluster node, on loopback.
type Server struct {
	quota.Limits
	// Workers and Connections are those of the node that serves the API.
	Workers, Connections *quota.Queue

	http   *httptest.Server
	tokens []Token

	mu         sync.Mutex
	vms        map[int]VM
	offline    map[string]bool
	broadcasts map[string]broadcast // by node
	standalone bool
	quorumLost bool
	calls      []Call
	tasks      []*task
	realDelays bool
	intercept  func(http.ResponseWriter, *http.Request) bool
}

// Start starts a server for a cluster without virtual machines.
func Start(tokens ...Token) *Server { return StartOn(nil, tokens...) }

// StartOn is like Start, but serves on l unless that is nil.
func StartOn(l net.Listener, tokens ...Token) *Server {
	s := &Server{tokens: tokens, vms: map[int]VM{}, offline: map[string]bool{}, broadcasts: map[string]broadcast{}}
	s.Workers, s.Connections = quota.NewQueue(workers), quota.NewQueue(maxConnections)
	s.http = endpoint.NewServer(l, s)
	s.http.Listener = newCappedListener(s.http.Listener, s.Connections)
	s.http.Config.IdleTimeout = idleTimeout
	s.http.StartTLS()
	return s
}

// Addr returns the server's host:port.
func (s *Server) Addr() string { return s.http.Listener.Addr().String() }

// CAPEM returns the certificate to trust.
func (s *Server) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.http.Certificate().Raw})
}

// Close stops the server. A hanging interceptor must return when its request's context ends.
func (s *Server) Close() { s.http.Close() }

// Put adds a virtual machine, or replaces it.
func (s *Server) Put(v VM) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	s.vms[v.ID] = v
	s.advance()
}

// Get returns a virtual machine's real state.
func (s *Server) Get(id int) VM {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	return s.vms[id]
}

// Delete removes a virtual machine.
func (s *Server) Delete(id int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.vms, id)
}

// LoseQuorum sets whether the node that serves the API has lost quorum.
func (s *Server) LoseQuorum(quorumLost bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quorumLost = quorumLost
}

// StandAlone makes the server a single node that belongs to no cluster.
func (s *Server) StandAlone() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.standalone = true
}

// UseRealDelays makes HA and the rejection of a token as slow as in a real cluster. Use it in virtual time.
func (s *Server) UseRealDelays() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.realDelays = true
}

// Intercept passes each request to f first. If f returns true, it has written the response.
func (s *Server) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = f
}

// Calls returns all requests so far.
func (s *Server) Calls() []Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

// ServeHTTP handles one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path := strings.TrimPrefix(r.URL.Path, "/api2/json")
	s.mu.Lock()
	s.calls = append(s.calls, Call{r.Method, path})
	intercept := s.intercept
	realDelays := s.realDelays
	s.mu.Unlock()
	if intercept != nil && intercept(w, r) {
		return
	}
	if s.Take("proxy", quota.Bucket{Size: 60, Refill: 60, Every: time.Second}) > 0 {
		w.WriteHeader(http.StatusTooManyRequests)
		return
	}
	leave, err := s.Workers.Enter(r.Context())
	if err != nil {
		return // the client has disconnected
	}
	defer leave()
	if s.Connections.Free() <= keepAliveReserve {
		w.Header().Set("Connection", "close")
	}
	i := slices.IndexFunc(s.tokens, func(t Token) bool {
		return r.Header.Get("Authorization") == "PVEAPIToken="+t.ID+"="+t.Secret
	})
	if i < 0 {
		if realDelays {
			time.Sleep(rejectionDelay)
		}
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusUnauthorized) // without a body
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	data, status, message := s.route(s.tokens[i], r, path)
	if message != "" {
		Refuse(w, status, message)
		return
	}
	Write(w, data)
}

// Write writes a successful response with data.
func Write(w http.ResponseWriter, data any) {
	w.Header().Set("Content-Type", "application/json;charset=UTF-8")
	_ = json.NewEncoder(w).Encode(map[string]any{"data": data})
}

// Refuse writes an error response. The real API also puts the message in the status line.
func Refuse(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/json;charset=UTF-8")
	w.Header().Set("Connection", "close")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"data": nil, "message": message + "\n"})
}

func missing(v VM) string {
	return fmt.Sprintf("Configuration file 'nodes/%s/qemu-server/%d.conf' does not exist", v.Node, v.ID)
}

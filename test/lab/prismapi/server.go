// Package prismapi is a fake of the parts of Prism Central's API that fencing needs: virtual machines, clusters, hosts
// and tasks, with filters, pages and ETags. Tests inject faults with Server.Intercept.
//
// It follows Nutanix's OpenAPI descriptions vmm 4.0 and clustermgmt 4.0.2, and for tasks and custom attributes
// github.com/nutanix/ntnx-api-golang-clients (prism 4.0.1, vmm 4.2.1). Server.EnforceLimits turns on the rate limits of
// the smallest Prism Central (x-rate-limit, xsmall). Sessions follow the introduction of Nutanix's API reference.
package prismapi

import (
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"

	"github.com/nodefence/nodefence/test/lab/internal/endpoint"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// Account is a login. If Name is empty, Password is an API key.
type Account struct {
	Name, Password string
	// ReadOnly accounts have only the Prism Viewer role.
	ReadOnly bool
}

// VM is a virtual machine. Cluster and Host are IDs.
type VM struct {
	ID, Name, BIOS, State, Cluster, Host string
	// Attributes are the custom attributes, which only version 4.2 returns.
	Attributes []string
}

// Cluster is a managed cluster. Its ID is also its name.
type Cluster struct {
	ID    string
	Lost  bool
	Hosts []Host
}

// Host is a hypervisor. Its ID is also its name.
type Host struct{ ID, State, Connection string }

// Task is an active or finished operation on a virtual machine.
type Task struct{ Operation, Status, VM, Error string }

// Records are Prism Central's database.
type Records struct {
	VMs      []VM
	Clusters []Cluster
	Tasks    []Task
	// ServesV42 is set for a Prism Central that also has version 4.2 of the vmm API.
	ServesV42 bool
}

// Healthy returns a cluster with the healthy hosts ID-1 and ID-2.
func Healthy(id string) Cluster {
	return Cluster{ID: id, Hosts: []Host{{id + "-1", "ACROPOLIS_NORMAL", "CONNECTED"}, {id + "-2", "ACROPOLIS_NORMAL", "CONNECTED"}}}
}

// Server is the API on loopback.
type Server struct {
	quota.Limits
	http *httptest.Server

	mu                      sync.Mutex
	accounts                []Account
	sessions                map[string]session // by the value of the session cookie
	records                 Records
	calls, commands, logins int
	intercept               func(http.ResponseWriter, *http.Request) bool
}

// Start starts a Prism Central.
func Start(records Records, accounts ...Account) *Server {
	return StartOn(nil, records, accounts...)
}

// StartOn is like Start, but serves on l.
func StartOn(l net.Listener, records Records, accounts ...Account) *Server {
	s := &Server{accounts: slices.Clone(accounts), sessions: map[string]session{}, records: records}
	s.http = endpoint.NewServer(l, s.admit(s.routes()))
	s.http.StartTLS()
	return s
}

// Addr returns the host and port.
func (s *Server) Addr() string { return s.http.Listener.Addr().String() }

// CAPEM returns the certificate to trust.
func (s *Server) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.http.Certificate().Raw})
}

// Close stops the server. A hanging interceptor must return when its request's context ends.
func (s *Server) Close() { s.http.Close() }

// With calls f with exclusive access to the records.
func (s *Server) With(f func(*Records)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.records)
}

// Intercept passes each request to f first. If f returns true, it has written the response.
func (s *Server) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = f
}

// Calls counts all requests so far.
func (s *Server) Calls() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls
}

// Commands counts the power commands.
func (s *Server) Commands() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.commands
}

func (s *Server) admit(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		s.calls++
		if r.Method == http.MethodPost {
			s.commands++
		}
		_, _, login := r.BasicAuth()
		if login {
			s.logins++
		}
		intercept := s.intercept
		s.mu.Unlock()
		if intercept != nil && intercept(w, r) {
			return
		}
		account, known := s.authenticate(r)
		if known && login && w.Header().Get("Set-Cookie") == "" { // An interceptor may have set its own cookies.
			s.beginSession(w, account)
		}
		switch {
		case !known:
			w.WriteHeader(http.StatusUnauthorized)
		case account.ReadOnly && r.Method != http.MethodGet:
			Refuse(w, http.StatusForbidden, "access is denied")
		default:
			s.With(func(*Records) { next.ServeHTTP(w, r) })
		}
	}
}

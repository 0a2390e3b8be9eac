// Package prismapi speaks the part of Prism Central's API that fencing needs, as version 4.0 of the
// namespaces vmm, clustermgmt and prism describes it (https://developers.nutanix.com/api-reference):
// virtual machines, clusters, hosts and tasks, with filters, pages and ETags.
//
// What lives here: a well-behaved API. What must not: faults; a test plays those by
// Server.Intercept.
package prismapi

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
)

// Account may log in. Without a name its password is an API key.
type Account struct {
	Name, Password string
	// ReadOnly accounts have the role Prism Viewer alone.
	ReadOnly bool
}

// VM is a virtual machine. Cluster and Host are the IDs of these.
type VM struct{ ID, Name, BIOS, State, Cluster, Host string }

// Cluster is one that Prism Central manages. Its ID is its name, too.
type Cluster struct {
	ID    string
	Lost  bool
	Hosts []Host
}

// Host is a hypervisor. Its ID is its name, too.
type Host struct{ ID, State, Connection string }

// Task is something that is done to a virtual machine, or was.
type Task struct{ Operation, Status, VM, Error string }

// Records are all that Prism Central knows.
type Records struct {
	VMs      []VM
	Clusters []Cluster
	Tasks    []Task
}

// Healthy gives a cluster whose hosts ID-1 and ID-2 are well.
func Healthy(id string) Cluster {
	return Cluster{ID: id, Hosts: []Host{{id + "-1", "ACROPOLIS_NORMAL", "CONNECTED"}, {id + "-2", "ACROPOLIS_NORMAL", "CONNECTED"}}}
}

// Server is the API on loopback.
type Server struct {
	http     *httptest.Server
	accounts []Account

	mu              sync.Mutex
	records         Records
	calls, commands int
	intercept       func(http.ResponseWriter, *http.Request) bool
}

// Start starts a Prism Central.
func Start(records Records, accounts ...Account) *Server {
	s := &Server{accounts: accounts, records: records}
	s.http = httptest.NewUnstartedServer(s.admit(s.routes()))
	s.http.Config.ErrorLog = log.New(io.Discard, "", 0) // clients that go away are part of the tests
	s.http.StartTLS()
	return s
}

// Addr is host and port.
func (s *Server) Addr() string { return s.http.Listener.Addr().String() }

// CAPEM is what to trust it by.
func (s *Server) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.http.Certificate().Raw})
}

// Close ends the server. Whoever hangs must let go when a request's context ends.
func (s *Server) Close() { s.http.Close() }

// With lets f read or change the records while no request does.
func (s *Server) With(f func(*Records)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.records)
}

// Intercept has f see each request first. When it tells that it has answered, nobody else does.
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

// Commands counts those that would change a machine's power.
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
		intercept := s.intercept
		s.mu.Unlock()
		if intercept != nil && intercept(w, r) {
			return
		}
		name, password, basic := r.BasicAuth()
		if !basic {
			password = r.Header.Get("X-ntnx-api-key")
		}
		at := slices.IndexFunc(s.accounts, func(a Account) bool { return a.Name == name && a.Password == password })
		switch {
		case at < 0:
			w.WriteHeader(http.StatusUnauthorized)
		case s.accounts[at].ReadOnly && r.Method != http.MethodGet:
			Refuse(w, http.StatusForbidden, "access is denied")
		default:
			s.With(func(*Records) { next.ServeHTTP(w, r) })
		}
	}
}

// Package hetznerapi is a fake of the parts of Hetzner's two APIs that fencing needs. Tests inject faults with
// Hetzner.Intercept.
//
// It follows the Cloud API v1 (https://docs.hetzner.cloud), as modelled in github.com/hetznercloud/hcloud-go v2.52.0,
// and the unversioned Robot web service (https://robot.hetzner.com/doc/webservice/en.html). Hetzner.EnforceLimits turns
// on the rate limits of both, and Robot's block of a client's address after failed logins.
package hetznerapi

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/test/lab/fasttls"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// Token is an API token of the project, or a webservice user of Robot.
type Token struct {
	// User is only for Robot.
	User, Secret string
	ReadOnly     bool
}

// Server is one cloud server.
type Server struct {
	ID     int64
	Status string
	Locked bool
	// Next is the status after the next read.
	Next string
}

// Call is one parsed request.
type Call struct {
	// Name is "list", "show", "poweroff", "poweron" or "reset" (Robot's status query).
	Name string
	ID   int64
}

// Hetzner is both APIs on loopback.
type Hetzner struct {
	quota.Limits
	http   *httptest.Server
	tokens []Token

	mu        sync.Mutex
	servers   map[int64]*Server
	dedicated map[int64]string
	calls     []Call
	intercept func(http.ResponseWriter, *http.Request, Call) bool
}

// Start starts the APIs.
func Start(tokens ...Token) *Hetzner {
	h := &Hetzner{tokens: tokens, servers: map[int64]*Server{}, dedicated: map[int64]string{}}
	h.http = fasttls.NewServer(h)
	return h
}

// CloudURL returns the Cloud API's endpoint.
func (h *Hetzner) CloudURL() string { return h.http.URL + "/v1" }

// RobotURL returns Robot's endpoint.
func (h *Hetzner) RobotURL() string { return h.http.URL }

// CAPEM returns the certificate to trust.
func (h *Hetzner) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: h.http.Certificate().Raw})
}

// Close stops the server. A hanging interceptor must return when its request's context ends.
func (h *Hetzner) Close() { h.http.Close() }

func (h *Hetzner) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// Put adds a cloud server, or replaces it.
func (h *Hetzner) Put(s Server) { h.locked(func() { h.servers[s.ID] = &s }) }

// Get returns a cloud server's real state.
func (h *Hetzner) Get(id int64) (s Server) {
	h.locked(func() {
		if found := h.servers[id]; found != nil {
			s = *found
		}
	})
	return s
}

// PutDedicated sets a dedicated server's operating status.
func (h *Hetzner) PutDedicated(number int64, operatingStatus string) {
	h.locked(func() { h.dedicated[number] = operatingStatus })
}

// Intercept passes each call to f first. If f returns true, it has written the response.
func (h *Hetzner) Intercept(f func(http.ResponseWriter, *http.Request, Call) bool) {
	h.locked(func() { h.intercept = f })
}

// Calls returns all calls so far.
func (h *Hetzner) Calls() (calls []Call) {
	h.locked(func() { calls = slices.Clone(h.calls) })
	return calls
}

// ServeHTTP handles one call.
func (h *Hetzner) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	call := parseCall(r)
	var intercept func(http.ResponseWriter, *http.Request, Call) bool
	h.locked(func() {
		h.calls = append(h.calls, call)
		intercept = h.intercept
	})
	if intercept != nil && intercept(w, r, call) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if call.Name == "reset" {
		h.robot(w, r, call)
		return
	}
	i := slices.IndexFunc(h.tokens, func(t Token) bool { return r.Header.Get("Authorization") == "Bearer "+t.Secret })
	s := h.servers[call.ID]
	switch {
	case i < 0:
		WriteError(w, http.StatusUnauthorized, "unauthorized", "unable to authenticate")
	case h.Take("cloud", quota.Bucket{Size: 3600, Refill: 1, Every: time.Second}) > 0:
		WriteError(w, http.StatusTooManyRequests, "rate_limit_exceeded", "limit of 3600 requests per hour reached")
	case call.Name == "list":
		h.list(w, r)
	case s == nil:
		WriteError(w, http.StatusNotFound, "not_found", "server not found")
	case call.Name == "show":
		write(w, http.StatusOK, map[string]any{"server": s.observe()})
	case h.tokens[i].ReadOnly:
		WriteError(w, http.StatusForbidden, "token_readonly", "the token is only allowed to perform GET requests")
	case s.Locked:
		WriteError(w, http.StatusLocked, "locked", "the server is locked because an action is running")
	default:
		s.act(call.Name)
		write(w, http.StatusCreated, map[string]any{"action": map[string]any{"id": 1, "command": call.Name, "status": "running"}})
	}
}

func (s *Server) act(name string) {
	through := "stopping"
	to := "off"
	if name == "poweron" {
		through = "starting"
		to = "running"
	}
	if s.Status != to {
		s.Status = through
		s.Next = to
	}
}

// parseCall identifies a call by its path.
func parseCall(r *http.Request) (call Call) {
	parts := strings.Split(strings.TrimPrefix(r.URL.Path, "/v1"), "/")
	if len(parts) > 2 {
		call.ID, _ = strconv.ParseInt(parts[2], 10, 64)
	}
	switch {
	case r.Method == http.MethodGet && parts[1] == "reset":
		call.Name = "reset"
	case r.Method == http.MethodGet && len(parts) == 2:
		call.Name = "list"
	case r.Method == http.MethodGet:
		call.Name = "show"
	case len(parts) == 5 && parts[3] == "actions":
		call.Name = parts[4]
	}
	return call
}

func (h *Hetzner) list(w http.ResponseWriter, r *http.Request) {
	page, _ := strconv.Atoi(r.URL.Query().Get("page"))
	perPage, _ := strconv.Atoi(r.URL.Query().Get("per_page"))
	page = max(page, 1)
	perPage = min(max(perPage, 1), 50)
	var ids []int64
	for id := range h.servers {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	from := min((page-1)*perPage, len(ids))
	to := min(from+perPage, len(ids))
	servers := []any{}
	for _, id := range ids[from:to] {
		servers = append(servers, h.servers[id].observe())
	}
	pagination := map[string]any{"page": page, "per_page": perPage, "next_page": nil, "total_entries": len(ids)}
	if to < len(ids) {
		pagination["next_page"] = page + 1
	}
	write(w, http.StatusOK, map[string]any{"servers": servers, "meta": map[string]any{"pagination": pagination}})
}

// observe returns the server's resource, and advances to Next.
func (s *Server) observe() map[string]any {
	out := map[string]any{"id": s.ID, "name": fmt.Sprintf("node-%d", s.ID), "status": s.Status, "locked": s.Locked, "created": "2026-01-02T03:04:05+00:00"}
	if s.Next != "" {
		s.Status = s.Next
		s.Next = ""
	}
	return out
}

// robotLockout is the block of 10 minutes after 3 failed logins. Hetzner does not say when the count is reset, so that is
// assumed to take as long.
var robotLockout = quota.Lockout{Threshold: 3, ResetAfter: 10 * time.Minute, Duration: 10 * time.Minute}

// robot handles GET /reset/{server-number}.
func (h *Hetzner) robot(w http.ResponseWriter, r *http.Request, call Call) {
	user, password, _ := r.BasicAuth()
	status, ok := h.dedicated[call.ID]
	switch {
	case !h.LogIn("the client's address", slices.ContainsFunc(h.tokens, func(t Token) bool { return t.User == user && t.Secret == password }), robotLockout):
		WriteError(w, http.StatusUnauthorized, "UNAUTHORIZED", "Unauthorized")
	case h.Take("robot", quota.Bucket{Size: 500, Refill: 500, Every: time.Hour}) > 0:
		write(w, http.StatusForbidden, map[string]any{"error": map[string]any{
			"status": http.StatusForbidden, "code": "RATE_LIMIT_EXCEEDED", "max_request": 500, "interval": 3600, "message": "Rate limit exceeded",
		}})
	case !ok:
		WriteError(w, http.StatusNotFound, "SERVER_NOT_FOUND", fmt.Sprintf("Server with id %d not found", call.ID))
	default:
		write(w, http.StatusOK, map[string]any{"reset": map[string]any{
			"server_ip": "192.0.2.1", "server_number": call.ID, "type": []string{"power", "power_long", "hw", "man"}, "operating_status": status,
		}})
	}
}

// WriteError writes an error in the format that both APIs share.
func WriteError(w http.ResponseWriter, status int, code, message string) {
	write(w, status, map[string]any{"error": map[string]any{"status": status, "code": code, "message": message}})
}

func write(w http.ResponseWriter, status int, answer any) {
	body, err := json.Marshal(answer)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may have disconnected
}

// Package webhookapi is a fake endpoint for version 1 of the webhook protocol. It is based on
// docs/providers/webhook.md, not on the driver's code. The protocol sets no rate limit; EnforceLimits allows 20
// requests per second.
//
// Tests inject faults with Server.Intercept.
package webhookapi

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/test/lab/fasttls"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// Key is a signing key that the endpoint accepts.
type Key struct {
	Name, Secret string
	// ReadOnly keys cannot control the power.
	ReadOnly bool
}

// Machine is the state that the endpoint reports for a machine.
type Machine struct {
	Name, Power  string
	UUID, Serial string
	Age          time.Duration
}

// Call is one parsed request.
type Call struct {
	Action, Machine, Nonce string
	Identity               map[string]string
	Status                 int
	key                    Key
}

// Server is an endpoint on loopback.
type Server struct {
	quota.Limits
	http *httptest.Server
	keys []Key

	mu        sync.Mutex
	now       func() time.Time
	machines  map[string]Machine
	nonces    map[string]bool
	calls     []Call
	intercept func(http.ResponseWriter, *http.Request, Call) bool
}

// Start starts an endpoint that knows these keys.
func Start(keys ...Key) *Server {
	s := &Server{keys: keys, now: time.Now, machines: map[string]Machine{}, nonces: map[string]bool{}}
	s.http = fasttls.NewServer(s)
	return s
}

// EnforceLimits turns on the rate limit. The endpoint also uses the clock now for signatures.
func (s *Server) EnforceLimits(now func() time.Time) {
	s.Limits.EnforceLimits(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = now
}

// URL returns the endpoint's URL.
func (s *Server) URL() string { return s.http.URL + "/power" }

// CAPEM returns the certificate to trust.
func (s *Server) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.http.Certificate().Raw})
}

// Fingerprint returns the SHA-256 of the certificate, in lower-case hexadecimal.
func (s *Server) Fingerprint() string {
	sum := sha256.Sum256(s.http.Certificate().Raw)
	return hex.EncodeToString(sum[:])
}

// Close stops the server. A hanging interceptor must return when its request's context ends.
func (s *Server) Close() { s.http.Close() }

// Put adds a machine, or replaces it.
func (s *Server) Put(m Machine) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.machines[m.Name] = m
}

// Get returns a machine's real state.
func (s *Server) Get(name string) Machine {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machines[name]
}

// Calls returns all calls so far.
func (s *Server) Calls() []Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]Call(nil), s.calls...)
}

// Intercept passes each call to f first. If f returns true, it has written the response.
func (s *Server) Intercept(f func(http.ResponseWriter, *http.Request, Call) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = f
}

// ServeHTTP handles one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(io.LimitReader(r.Body, 1<<16))
	if err != nil {
		return
	}
	var c Call
	_ = json.Unmarshal(body, &c) // an incomplete call is rejected below
	c.Nonce = r.Header.Get("Nodefence-Nonce")
	c.Status = s.validate(r, body, &c)
	s.mu.Lock()
	s.calls = append(s.calls, c)
	intercept := s.intercept
	s.mu.Unlock()
	if intercept != nil && intercept(w, r, c) {
		return
	}
	if wait := s.Take(c.key.Name, quota.Bucket{Size: 20, Refill: 20, Every: time.Second}); wait > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(wait.Seconds()))))
		c.Status = http.StatusTooManyRequests
	}
	if c.Status != http.StatusOK {
		w.WriteHeader(c.Status)
		_, _ = io.WriteString(w, `{"error": "refused"}`)
		return
	}
	s.mu.Lock()
	m, now := s.machines[c.Machine], s.now()
	if power := map[string]string{"on": "On", "off": "Off"}[c.Action]; power != "" {
		m.Power = power
		s.machines[c.Machine] = m
	}
	s.mu.Unlock()
	s.Answer(w, c, m, now)
}

// validate authenticates and validates a call, and returns the HTTP status of the response.
func (s *Server) validate(r *http.Request, body []byte, c *Call) int {
	at := r.Header.Get("Nodefence-Time")
	seconds, _ := strconv.ParseInt(at, 10, 64)
	for _, k := range s.keys {
		if k.Name == r.Header.Get("Nodefence-Key") && hmac.Equal([]byte(signature(k, "question", at, c.Nonce, body)), []byte(r.Header.Get("Nodefence-Signature"))) {
			c.key = k
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.key.Name == "" || s.now().Sub(time.Unix(seconds, 0)).Abs() > time.Minute || s.nonces[c.Nonce] {
		return http.StatusUnauthorized
	}
	s.nonces[c.Nonce] = true
	m, ok := s.machines[c.Machine]
	switch {
	case !ok:
		return http.StatusNotFound
	case c.Action == "status":
		return http.StatusOK
	case c.key.ReadOnly:
		return http.StatusForbidden
	case c.Identity["uuid"] != m.UUID || c.Identity["serial"] != m.Serial:
		return http.StatusConflict
	}
	return http.StatusOK
}

// Answer writes a signed response that describes m.
func (s *Server) Answer(w http.ResponseWriter, c Call, m Machine, now time.Time) {
	body, err := json.Marshal(map[string]any{
		"version": 1, "nonce": c.Nonce, "machine": c.Machine, "power": m.Power, "ageSeconds": m.Age.Seconds(),
		"identity": map[string]string{"uuid": m.UUID, "serial": m.Serial}, "mayPowerOff": !c.key.ReadOnly,
	})
	if err != nil {
		panic(err) // the body contains only strings, numbers and booleans
	}
	s.Sign(w, c, string(body), now)
}

// Sign writes an arbitrary body with a valid signature.
func (s *Server) Sign(w http.ResponseWriter, c Call, body string, now time.Time) {
	at := strconv.FormatInt(now.Unix(), 10)
	w.Header().Set("Nodefence-Time", at)
	w.Header().Set("Nodefence-Signature", signature(c.key, "answer", at, c.Nonce, []byte(body)))
	_, _ = io.WriteString(w, body)
}

func signature(k Key, direction, at, nonce string, body []byte) string {
	h := hmac.New(sha256.New, []byte(k.Secret))
	_, _ = io.WriteString(h, strings.Join([]string{fmt.Sprintf("nodefence-webhook-1 %s", direction), at, nonce, string(body)}, "\n"))
	return hex.EncodeToString(h.Sum(nil))
}

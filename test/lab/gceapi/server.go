// Package gceapi is a fake of the parts of Google's Compute Engine API that fencing needs, and of the service account
// login (RFC 7523). Tests inject faults with Server.Intercept.
//
// It follows the discovery document of compute v1, revision 20260908. Server.EnforceLimits turns on separate quotas
// for reads and for commands, which refill each minute (https://cloud.google.com/compute/api-quota). That page no longer
// lists defaults. An earlier edition listed 1,500 per minute for global reads (read_requests) and global mutations
// (default). The fake assumes the same for the zonal methods.
package gceapi

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/test/lab/internal/endpoint"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// The project and zone of all instances.
const (
	Project = "lab-project"
	Zone    = "europe-west1-b"
)

// Account is a service account.
type Account struct {
	Email string
	// ReadOnly accounts may only read instances.
	ReadOnly bool

	key *rsa.PrivateKey
}

// NewAccount returns an account with a new key.
func NewAccount(email string, readOnly bool) (Account, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	return Account{Email: email, ReadOnly: readOnly, key: key}, err
}

// KeyFile returns the account's JSON key file with the given key ID.
func (a Account) KeyFile(s *Server, id string) string {
	der, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return err.Error()
	}
	file, err := json.Marshal(map[string]string{
		"type": "service_account", "project_id": Project, "private_key_id": id, "client_email": a.Email, "token_uri": s.URL() + "/token",
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
	})
	if err != nil {
		return err.Error()
	}
	return string(file)
}

// Call is one parsed request.
type Call struct {
	// Name is token, get, list, stop, start or testIamPermissions.
	Name, Account string
	Request       *http.Request
}

// Server is a Compute Engine API on loopback.
type Server struct {
	quota.Limits
	endpoint.Endpoint[Call]
	accounts []Account

	mu        sync.Mutex
	instances []*Instance
	perPage   int
}

// Start starts a server that knows these accounts.
func Start(accounts ...Account) *Server {
	s := &Server{accounts: accounts, perPage: 500}
	s.Listen(s)
	return s
}

// PerPage sets how many instances a page of a list has.
func (s *Server) PerPage(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.perPage = n
}

var path = regexp.MustCompile(`^/projects/([^/]+)/zones/([^/]+)/instances(?:/([^/]+)(?:/(stop|start|testIamPermissions))?)?$`)

// ServeHTTP handles one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	account := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer token-of-")
	m := path.FindStringSubmatch(r.URL.Path)
	c := Call{Name: "token", Account: account, Request: r}
	switch {
	case m == nil:
	case m[4] != "":
		c.Name = m[4]
	case m[3] != "":
		c.Name = "get"
	default:
		c.Name = "list"
	}
	if _, handled := s.Receive(w, r, c, true); handled {
		return
	}
	i := slices.IndexFunc(s.accounts, func(a Account) bool { return a.Email == account })
	switch {
	case r.URL.Path == "/token":
		s.logIn(w, r)
	case m == nil:
		WriteError(w, http.StatusNotFound, "notFound", "The requested URL was not found.")
	case i < 0:
		WriteError(w, http.StatusUnauthorized, "authError", "Request had invalid authentication credentials.")
	case m[1] != Project:
		WriteError(w, http.StatusForbidden, "forbidden", "Required 'compute.instances.get' permission for 'projects/"+m[1]+"'")
	case m[2] != Zone:
		WriteError(w, http.StatusNotFound, "notFound", "The resource 'projects/"+m[1]+"/zones/"+m[2]+"' was not found")
	case s.Take(metricOf(c), quota.Bucket{Size: 1500, Refill: 1500, Every: time.Minute}) > 0:
		WriteError(w, http.StatusForbidden, "rateLimitExceeded", "Quota exceeded for quota metric '"+metricOf(c)+"'.")
	default:
		s.answer(w, r, c.Name, m[3], s.accounts[i].ReadOnly)
	}
}

// metricOf returns the quota that a call counts against.
func metricOf(c Call) string {
	if c.Name == "stop" || c.Name == "start" {
		return "Queries"
	}
	return "Read requests"
}

// logIn issues a token for an assertion that is signed with its issuer's key.
func (s *Server) logIn(w http.ResponseWriter, r *http.Request) {
	signed, signature, _ := cutLast(r.PostFormValue("assertion"))
	_, claims, _ := strings.Cut(signed, ".")
	var who struct {
		Email string `json:"iss"`
		Scope string `json:"scope"`
	}
	raw, _ := base64.RawURLEncoding.DecodeString(claims) // invalid claims match no account
	_ = json.Unmarshal(raw, &who)
	sum := sha256.Sum256([]byte(signed))
	mark, _ := base64.RawURLEncoding.DecodeString(signature)
	for _, a := range s.accounts {
		if a.Email == who.Email && who.Scope != "" && rsa.VerifyPKCS1v15(&a.key.PublicKey, crypto.SHA256, sum[:], mark) == nil {
			write(w, http.StatusOK, map[string]any{"access_token": "token-of-" + a.Email, "token_type": "Bearer", "expires_in": 3599})
			return
		}
	}
	write(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant", "error_description": "Invalid JWT Signature."})
}

func cutLast(s string) (before, after string, found bool) {
	i := strings.LastIndex(s, ".")
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+1:], true
}

// WriteError writes an error in the API's format.
func WriteError(w http.ResponseWriter, status int, reason, message string) {
	write(w, status, map[string]any{"error": map[string]any{
		"code": status, "message": message, "errors": []map[string]string{{"domain": "global", "reason": reason, "message": message}},
	}})
}

func write(w http.ResponseWriter, status int, answer any) {
	w.Header().Set("Content-Type", "application/json; charset=UTF-8")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer) // the client may have disconnected
}

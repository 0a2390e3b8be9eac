// Package openstackapi is a fake of the parts of Keystone and Nova that fencing needs. Tests inject faults with
// Cloud.Intercept.
//
// It follows the Identity API v3 (https://docs.openstack.org/api-ref/identity/v3/) and the Compute API at microversion
// 2.16 (https://docs.openstack.org/api-ref/compute/). Nova has no rate limit of its own, so Cloud.EnforceLimits turns
// on an example of an operator's proxy: 20 requests per second.
//
// Transitions and roles follow Keystone 22.0.2 and Nova 26.2.2 with enforce_new_defaults, which test/openstack runs.
package openstackapi

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/test/lab/internal/endpoint"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// Credential is an application credential.
type Credential struct {
	ID, Secret string
	// ReadOnly credentials have the role reader, others also the role member.
	ReadOnly bool
	// OnlyMember credentials lack the role reader, so they cannot read (nova/policies/base.py).
	OnlyMember bool
	// Expires is when the credential expires, or zero.
	Expires time.Time
	// Admin credentials see host_status, and may stop locked servers.
	Admin bool
}

func (c Credential) expiresBefore(t time.Time) bool {
	return !c.Expires.IsZero() && c.Expires.Before(t)
}

// Call is one parsed request.
type Call struct {
	// Name is "log in", "list", "show", "actions", "os-stop" or "os-start".
	Name string
	// ID and Region are the server and region in the path.
	ID, Region string
	// Status is the response's status, or zero if an interceptor responded.
	Status int
}

// Cloud is an OpenStack cloud on loopback.
type Cloud struct {
	quota.Limits
	http        *httptest.Server
	credentials []Credential

	mu        sync.Mutex
	regions   []string
	servers   map[string]*Server
	order     []string
	tokens    map[string]token
	life      time.Duration
	perPage   int
	calls     []Call
	intercept func(http.ResponseWriter, *http.Request, Call) bool
}

type token struct {
	of   Credential
	ends time.Time
}

// Start starts a cloud with the region RegionOne that knows these credentials.
func Start(credentials ...Credential) *Cloud {
	c := &Cloud{
		credentials: credentials, regions: []string{"RegionOne"}, servers: map[string]*Server{},
		tokens: map[string]token{}, life: time.Hour, perPage: 1000,
	}
	c.http = endpoint.NewServer(nil, c)
	c.http.StartTLS()
	return c
}

// AuthURL returns Keystone's URL.
func (c *Cloud) AuthURL() string { return c.http.URL + "/identity/v3" }

// CAPEM returns the certificate to trust.
func (c *Cloud) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.http.Certificate().Raw})
}

// Close stops the server. A hanging interceptor must return when its request's context ends.
func (c *Cloud) Close() { c.http.Close() }

// Regions sets the regions that the catalog has.
func (c *Cloud) Regions(names ...string) { c.locked(func() { c.regions = names }) }

// PerPage sets the maximum number of servers on a page (max_limit).
func (c *Cloud) PerPage(n int) { c.locked(func() { c.perPage = n }) }

// TokensLive sets the lifetime of new tokens.
func (c *Cloud) TokensLive(d time.Duration) { c.locked(func() { c.life = d }) }

// Revoke invalidates all tokens.
func (c *Cloud) Revoke() { c.locked(func() { clear(c.tokens) }) }

// Intercept passes each call to f first. If f returns true, it has written the response.
func (c *Cloud) Intercept(f func(http.ResponseWriter, *http.Request, Call) bool) {
	c.locked(func() { c.intercept = f })
}

// Calls returns all calls so far.
func (c *Cloud) Calls() (calls []Call) {
	c.locked(func() { calls = slices.Clone(c.calls) })
	return calls
}

func (c *Cloud) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// fault is an error in the form of either API.
type fault struct {
	status        int
	name, message string
}

// ServeHTTP handles one call.
func (c *Cloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	call := parseCall(r, body)
	var intercept func(http.ResponseWriter, *http.Request, Call) bool
	c.locked(func() { intercept = c.intercept })
	if intercept != nil && intercept(w, r, call) {
		c.locked(func() { c.calls = append(c.calls, call) })
		return
	}
	var (
		status int
		answer any
		f      *fault
	)
	c.locked(func() {
		switch {
		case c.Take("proxy", quota.Bucket{Size: 20, Refill: 20, Every: time.Second}) > 0:
			f = &fault{http.StatusTooManyRequests, "error", "Too Many Requests"}
		case call.Name == "log in":
			status, answer, f = c.logIn(w, body)
		default:
			status, answer, f = c.nova(r, call)
		}
		call.Status = status
		if f != nil {
			call.Status = f.status
		}
		c.calls = append(c.calls, call)
	})
	if f != nil {
		WriteError(w, f.status, f.name, f.message)
		return
	}
	write(w, status, answer)
}

// parseCall identifies a call by its path and body.
func parseCall(r *http.Request, body []byte) (call Call) {
	if r.Method == http.MethodPost && r.URL.Path == "/identity/v3/auth/tokens" {
		return Call{Name: "log in"}
	}
	rest, _ := strings.CutPrefix(r.URL.Path, "/compute/")
	region, path, _ := strings.Cut(rest, "/v2.1/servers/")
	call.Region = region
	switch id, action := strings.CutSuffix(path, "/action"); {
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/os-instance-actions"):
		call.Name, call.ID = "actions", strings.TrimSuffix(path, "/os-instance-actions")
	case r.Method == http.MethodGet && path == "detail":
		call.Name = "list"
	case r.Method == http.MethodGet && !strings.Contains(path, "/"):
		call.Name = "show"
		call.ID = path
	case r.Method == http.MethodPost && action:
		call.ID = id
		var named map[string]json.RawMessage
		if json.Unmarshal(body, &named) == nil && len(named) == 1 {
			for name := range named {
				call.Name = name
			}
		}
	}
	return call
}

// WriteError writes an error in OpenStack's format. name is the wrapping object's name, such as
// itemNotFound.
func WriteError(w http.ResponseWriter, status int, name, message string) {
	write(w, status, map[string]any{name: map[string]any{"code": status, "message": message}})
}

func write(w http.ResponseWriter, status int, answer any) {
	if answer == nil {
		w.WriteHeader(status)
		return
	}
	body, err := json.Marshal(answer)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may have disconnected
}

// logIn handles Keystone's POST /v3/auth/tokens with an application credential.
func (c *Cloud) logIn(w http.ResponseWriter, body []byte) (int, any, *fault) {
	var in struct {
		Auth struct {
			Identity struct {
				Methods    []string `json:"methods"`
				Credential struct {
					ID     string `json:"id"`
					Secret string `json:"secret"`
				} `json:"application_credential"`
			} `json:"identity"`
		} `json:"auth"`
	}
	if err := json.Unmarshal(body, &in); err != nil || !slices.Equal(in.Auth.Identity.Methods, []string{"application_credential"}) {
		return 0, nil, &fault{http.StatusBadRequest, "error", "Expecting to find application_credential in identity."}
	}
	asked := in.Auth.Identity.Credential
	i := slices.IndexFunc(c.credentials, func(k Credential) bool { return k.ID == asked.ID })
	switch {
	case i < 0:
		return 0, nil, &fault{http.StatusNotFound, "error", "Could not find Application Credential: " + asked.ID + "."}
	case c.credentials[i].Secret != asked.Secret, c.credentials[i].expiresBefore(time.Now()):
		return 0, nil, &fault{http.StatusUnauthorized, "error", "The request you have made requires authentication."}
	}
	name := fmt.Sprintf("gAAAAAB-token-%d", len(c.calls))
	ends := time.Now().Add(c.life)
	layout := "2006-01-02T15:04:05.000000Z"
	if c.credentials[i].expiresBefore(ends) { // keystone/token/provider.py, issue_token
		ends = c.credentials[i].Expires
		layout = "2006-01-02T15:04:05.999999"
	}
	c.tokens[name] = token{c.credentials[i], ends}
	var endpoints []map[string]string
	for _, region := range c.regions {
		for _, face := range []string{"public", "internal"} {
			endpoints = append(endpoints, map[string]string{
				"interface": face, "region": region, "region_id": region, "url": c.http.URL + "/compute/" + region + "/v2.1",
			})
		}
	}
	var roles []map[string]string
	if !c.credentials[i].OnlyMember {
		roles = append(roles, map[string]string{"id": "1", "name": "reader"})
	}
	if !c.credentials[i].ReadOnly {
		roles = append(roles, map[string]string{"id": "2", "name": "member"})
	}
	w.Header().Set("X-Subject-Token", name)
	return http.StatusCreated, map[string]any{"token": map[string]any{
		"methods": []string{"application_credential"}, "expires_at": ends.UTC().Format(layout),
		"roles": roles,
		"catalog": []any{
			map[string]any{"type": "identity", "name": "keystone", "endpoints": []any{}},
			map[string]any{"type": "compute", "name": "nova", "endpoints": endpoints},
		},
	}}, nil
}

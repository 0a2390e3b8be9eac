package redfish

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

// maxRedirects within one endpoint: some add or remove a slash.
const maxRedirects = 3

// link is the way to one endpoint: its connection, its session. It belongs to one
// call at a time.
type conn struct {
	endpoint
	http  *providers.HTTP
	now   func() time.Time
	creds providers.Credentials
	// basic: name and password go with each request.
	basic bool
	// token and session are the open session: its X-Auth-Token and its path.
	token, session string
	// trustedUntil is when the endpoint's certificate expires, if its date counts.
	trustedUntil time.Time
	// adopted: the log-in goes on in the background and closes what it opens.
	logInAbandoned bool
	// broken: a request had no complete answer, so the connection may lead nowhere.
	broken bool
	// acted: a power command may have been carried out in this call.
	commandSent bool
	// shared: the endpoint has several machines.
	shared bool
	// proved is where the machine was proved to be, if it was.
	proved cachedPath
}

// header is that of a request with authentication.
func (l *conn) header() http.Header {
	h := http.Header{"Accept": {"application/json"}, "Odata-Version": {"4.0"}, "User-Agent": {"nodefence"}}
	switch {
	case l.token != "":
		h.Set("X-Auth-Token", l.token)
	case l.basic:
		h.Set("Authorization", "Basic "+l.basicToken())
	}
	return h
}

func (l *conn) basicToken() string {
	return base64.StdEncoding.EncodeToString([]byte(l.creds.Username + ":" + l.creds.Password))
}

// exchange makes one request.
func (l *conn) exchange(ctx context.Context, r providers.Request) (providers.Answer, error) {
	a, err := l.http.Do(ctx, r)
	l.broken = l.broken || err != nil
	a.Body = redfishapi.Readable(a.Body)
	return a, err
}

// send makes one request and gives whatever is answered.
func (l *conn) send(ctx context.Context, method, path string, payload any) (providers.Answer, error) {
	r := providers.Request{Method: method, URL: l.base + path, Header: l.header()}
	if payload != nil {
		body, err := json.Marshal(payload)
		if err != nil {
			return providers.Answer{}, providers.Problemf(fencing.Failed, "%s %s: the request cannot be encoded", method, path)
		}
		r.Body = body
		r.Header.Set("Content-Type", "application/json")
	}
	a, err := l.exchange(ctx, r)
	if err != nil {
		kind, words := providers.ExplainHTTP(err)
		return a, providers.Problemf(kind, "%s %s: %s", method, path, words)
	}
	l.trustedUntil = a.TrustedUntil
	return a, nil
}

// sendOn is send for what is no GET, and follows an endpoint that wants the same path
// with a slash, or without: it has done nothing yet.
func (l *conn) sendOn(ctx context.Context, method, path string, payload any) (providers.Answer, error) {
	a, err := l.send(ctx, method, path, payload)
	if to := slashOf(l.endpoint, a, path); err == nil && to != "" {
		return l.send(ctx, method, to, payload)
	}
	return a, err
}

// get reads a resource. Redirects are followed on the endpoint itself only.
func (l *conn) get(ctx context.Context, path string) (providers.Answer, error) {
	for range maxRedirects + 1 {
		a, err := l.send(ctx, http.MethodGet, path, nil)
		if err != nil {
			return a, err
		}
		to, host, redirected := redirectTarget(l.endpoint, a)
		switch {
		case a.Status == http.StatusOK:
			return a, nil
		case !redirected:
			return a, responseProblem("GET "+path, a, l.now())
		case to == "":
			return a, redirectProblem("GET "+path, a.Status, host)
		}
		path = to
	}
	return providers.Answer{}, providers.Problemf(fencing.Malformed, "GET %s: redirect loop", path)
}

func redirectProblem(what string, status int, host string) *providers.Problem {
	return providers.Problemf(fencing.Failed, "%s: HTTP %d redirects to %s; nodefence does not send credentials to another endpoint: set the machine's address to the right host", what, status, host)
}

// clean removes from text of the outside what must not leave the driver (S13),
// in the forms in which an endpoint could send it back.
func (l *conn) redact(text string) string {
	return redactSecrets(text, l.creds, l.token)
}

func redactSecrets(text string, c providers.Credentials, token string) string {
	secrets := []string{token}
	if c.Password != "" {
		inJSON, _ := json.Marshal(c.Password)
		secrets = append(secrets,
			base64.StdEncoding.EncodeToString([]byte(c.Username+":"+c.Password)),
			strings.Trim(string(inJSON), `"`), url.QueryEscape(c.Password), url.PathEscape(c.Password), c.Password)
	}
	for _, s := range secrets {
		if s != "" {
			text = strings.ReplaceAll(text, s, "[redacted]")
		}
	}
	return text
}

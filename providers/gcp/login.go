package gcp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"cloud.google.com/go/auth"
	"cloud.google.com/go/auth/credentials"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// scope is what a token is for; what it permits, the roles of the account say.
const scope = "https://www.googleapis.com/auth/compute"

// login gets the tokens of one identity. The SDK keeps and renews them, but lets callers wait
// for each other without regard to anybody's deadline: so here one asks at a time, and who has
// no time left goes.
type login struct {
	user, key string
	client    *http.Client
	lock      chan struct{} // holds one value while somebody asks; guards creds
	creds     *auth.Credentials
}

// logins are those of all identities that are in use, by their user name.
type logins struct {
	client *http.Client

	mu    sync.Mutex
	known map[string]*login
}

// of gives the login for the credentials of a machine. A key that was changed makes a new one.
func (l *logins) of(c providers.Credentials) *login {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known := l.known[c.Username]; known != nil && known.key == c.Password {
		return known
	}
	made := &login{user: c.Username, key: c.Password, client: l.client, lock: make(chan struct{}, 1)}
	l.known[c.Username] = made
	return made
}

// token gives one that is valid.
func (l *login) token(ctx context.Context) (string, error) {
	select {
	case l.lock <- struct{}{}:
		defer func() { <-l.lock }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if l.creds == nil {
		creds, err := l.find(ctx)
		if err != nil {
			return "", err
		}
		l.creds = creds
	}
	t, err := l.creds.Token(ctx)
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		return "", explainLogin(err, l.key)
	}
	return t.Value, nil
}

// find makes the SDK's credentials.
func (l *login) find(ctx context.Context) (*auth.Credentials, error) {
	opts := &credentials.DetectOptions{Scopes: []string{scope}, Client: l.client, DisableAsyncRefresh: true}
	if l.user == "" {
		return ambient(ctx, opts)
	}
	var file struct {
		Email string `json:"client_email"`
	}
	if json.Unmarshal([]byte(l.key), &file) != nil || file.Email == "" {
		return nil, providers.Problemf(fencing.Misconfigured, "the password is not a service account key file: use the JSON file exactly as downloaded")
	}
	if file.Email != l.user {
		return nil, providers.Problemf(fencing.Misconfigured, "the key file belongs to a different service account than the username")
	}
	creds, err := credentials.NewCredentialsFromJSON(credentials.ServiceAccount, []byte(l.key), opts)
	if err != nil {
		// The error may quote the file.
		return nil, providers.Problemf(fencing.Misconfigured, "the service account key file is unusable: download a new one")
	}
	return creds, nil
}

// ambient is what the SDK finds by itself. Outside of Google's cloud it may look for a
// metadata server for some seconds, whatever the context says.
func ambient(ctx context.Context, opts *credentials.DetectOptions) (*auth.Credentials, error) {
	type result struct {
		creds *auth.Credentials
		err   error
	}
	done := make(chan result, 1)
	go func() {
		creds, err := credentials.DetectDefault(opts)
		done <- result{creds, err}
	}()
	select {
	case r := <-done:
		if r.err != nil {
			return nil, providers.Problemf(fencing.Unauthorized, "no Google credentials found: assign a workload identity to the pod's ServiceAccount, or configure a Secret for the provider: %v", r.err)
		}
		return r.creds, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// noToken explains why there is none.
func explainLogin(err error, key string) *providers.Problem {
	var answer *auth.Error
	if !errors.As(err, &answer) || answer.Response == nil {
		kind, words := providers.ExplainHTTP(err)
		return providers.Problemf(kind, "log in to Google: %s", providers.WithoutSecrets(words, key))
	}
	kind := fencing.Unauthorized
	if answer.Temporary() {
		kind = fencing.Busy
	}
	words := fmt.Sprintf("HTTP status %d", answer.Response.StatusCode)
	var body struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	if json.Unmarshal(answer.Body, &body) == nil && body.Code != "" {
		words = body.Code + ": " + body.Description
	}
	return providers.Problemf(kind, "Google rejected the login: %s", providers.WithoutSecrets(words, key))
}

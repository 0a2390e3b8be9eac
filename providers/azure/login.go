package azure

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"golang.org/x/sync/semaphore"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
)

// renewBefore is how long before its expiry a token is renewed.
const renewBefore = 5 * time.Minute

// login fetches and caches the token of one identity. The SDK's credentials block each other
// regardless of deadlines, and some cache nothing, so login serializes them with a cancellable
// lock.
type login struct {
	secret        string
	newCredential func(policy.ClientOptions) (azcore.TokenCredential, error)
	opts          policy.ClientOptions
	lock          *semaphore.Weighted // guards the fields below
	cred          azcore.TokenCredential
	net           *errorRecorder
	token         azcore.AccessToken
}

// loginCache contains the login of each identity in use, by username.
type loginCache struct {
	opts options
	send policy.Transporter

	mu    sync.Mutex
	known map[string]*login
}

// of returns the login for c. A changed secret gets a new login.
func (l *loginCache) of(c providers.Credentials) *login {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known := l.known[c.Username]; known != nil && known.secret == c.Password {
		return known
	}
	made := &login{secret: c.Password, lock: semaphore.NewWeighted(1), net: &errorRecorder{to: l.send}, newCredential: l.ambient}
	made.opts = clientOptions(l.opts, made.net)
	if c.Username != "" {
		made.newCredential = func(o policy.ClientOptions) (azcore.TokenCredential, error) {
			return azidentity.NewClientSecretCredential(l.opts.Tenant, c.Username, c.Password, &azidentity.ClientSecretCredentialOptions{
				ClientOptions: o, DisableInstanceDiscovery: l.opts.Authority != "",
			})
		}
	}
	l.known[c.Username] = made
	return made
}

// ambient returns the SDK's default credential chain.
func (l *loginCache) ambient(o policy.ClientOptions) (azcore.TokenCredential, error) {
	return azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		ClientOptions: o, TenantID: l.opts.Tenant, DisableInstanceDiscovery: l.opts.Authority != "",
	})
}

// GetToken implements azcore.TokenCredential.
func (l *login) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	if err := l.lock.Acquire(ctx, 1); err != nil {
		return azcore.AccessToken{}, err
	}
	defer l.lock.Release(1)
	if o.Claims == "" && time.Until(l.token.ExpiresOn) > renewBefore {
		return l.token, nil
	}
	if l.cred == nil {
		cred, err := l.newCredential(l.opts)
		if err != nil {
			return azcore.AccessToken{}, providers.Problemf(fencing.Misconfigured, "the Azure credentials cannot be used: %s", providers.WithoutSecrets(err.Error(), l.secret))
		}
		l.cred = cred
	}
	l.net.err = nil
	token, err := l.cred.GetToken(ctx, o)
	if err != nil {
		if ctx.Err() != nil {
			return azcore.AccessToken{}, ctx.Err()
		}
		return azcore.AccessToken{}, l.explainError(err)
	}
	l.token = token
	return token, nil
}

// explainError converts a login error to a Problem.
func (l *login) explainError(err error) *providers.Problem {
	var failed *azidentity.AuthenticationFailedError
	switch {
	case !errors.As(err, &failed):
		return providers.Problemf(fencing.Unauthorized, "no Azure credentials found: assign a workload identity to the pod's ServiceAccount, or configure a Secret for the provider: %s", providers.WithoutSecrets(err.Error(), l.secret))
	case failed.RawResponse == nil && l.net.err != nil:
		return cloudapi.TransportProblem("log in to Azure", l.net.err, l.secret)
	case failed.RawResponse == nil:
		return providers.Problemf(fencing.Failed, "log in to Azure: %s", providers.WithoutSecrets(err.Error(), l.secret))
	}
	kind := fencing.Unauthorized
	if s := failed.RawResponse.StatusCode; s == http.StatusTooManyRequests || s >= http.StatusInternalServerError {
		kind = fencing.Busy
	}
	words := fmt.Sprintf("HTTP status %d", failed.RawResponse.StatusCode)
	var answer struct {
		Description string `json:"error_description"`
	}
	if decode(failed.RawResponse, &answer) == nil && answer.Description != "" {
		// The rest is only useful to Microsoft's support.
		words, _, _ = strings.Cut(answer.Description, " Trace ID:")
	}
	p := providers.Refusedf(kind, "Azure rejected the login: %s", providers.WithoutSecrets(words, l.secret))
	if failed.RawResponse.StatusCode == http.StatusTooManyRequests {
		p.Throttled, p.RetryAfter = true, providers.RetryAfter(failed.RawResponse.Header, time.Now())
	}
	return p
}

// errorRecorder keeps the last transport error, which the SDK's login errors contain only as text.
type errorRecorder struct {
	to  policy.Transporter
	err error
}

// Do sends one request.
func (e *errorRecorder) Do(r *http.Request) (*http.Response, error) {
	resp, err := e.to.Do(r)
	e.err = err
	return resp, err
}

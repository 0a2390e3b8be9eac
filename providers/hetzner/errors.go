package hetzner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
)

const notFoundAdvice = "check the project or account. Hetzner stops listing a deleted server immediately. Not found does not mean powered off"

// codes maps Hetzner's error codes to a kind and a remedy
// (https://docs.hetzner.cloud/reference/cloud#errors).
var codes = map[hcloud.ErrorCode]struct {
	kind   fencing.FailureKind
	advice string
}{
	hcloud.ErrorCodeUnauthorized:        {fencing.Unauthorized, "the API token is wrong, or was deleted"},
	hcloud.ErrorCodeForbidden:           {fencing.Forbidden, "the API token needs Read & Write permission"},
	"token_readonly":                    {fencing.Forbidden, "the API token needs Read & Write permission"},
	hcloud.ErrorCodeNotFound:            {fencing.NotFound, notFoundAdvice},
	hcloud.ErrorCodeRateLimitExceeded:   {fencing.Busy, "the project has exceeded Hetzner's rate limit, which all its clients share"},
	hcloud.ErrorCodeLocked:              {fencing.Busy, "another action is in progress; this is temporary"},
	hcloud.ErrorCodeConflict:            {fencing.Busy, "this is temporary"},
	hcloud.ErrorCodeMaintenance:         {fencing.Busy, "this is temporary"},
	hcloud.ErrorCodeResourceUnavailable: {fencing.Busy, "Hetzner currently has no capacity for the server"},
}

// explainCloud converts an SDK error to a Problem without secrets.
func explainCloud(ctx context.Context, op string, resp *hcloud.Response, err error, secret string, now time.Time) *providers.Problem {
	var api hcloud.Error
	var syntax *json.SyntaxError
	var wrongType *json.UnmarshalTypeError
	var long *http.MaxBytesError
	p := &providers.Problem{Kind: fencing.Failed}
	switch {
	case ctx.Err() != nil:
		// A response truncated by the deadline looks malformed.
		p.Kind = fencing.TimedOut
		p.Text = op + ": no complete response within the deadline"
	case errors.As(err, &api):
		p.Text = fmt.Sprintf("%s: %s: %s", op, api.Code, providers.Sanitize(api.Message))
		p.Code, p.Throttled = string(api.Code), api.Code == hcloud.ErrorCodeRateLimitExceeded
		if known, ok := codes[api.Code]; ok {
			p.Kind = known.kind
			p.Text += "; " + known.advice
		}
	case errors.Is(err, hcloud.ErrStatusCode):
		p.Text = fmt.Sprintf("%s: HTTP %d without a Hetzner error message: a proxy responded, or the API has an outage", op, resp.StatusCode)
		switch {
		case resp.StatusCode == http.StatusServiceUnavailable, resp.StatusCode == http.StatusTooManyRequests:
			p.Kind, p.Throttled = fencing.Busy, resp.StatusCode == http.StatusTooManyRequests
		case resp.StatusCode < 400:
			p.Kind = fencing.Malformed
		}
	case errors.As(err, &syntax), errors.As(err, &wrongType), errors.As(err, &long):
		p.Kind, p.Text = fencing.Malformed, op+": the response came from a proxy or another service instead of Hetzner's API: "+err.Error()
	default:
		p = cloudapi.TransportProblem(op, err)
	}
	if resp != nil && resp.Response != nil && resp.StatusCode >= http.StatusMultipleChoices {
		// After a server error, a command may have been executed.
		p.Refused, p.RetryAfter = resp.StatusCode < http.StatusInternalServerError, providers.RetryAfter(resp.Header, now)
	}
	p.Text = providers.WithoutSecrets(p.Text, secret)
	return p
}

package nutanix

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// unauthorizedBackoff is the minimum pause after a rejected login.
const unauthorizedBackoff = time.Minute

// messages is the API's list of errors.
type messages []struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (all messages) String() string {
	var words []string
	for _, m := range all {
		words = append(words, strings.TrimSpace(m.Code+" "+m.Message))
	}
	return strings.Join(words, "; ")
}

func malformed(op string) error {
	return providers.Problemf(fencing.Malformed, "%s: the response is not a valid Prism Central response", op)
}

// explainStatus converts an error response to a Problem, whose text may quote it.
func explainStatus(op string, a providers.Response, now time.Time) *providers.Problem {
	p := providers.Problemf(fencing.Failed, "%s: %d %s", op, a.Status, http.StatusText(a.Status))
	p.Refused = a.Status < http.StatusInternalServerError
	p.RetryAfter = providers.RetryAfter(a.Header, now)
	var body envelope[struct {
		Error messages `json:"error"`
	}]
	_ = json.Unmarshal(a.Body, &body) // gateways use other error formats
	words := body.Data.Error.String()
	switch {
	case a.Status == http.StatusUnauthorized:
		p.Kind = fencing.Unauthorized
		p.Text += ": correct the credentials; for an API key, the username is " + keyHeader
		p.RetryAfter = max(p.RetryAfter, unauthorizedBackoff)
	case a.Status == http.StatusForbidden:
		p.Kind = fencing.Forbidden
		p.Text += ": see docs/providers/nutanix.md for the required roles"
	case a.Status == http.StatusTooManyRequests:
		p.Kind, p.Throttled = fencing.Busy, true
	case a.Status == http.StatusServiceUnavailable, a.Status == http.StatusConflict, a.Status == http.StatusPreconditionFailed:
		p.Kind = fencing.Busy
	case a.Status == http.StatusNotFound && words != "":
		p.Kind = fencing.NotFound
	case a.Status == http.StatusNotFound, a.Status < http.StatusBadRequest:
		p.Kind = fencing.Malformed
		p.Text += ": Prism Central 2024.3 or later is required; Prism Element is not supported"
	}
	if words != "" {
		p.Text += " (" + words + ")"
	}
	return p
}

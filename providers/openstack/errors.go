package openstack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
)

const notFoundAdvice = "check the region and the application credential's project. Nova stops listing a deleted server even if it is still running on an unreachable host. Not found does not mean powered off"

// unauthorized is the Problem.Code of a 401.
const unauthorized = "401"

// diagnosis is the kind and remedy of an HTTP status.
type diagnosis struct {
	kind   fencing.FailureKind
	advice string
}

// The same status means different things to Keystone and to Nova.
var (
	keystoneStatuses = map[int]diagnosis{
		http.StatusUnauthorized: {fencing.Unauthorized, "the application credential is wrong or has expired"},
		http.StatusForbidden:    {fencing.Forbidden, "Keystone or a proxy does not allow this login: ask the cloud's operator"},
		http.StatusNotFound:     {fencing.Unauthorized, "the application credential does not exist, or options.authURL does not point to Keystone"},
	}
	novaStatuses = map[int]diagnosis{
		http.StatusUnauthorized: {fencing.Unauthorized, "the application credential is wrong or has expired, or its access rules do not allow this call; " +
			"the rules need the project ID if Nova's URL has one, and work only if Nova sets [keystone_authtoken] service_type"},
		http.StatusForbidden:     {fencing.Forbidden, "the application credential lacks a role: stopping and starting need --role member, and reading needs --role reader"},
		http.StatusNotFound:      {fencing.NotFound, notFoundAdvice},
		http.StatusNotAcceptable: {fencing.Failed, "Nova is older than microversion " + microversion},
	}
)

// explain converts an SDK error to a Problem without secrets.
func explain(ctx context.Context, op string, err error, statuses map[int]diagnosis, now time.Time, secrets ...string) *providers.Problem {
	var done *providers.Problem
	var answer gophercloud.ErrUnexpectedResponseCode
	p := &providers.Problem{}
	switch {
	case errors.As(err, &done):
		return done
	case ctx.Err() != nil:
		// A response truncated by the deadline looks malformed.
		p.Kind = fencing.TimedOut
		p.Text = op + ": no complete response within the deadline"
	case errors.As(err, &answer):
		p = explainStatus(op, answer, statuses, now)
	case isNoJSON(err):
		p.Kind, p.Text = fencing.Malformed, op+": the response came from a proxy or another service instead of OpenStack's API: "+err.Error()
	default:
		p = cloudapi.TransportProblem(op, err)
	}
	p.Text = providers.WithoutSecrets(p.Text, secrets...)
	return p
}

func explainStatus(op string, answer gophercloud.ErrUnexpectedResponseCode, statuses map[int]diagnosis, now time.Time) *providers.Problem {
	p := &providers.Problem{Kind: fencing.Failed, Code: strconv.Itoa(answer.Actual)}
	p.Refused = answer.Actual < http.StatusInternalServerError // otherwise a command may have been executed
	p.Text = fmt.Sprintf("%s: HTTP %d: %s", op, answer.Actual, message(answer.Body))
	switch known, ok := statuses[answer.Actual]; {
	case ok:
		p.Kind = known.kind
		p.Text += "; " + known.advice
	case answer.Actual == http.StatusTooManyRequests, answer.Actual == http.StatusRequestEntityTooLarge: // 413 on old clouds
		p.Kind, p.Throttled = fencing.Busy, true
		p.Text += "; the cloud is throttling the account"
	case answer.Actual == http.StatusServiceUnavailable,
		answer.Actual == http.StatusConflict && strings.Contains(p.Text, "in task_state"): // such as a backup or a migration
		p.Kind = fencing.Busy
		p.Text += "; this is temporary"
	case answer.Actual < http.StatusBadRequest:
		p.Kind = fencing.Malformed
		p.Text += "; a proxy or another service responded, or the address is outdated"
	}
	if p.Kind == fencing.Busy {
		p.RetryAfter = providers.RetryAfter(answer.ResponseHeader, now)
	}
	return p
}

// message extracts the text of an error response. OpenStack wraps it in an object whose name
// depends on the error.
func message(body []byte) string {
	var wrapped map[string]struct {
		Message string `json:"message"`
	}
	if json.Unmarshal(body, &wrapped) == nil {
		for _, e := range wrapped {
			if e.Message != "" {
				return strings.TrimSuffix(providers.Sanitize(e.Message), ".")
			}
		}
	}
	return fencing.Truncate(providers.Sanitize(string(body)), 120)
}

func isNoJSON(err error) bool {
	var syntax *json.SyntaxError
	var wrongType *json.UnmarshalTypeError
	var long *http.MaxBytesError
	return errors.As(err, &syntax) || errors.As(err, &wrongType) || errors.As(err, &long) || strings.HasPrefix(err.Error(), "expected response key")
}

// mayAffectSome reports whether err may concern only some servers. If a cell is down, Nova omits its servers from a
// list, or fails the whole list if list_records_by_skipping_down_cells is off.
func mayAffectSome(err error) bool {
	var p *providers.Problem
	return errors.As(err, &p) && p.Code == "500"
}

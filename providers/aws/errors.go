package aws

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// codes maps EC2's error codes to a kind and a remedy
// (https://docs.aws.amazon.com/AWSEC2/latest/APIReference/errors-overview.html).
var codes = map[string]struct {
	kind   fencing.FailureKind
	advice string
}{
	"AuthFailure":                  {fencing.Unauthorized, "correct the credentials, or use the pod's role"},
	"InvalidClientTokenId":         {fencing.Unauthorized, "the access key does not exist: correct the credentials"},
	"SignatureDoesNotMatch":        {fencing.Unauthorized, "correct the secret access key"},
	"IncompleteSignature":          {fencing.Unauthorized, "correct the credentials"},
	"MissingAuthenticationToken":   {fencing.Unauthorized, "configure credentials, or assign a role to the pod"},
	"UnrecognizedClientException":  {fencing.Unauthorized, "correct the credentials"},
	"ExpiredToken":                 {fencing.Unauthorized, "the credentials have expired: the Secret must contain a long-term access key"},
	"ExpiredTokenException":        {fencing.Unauthorized, "the credentials have expired: the Secret must contain a long-term access key"},
	"RequestExpired":               {fencing.Unauthorized, "the credentials have expired, or this host's clock is wrong"},
	"OptInRequired":                {fencing.Unauthorized, "the account has not enabled this region or service"},
	"Blocked":                      {fencing.Unauthorized, "AWS has blocked the account"},
	"UnauthorizedOperation":        {fencing.Forbidden, "add the action to the role's policy; see docs/providers/aws.md"},
	"AccessDenied":                 {fencing.Forbidden, "add the action to the role's policy; see docs/providers/aws.md"},
	"InvalidInstanceID.NotFound":   {fencing.NotFound, notFoundAdvice},
	"InvalidInstanceID.Malformed":  {fencing.Misconfigured, "correct the machine's address"},
	"InsufficientInstanceCapacity": {fencing.Busy, "the zone currently has no capacity for this instance type"},
	"ServiceUnavailable":           {fencing.Busy, "this is temporary"},
	"Unavailable":                  {fencing.Busy, "this is temporary"},
}

const notFoundAdvice = "check the region and account. EC2 stops listing a terminated instance within an hour. Not found does not mean powered off"

// explain converts an SDK error to a Problem without secrets.
func explain(op string, err error, secret string, now time.Time) *providers.Problem {
	var done *providers.Problem
	if errors.As(err, &done) {
		return done
	}
	var api smithy.APIError
	if !errors.As(err, &api) {
		return explainNetwork(op, err, secret)
	}
	p := &providers.Problem{Kind: fencing.Failed, Code: api.ErrorCode()}
	message, _, _ := strings.Cut(api.ErrorMessage(), " Encoded authorization failure message:")
	p.Text = fmt.Sprintf("%s: %s: %s", op, p.Code, strings.TrimSuffix(message, "."))
	if known, ok := codes[p.Code]; ok {
		p.Kind = known.kind
		p.Text += "; " + known.advice
	}
	status := 0
	var answer *smithyhttp.ResponseError
	if errors.As(err, &answer) && answer.Response != nil && answer.Response.Response != nil {
		status, p.RetryAfter = answer.HTTPStatusCode(), providers.RetryAfter(answer.Response.Header, now)
	}
	switch _, throttled := retry.DefaultThrottleErrorCodes[p.Code]; {
	case throttled, status == http.StatusTooManyRequests:
		p.Kind, p.Throttled = fencing.Busy, true
		p.Text += "; the account has exceeded EC2's rate limit, which all its clients share"
	case status == http.StatusServiceUnavailable && p.Kind == fencing.Failed:
		p.Kind = fencing.Busy
	}
	// EC2 reports its rate limit with 503. After any other server error, a command may have been executed.
	p.Refused = p.Throttled || status < http.StatusInternalServerError
	p.Text = providers.WithoutSecrets(p.Text, secret)
	return p
}

// explainNetwork converts an error that is not an EC2 error response.
func explainNetwork(op string, err error, secret string) *providers.Problem {
	var unreadable *smithy.DeserializationError
	kind, words := providers.ExplainHTTP(err)
	if kind == fencing.Failed && errors.As(err, &unreadable) {
		kind = fencing.Malformed
		words = "the response is truncated, or came from a proxy or another service instead of EC2: " + unreadable.Err.Error()
	}
	return providers.Problemf(kind, "%s: %s", op, providers.WithoutSecrets(words, secret)).CausedBy(err)
}

// explainLogin converts an error of the SDK's credential chain. The chain falls back to the instance profile if the pod has no role,
// so a metadata service that does not respond is no outage.
func explainLogin(err error, instanceProfile bool) *providers.Problem {
	kind, _ := providers.ExplainHTTP(err)
	unreachable := kind == fencing.Unreachable || kind == fencing.TimedOut
	switch {
	case unreachable && !instanceProfile:
		return providers.Problemf(fencing.Busy, "STS or the Pod Identity agent does not respond; if this lasts, check that the pod can reach it: %v", err)
	case kind == fencing.Failed && temporary(err):
		return providers.Problemf(fencing.Busy, "AWS cannot issue credentials at the moment: %v", err)
	case kind == fencing.Failed:
		kind = fencing.Unauthorized
	}
	return providers.Problemf(kind, "no AWS credentials found: assign a role to the pod's ServiceAccount, or configure a Secret for the provider: %v", err)
}

// temporary reports whether a source of credentials has failed or is throttling, as opposed to rejecting the login.
func temporary(err error) bool {
	return retry.IsErrorRetryables(append([]retry.IsErrorRetryable{
		retry.RetryableHTTPStatusCode{Codes: map[int]struct{}{http.StatusTooManyRequests: {}}},
		retry.RetryableErrorCode{Codes: map[string]struct{}{"IDPCommunicationError": {}}}, // STS cannot reach the cluster's OIDC provider.
	}, retry.DefaultRetryables...)).IsErrorRetryable(err).Bool()
}

// mayAffectSome reports whether err may concern only some instances of a call.
func mayAffectSome(err error) bool {
	var p *providers.Problem
	return errors.As(err, &p) && strings.HasPrefix(p.Code, "InvalidInstanceID.")
}

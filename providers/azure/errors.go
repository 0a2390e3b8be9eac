package azure

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
)

const (
	notFoundAdvice = "check the address, and that the identity belongs to the same directory. Not found does not mean powered off"
	capacityAdvice = "Azure currently has no capacity for the machine"
	versionAdvice  = "this cloud does not support the requested API version: set options.apiVersion to a supported one"
	roleAdvice     = "assign the identity a role with this action; see docs/providers/azure.md"
)

// codes maps Azure's error codes to a kind and a remedy
// (https://learn.microsoft.com/azure/azure-resource-manager/troubleshooting/common-deployment-errors).
var codes = map[string]struct {
	kind   fencing.FailureKind
	advice string
}{
	"AuthorizationFailed":               {fencing.Forbidden, roleAdvice},
	"LinkedAuthorizationFailed":         {fencing.Forbidden, roleAdvice},
	"DenyAssignmentAuthorizationFailed": {fencing.Forbidden, "a deny assignment protects the resource group, for example AKS node resource group lockdown"},
	"ScopeLocked":                       {fencing.Forbidden, "remove the lock from the machine or its resource group"},
	"InvalidAuthenticationTokenTenant":  {fencing.Unauthorized, "the subscription and the identity belong to different directories"},
	"ExpiredAuthenticationToken":        {fencing.Unauthorized, "check this host's clock"},
	"NoRegisteredProviderFound":         {fencing.Misconfigured, versionAdvice},
	"InvalidResourceType":               {fencing.Misconfigured, versionAdvice},
	"InvalidApiVersionParameter":        {fencing.Misconfigured, versionAdvice},
	"ResourceNotFound":                  {fencing.NotFound, notFoundAdvice},
	"ResourceGroupNotFound":             {fencing.NotFound, notFoundAdvice},
	"SubscriptionNotFound":              {fencing.NotFound, notFoundAdvice},
	"ParentResourceNotFound":            {fencing.NotFound, notFoundAdvice},
	"NotFound":                          {fencing.NotFound, notFoundAdvice},
	"AllocationFailed":                  {fencing.Busy, capacityAdvice},
	"ZonalAllocationFailed":             {fencing.Busy, capacityAdvice},
	"OverconstrainedAllocationRequest":  {fencing.Busy, capacityAdvice},
	"SkuNotAvailable":                   {fencing.Busy, capacityAdvice},
}

// statuses classifies errors whose code is not in codes.
var statuses = map[int]fencing.FailureKind{
	http.StatusUnauthorized:       fencing.Unauthorized,
	http.StatusForbidden:          fencing.Forbidden,
	http.StatusTooManyRequests:    fencing.Busy,
	http.StatusServiceUnavailable: fencing.Busy,
}

// explain converts an SDK error to a Problem without secrets.
func explain(op string, err error, secret string, now time.Time) *providers.Problem {
	var done *providers.Problem
	if errors.As(err, &done) {
		return done
	}
	var api *azcore.ResponseError
	if !errors.As(err, &api) {
		return cloudapi.TransportProblem(op, err, secret)
	}
	code := api.ErrorCode
	p := providers.Problemf(fencing.Failed, "%s: HTTP status %d, %s", op, api.StatusCode, code)
	if kind, ok := statuses[api.StatusCode]; ok {
		p.Kind = kind
	}
	p.Refused = code != "" && api.StatusCode < http.StatusInternalServerError
	var answer struct {
		Error struct {
			Message string `json:"message"`
		} `json:"error"`
	}
	if api.RawResponse != nil {
		p.RetryAfter = providers.RetryAfter(api.RawResponse.Header, now)
		if decode(api.RawResponse, &answer) == nil && answer.Error.Message != "" {
			p.Text += ": " + strings.TrimSuffix(answer.Error.Message, ".")
		}
	}
	if known, ok := codes[code]; ok {
		p.Kind = known.kind
		p.Text += "; " + known.advice
	}
	if api.StatusCode == http.StatusTooManyRequests {
		p.Kind = fencing.Busy
		p.Throttled = true
		p.Text += "; the subscription or the machine has exceeded Azure's rate limit, which all clients share"
	}
	p.Text = providers.WithoutSecrets(p.Text, secret)
	return p
}

// decode parses a response body that the SDK has already read.
func decode(r *http.Response, into any) error {
	body, err := runtime.Payload(r)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

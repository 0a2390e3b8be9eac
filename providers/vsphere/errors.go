package vsphere

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

func notFound(uuid string) *providers.Problem {
	return providers.Problemf(fencing.NotFound, "this account sees no virtual machine with the UUID %s: check that this is the right vCenter and that the "+
		"account has the Read-only role. Not found does not mean powered off", uuid)
}

// transportFailure is the Problem.Code of a call that got no SOAP response.
const transportFailure = "-"

// notAuthenticated is the fault for an expired session.
const notAuthenticated = "NotAuthenticated"

// unknownProperty is an older vCenter's fault for a newer property.
const unknownProperty = "InvalidProperty"

// faults classifies the faults that have a specific remedy
// (https://developer.broadcom.com/xapis/vsphere-web-services-api/latest/index-faults.html).
var faults = map[string]struct {
	kind   fencing.FailureKind
	advice string
}{
	"InvalidLogin":                 {fencing.Unauthorized, "correct the credentials; an expired password or a locked account causes the same error"},
	"InvalidLocale":                {fencing.Unauthorized, "correct the credentials"},
	"PasswordExpired":              {fencing.Unauthorized, "the password has expired: set a new one for the account"},
	"NoPermission":                 {fencing.Forbidden, "add the privilege to the account's role; see docs/providers/vsphere.md"},
	"RestrictedVersion":            {fencing.Forbidden, "the API of the free ESXi edition is read-only"},
	notAuthenticated:               {fencing.Unauthorized, "the session has ended"},
	"TaskInProgress":               {fencing.Busy, "another task is in progress on the machine"},
	"VmWareToolsUpgradeInProgress": {fencing.Busy, "this is temporary"},
	"TooManyHosts":                 {fencing.Busy, "this is temporary"},
	"HostNotConnected":             {fencing.Unreachable, "vCenter has no connection to the host"},
	"HostNotReachable":             {fencing.Unreachable, "vCenter has no connection to the host"},
	"HostCommunication":            {fencing.Unreachable, "vCenter has no connection to the host"},
	"ManagedObjectNotFound":        {fencing.NotFound, "the machine has just been deleted or re-registered. Not found does not mean powered off"},
}

// explain converts a govmomi error to a Problem without secrets.
func explain(what string, err error, secret string) *providers.Problem {
	var done *providers.Problem
	if errors.As(err, &done) {
		return done
	}
	if soap.IsSoapFault(err) {
		f := soap.ToSoapFault(err)
		return faultProblem(what, f.VimFault(), f.String, secret)
	}
	kind, text := providers.ExplainHTTP(err)
	var status *statusError
	var sent *url.Error // wraps net/http's errors, but not govmomi's
	switch {
	case errors.As(err, &status):
		p := status.problem(what)
		p.Text = providers.WithoutSecrets(p.Text, secret)
		return p
	case kind == fencing.Failed && !errors.As(err, &sent) && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		kind = fencing.Malformed
		text = "the response is truncated, or came from a proxy or another service instead of vSphere's API: " + text
	}
	p := &providers.Problem{Kind: kind, Text: what + ": " + providers.WithoutSecrets(text, secret), Code: transportFailure}
	return p.CausedBy(err)
}

// statusError is an HTTP status that SOAP does not use.
type statusError struct {
	status   int
	location string
	after    time.Duration
}

func (e *statusError) Error() string { return fmt.Sprintf("HTTP %d", e.status) }

func (e *statusError) problem(what string) *providers.Problem {
	p := &providers.Problem{Kind: fencing.Failed, Code: transportFailure, RetryAfter: e.after, Text: fmt.Sprintf("%s: HTTP %d", what, e.status)}
	switch {
	case e.status == http.StatusTooManyRequests:
		p.Kind, p.Code, p.Throttled, p.Refused = fencing.Busy, strconv.Itoa(e.status), true, true
		p.Text += ": a rate limit was exceeded"
	case e.status >= http.StatusBadGateway:
		// The session stays open, because vCenter may have no room for another.
		p.Kind, p.Code = fencing.Busy, strconv.Itoa(e.status)
		p.Text += ": vCenter is starting, has reached its session limit, or its API is down"
	case e.location != "":
		p.Text += fmt.Sprintf(" redirects to %s; nodefence does not send credentials to another host: set the machine's address to the right host", e.location)
	case e.status == http.StatusNotFound:
		p.Kind = fencing.Malformed
		p.Text += ": there is no vSphere API at this address"
	}
	return p
}

func taskProblem(what string, f types.LocalizedMethodFault, secret string) *providers.Problem {
	return faultProblem(what, f.Fault, f.LocalizedMessage, secret)
}

func faultProblem(what string, fault any, message, secret string) *providers.Problem {
	p := &providers.Problem{Kind: fencing.Failed, Code: "Fault", Text: what + ": "}
	if fault != nil {
		p.Code = reflect.Indirect(reflect.ValueOf(fault)).Type().Name()
	}
	// These faults do not show how far the host got.
	p.Refused = !slices.Contains([]string{"Fault", "SystemError", "HostCommunication", "Timedout"}, p.Code)
	p.Text += p.Code
	if message != "" {
		p.Text += ": " + strings.TrimSuffix(message, ".")
	}
	switch f := fault.(type) {
	case types.NoPermission:
		p.Text += " (" + f.PrivilegeId + ")"
	case *types.NoPermission:
		p.Text += " (" + f.PrivilegeId + ")"
	}
	p.Text = providers.WithoutSecrets(p.Text, secret) // a gap in the advice would reveal the password
	if known, ok := faults[p.Code]; ok {
		p.Kind = known.kind
		p.Text += "; " + known.advice
	}
	return p
}

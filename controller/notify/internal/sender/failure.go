package sender

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Failure says why a message was not accepted, and whether and when to retry.
type Failure struct {
	Text string
	// Refused is set if the service rejected the message or the credentials.
	Refused bool
	// Final is set if the service will never accept this message.
	Final bool
	// After is the delay that the service requested.
	After time.Duration
}

func (f Failure) Error() string { return f.Text }

// Errors that several services share.
var (
	ErrUntrusted   = errors.New("the service's certificate is not trusted")
	ErrTimeout     = errors.New("timed out waiting for a complete response")
	ErrUnreachable = errors.New("cannot connect: connection refused or unreachable network")
	ErrLookup      = errors.New("cannot connect: the DNS lookup failed")
	ErrProxy       = errors.New("cannot connect: the proxy is unreachable or refused the connection")
	ErrURL         = Failure{Text: "the URL is not a valid Shoutrrr URL; percent-encode any space, #, /, ? or % in a password, and see docs/notifications.md for examples", Refused: true}
	ErrUnconfirmed = Failure{Text: "unexpected response: the service did not confirm that it accepted the message"}
)

// AsFailure returns the Failure in err, or a temporary Failure with its text.
func AsFailure(err error) Failure {
	f, ok := errors.AsType[Failure](err)
	if !ok && err != nil {
		f.Text = err.Error()
	}
	return f
}

// StatusError returns nil for a 2xx status, and otherwise a Failure. final lists the statuses
// besides 413 with which the service rejects a message permanently.
func StatusError(a providers.Response, now time.Time, final ...int) error {
	f := Failure{Text: fmt.Sprintf("the service returned status %d (%s)", a.Status, http.StatusText(a.Status))}
	switch {
	case a.Status/100 == 2:
		return nil
	case a.Status == http.StatusRequestEntityTooLarge || slices.Contains(final, a.Status):
		f.Refused, f.Final = true, true
	case a.Status/100 != 4 || a.Status == http.StatusRequestTimeout || a.Status == http.StatusTooManyRequests:
		f.After = providers.RetryAfter(a.Header, now)
	default:
		f.Refused = true
	}
	return f
}

// RetryIfMentions makes a final rejection temporary if the response contains one of the
// lower-case words. They point to a key or a setting, which an operator can fix.
func RetryIfMentions(err error, a providers.Response, words ...string) error {
	f := AsFailure(err)
	if !f.Final || !slices.ContainsFunc(words, func(w string) bool { return bytes.Contains(bytes.ToLower(a.Body), []byte(w)) }) {
		return err
	}
	return Failure{Text: f.Text + ": check the channel's URL, and that the integration is enabled in the service", Refused: true}
}

// Some Shoutrrr services keep only the text of an error, so Redact has to match it.
var (
	statusText      = regexp.MustCompile(`(?i)(?:status(?: code)?|HTTP|response)[: "]{1,3}([1-5][0-9][0-9])\b`)
	unreachableText = regexp.MustCompile(`connection refused|no route to host|network is unreachable`)
	lookupText      = regexp.MustCompile(`DNS lookup failed|no such host`)
)

// Redact classifies a library's error and drops its text, which may quote a URL with a token (S13).
func Redact(err error) error {
	if f, ok := errors.AsType[Failure](err); ok {
		return f
	}
	if _, ok := providers.ExplainTLS(err); ok {
		return ErrUntrusted
	}
	switch kind := providers.ClassifyNetwork(err); {
	case lookupText.MatchString(err.Error()):
		return ErrLookup
	case isProxyError(err):
		return ErrProxy
	case kind == fencing.TimedOut, errors.Is(err, context.DeadlineExceeded):
		return ErrTimeout
	case kind == fencing.Unreachable, unreachableText.MatchString(err.Error()):
		return ErrUnreachable
	}
	if m := statusText.FindStringSubmatch(err.Error()); m != nil && m[1][0] != '2' {
		status, _ := strconv.Atoi(m[1]) // three digits
		return StatusError(providers.Response{Status: status}, time.Time{})
	}
	return errors.New("the service did not accept the message (the error is not shown because it may contain a secret)")
}

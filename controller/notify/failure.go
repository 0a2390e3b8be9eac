package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/textproto"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/router"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// failure is why a message was not taken, in words of our own, and what follows for the next try.
type failure struct {
	text string
	// refused is set when the service was reached and does not want the message, or us.
	refused bool
	// final is set when it will never take this message.
	final bool
	// after is how long the service asks to be left alone.
	after time.Duration
}

func (f failure) Error() string { return f.text }

// asFailure gives what is known of an error.
func asFailure(err error) failure {
	if f, ok := errors.AsType[failure](err); ok {
		return f
	}
	return failure{text: err.Error()}
}

// statusError judges an answer by its status; nil is success. never lists those with which this
// service refuses a message for good, as its documentation has them.
func statusError(a providers.Answer, now time.Time, never ...int) error {
	if a.Status >= 200 && a.Status <= 299 {
		return nil
	}
	f := failure{text: fmt.Sprintf("the service returned status %d (%s)", a.Status, http.StatusText(a.Status))}
	switch {
	case a.Status == http.StatusRequestEntityTooLarge || slices.Contains(never, a.Status):
		f.refused = true
		f.final = true
	case a.Status < 400 || a.Status > 499 || a.Status == http.StatusRequestTimeout || a.Status == http.StatusTooManyRequests:
		f.after = providers.RetryAfter(a.Header, now)
	default:
		f.refused = true
	}
	return f
}

// unlessAbout takes back that a refusal is for good when the answer has one of these words: then
// it is about a key or a setting, which somebody can mend, and not about the message.
func unlessAbout(err error, a providers.Answer, words ...string) error {
	if err == nil {
		return nil
	}
	f := asFailure(err)
	if !f.final || !slices.ContainsFunc(words, func(w string) bool { return bytes.Contains(bytes.ToLower(a.Body), []byte(w)) }) {
		return err
	}
	f.final = false
	f.text += ": check the channel's URL, and that the integration is enabled in the service"
	return f
}

// saidStatus finds the status in the words of shoutrrr's services.
var saidStatus = regexp.MustCompile(`(?i)(?:status(?: code)?|HTTP|response)[: "]{1,3}([1-5][0-9][0-9])\b`)

// unreachable is what Go says of a connection that was not made; some services hand on its
// words alone.
var unreachable = regexp.MustCompile(`connection refused|no such host|no route to host|network is unreachable`)

// What goes wrong before a service has said anything.
var (
	errUntrusted = errors.New("the service's certificate is not trusted")
	errLate      = errors.New("timed out waiting for a complete response")
	errURL       = failure{text: "the URL is not a valid Shoutrrr URL; see docs/notifications.md for examples", refused: true}
	errNowhere   = failure{text: "the URL has the invalid port 0", refused: true}
	errNobody    = errors.New("cannot connect: connection refused, unknown host or unreachable network")
)

// explain says what went wrong in words of our own: the error's may have the URL in them, and
// in that a token (S13).
func explain(err error) error {
	if f, ok := errors.AsType[failure](err); ok {
		return f
	}
	if _, ok := providers.ExplainTLS(err); ok {
		return errUntrusted
	}
	switch kind := providers.ClassifyNetwork(err); {
	case kind == fencing.TimedOut, errors.Is(err, context.DeadlineExceeded):
		return errLate
	case kind == fencing.Unreachable, unreachable.MatchString(err.Error()):
		return errNobody
	case errors.Is(err, router.ErrParseURLFailed), errors.Is(err, router.ErrUnknownService), errors.Is(err, router.ErrCustomURLsNotSupported),
		errors.Is(err, router.ErrCustomURLConversion), errors.Is(err, router.ErrInitializeFailed):
		return errURL
	}
	if mail, ok := errors.AsType[*textproto.Error](err); ok {
		return failure{text: fmt.Sprintf("the mail server rejected the message with code %d", mail.Code), refused: mail.Code >= 500}
	}
	if m := saidStatus.FindStringSubmatch(err.Error()); m != nil {
		status, _ := strconv.Atoi(m[1]) // three digits
		return statusError(providers.Answer{Status: status}, time.Time{})
	}
	return errors.New("the service did not accept the message (the error is not shown because it may contain a secret)")
}

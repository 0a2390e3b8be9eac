package providers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Problem is a classified failure inside a driver. It wraps no error, because an error chain could
// contain secrets.
type Problem struct {
	Kind fencing.FailureKind
	Text string
	// Code is the endpoint's error code, or empty.
	Code string
	// Refused is set if the request was certainly not executed.
	Refused bool
	// RetryAfter is the pause that the endpoint requested, or zero.
	RetryAfter time.Duration
	// Throttled is set if a rate limit rejected the request (fencing.Failure.Throttled).
	Throttled bool
	// HostLost and RestartExpected are as in fencing.Failure.
	HostLost, RestartExpected bool

	portClosed bool
}

// CausedBy records whether err is a refused connection (fencing.Failure.PortClosed), and returns p.
func (p *Problem) CausedBy(err error) *Problem {
	p.portClosed = errors.Is(err, syscall.ECONNREFUSED)
	return p
}

func (p *Problem) Error() string { return p.Text }

// Problemf returns a Problem with a formatted text.
func Problemf(kind fencing.FailureKind, format string, args ...any) *Problem {
	return &Problem{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// Refusedf is like Problemf, for a request that was certainly not executed.
func Refusedf(kind fencing.FailureKind, format string, args ...any) *Problem {
	p := Problemf(kind, format, args...)
	p.Refused = true
	return p
}

// LostHostf is like Problemf, for a hypervisor host that is out of contact. The text must name the host.
func LostHostf(kind fencing.FailureKind, format string, args ...any) *Problem {
	p := Problemf(kind, format, args...)
	p.HostLost = true
	return p
}

// ProblemOf converts any error to a Problem. The result is a copy that the caller may change.
func ProblemOf(err error) *Problem {
	var p *Problem
	switch {
	case errors.As(err, &p):
		own := *p
		return &own
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return Problemf(fencing.TimedOut, "no complete response within the deadline (%v)", err)
	}
	return Problemf(fencing.Failed, "%v", err).CausedBy(err)
}

// KindOf returns the kind of a driver's error, or NoFailure for nil.
func KindOf(err error) fencing.FailureKind {
	if err == nil {
		return fencing.NoFailure
	}
	return ProblemOf(err).Kind
}

// WithoutSecrets removes secrets from the message of an endpoint or a library.
func WithoutSecrets(text string, secrets ...string) string {
	for _, s := range secrets {
		if s != "" {
			text = strings.ReplaceAll(text, s, "…")
		}
	}
	return text
}

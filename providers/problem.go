package providers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Problem is a failure inside a driver, with its kind. It is text only: an error chain could
// carry secrets along.
type Problem struct {
	Kind fencing.FailureKind
	Text string
	// Code is the endpoint's own word or number for it, or empty.
	Code string
	// Refused is set when the endpoint itself has said no, so that nothing was done.
	Refused bool
	// RetryAfter is how long the endpoint asked to be left alone, or zero.
	RetryAfter time.Duration
	// Throttled is set if a rate limit rejected the request (fencing.Failure.Throttled).
	Throttled bool
}

func (p *Problem) Error() string { return p.Text }

// Problemf makes a problem.
func Problemf(kind fencing.FailureKind, format string, args ...any) *Problem {
	return &Problem{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// Refusedf makes a problem of which it is known that nothing was done.
func Refusedf(kind fencing.FailureKind, format string, args ...any) *Problem {
	p := Problemf(kind, format, args...)
	p.Refused = true
	return p
}

// ProblemOf gives any error of a driver the form of a problem, which is the caller's own.
func ProblemOf(err error) *Problem {
	var p *Problem
	switch {
	case errors.As(err, &p):
		own := *p
		return &own
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return Problemf(fencing.TimedOut, "no complete response within the deadline (%v)", err)
	}
	return Problemf(fencing.Failed, "%v", err)
}

// KindOf is the kind of a driver's failure, and NoFailure without one.
func KindOf(err error) fencing.FailureKind {
	if err == nil {
		return fencing.NoFailure
	}
	return ProblemOf(err).Kind
}

// WithoutSecrets takes secrets out of what an endpoint or a library has said.
func WithoutSecrets(text string, secrets ...string) string {
	for _, s := range secrets {
		if s != "" {
			text = strings.ReplaceAll(text, s, "…")
		}
	}
	return text
}

package providers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Error is a driver failure, classified for decisions and metrics.
type Error struct {
	Kind fencing.FailureKind
	// Op is the operation that failed, such as "read power state".
	Op string
	// Node and Address identify the machine.
	Node, Address string
	// RetryAfter is the pause that the endpoint requested, or zero.
	RetryAfter time.Duration
	// Throttled is set if a rate limit rejected the request (fencing.Failure.Throttled).
	Throttled bool
	// Err is the cause. Drivers build it only from parts that contain no secrets.
	Err error
}

// Error returns the node, machine, operation and cause.
func (e *Error) Error() string {
	return fmt.Sprintf("node %s, machine at %s: %s: %s: %v", e.Node, e.Address, e.Op, e.Kind, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Failure converts the error for a Reading.
func (e *Error) Failure() fencing.Failure {
	p := ProblemOf(e.Err)
	return fencing.Failure{
		Kind: e.Kind, Message: Sanitize(e.Op + ": " + e.Err.Error()),
		RetryAfter: e.RetryAfter, Throttled: e.Throttled, PortClosed: p.portClosed, HostLost: p.HostLost, RestartExpected: p.RestartExpected,
	}
}

// FailureOf converts any error for a Reading. It classifies errors other than *Error with
// ClassifyNetwork.
func FailureOf(err error) fencing.Failure {
	var e *Error
	if errors.As(err, &e) {
		return e.Failure()
	}
	return fencing.Failure{Kind: ClassifyNetwork(err), Message: Sanitize(err.Error()), PortClosed: ProblemOf(err).portClosed}
}

// ClassifyNetwork returns TimedOut or Unreachable for such network errors, and Failed for any other
// error.
func ClassifyNetwork(err error) fencing.FailureKind {
	var netErr net.Error
	var dns *net.DNSError
	var op *net.OpError
	switch {
	case err == nil:
		return fencing.NoFailure
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return fencing.TimedOut
	case errors.As(err, &dns):
		return fencing.Unreachable
	case errors.As(err, &netErr) && netErr.Timeout():
		return fencing.TimedOut
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return fencing.Unreachable
	case errors.As(err, &op) && op.Op == "dial":
		return fencing.Unreachable
	}
	return fencing.Failed
}

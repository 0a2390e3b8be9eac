package cli

import "fmt"

// Reported is a finding that people have read on the standard error already. Programs have not.
type Reported struct{ Err error }

// Error returns the message of the cause.
func (r Reported) Error() string { return r.Err.Error() }

// Unwrap gives the exit status, and the cause.
func (r Reported) Unwrap() []error { return []error{ExitStatus(ExitFindings), r.Err} }

// Exit statuses, as the help of each command documents them.
const (
	ExitFailure  = 1 // the command could not do its work
	ExitFindings = 2 // check: it did, and something is not as it must be
)

// ExitStatus ends the process with a status after the command has said why.
type ExitStatus int

// Error is never shown.
func (e ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

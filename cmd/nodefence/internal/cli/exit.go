package cli

import "fmt"

// Reported wraps a finding that was already printed to standard error. It still has to be written
// for -o json.
type Reported struct{ Err error }

// Error returns the message of the cause.
func (r Reported) Error() string { return r.Err.Error() }

// Unwrap returns the exit status and the cause.
func (r Reported) Unwrap() []error { return []error{ExitStatus(ExitFindings), r.Err} }

// Exit statuses, as documented in the help of each command.
const (
	ExitFailure  = 1 // the command failed
	ExitFindings = 2 // the command ran, and found a problem or was refused
)

// ExitStatus is an error that only sets the exit status. The command has already printed the
// reason.
type ExitStatus int

// Error returns a text that is never shown to users.
func (e ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

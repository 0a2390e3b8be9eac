package libvirt

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"io/fs"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Error codes of virterror.h (https://libvirt.org/html/libvirt-virterror.html#virErrorNumber).
const (
	codeOperationDenied  = 29
	codeNoDomain         = 42
	codeAuthFailed       = 45
	codeOperationTimeout = 68
	codeAuthCancelled    = 79
	codeResourceBusy     = 87
	codeAccessDenied     = 88
	codeAuthUnavailable  = 94
)

// The error codes that writeAccess tells apart, as Problem.Code.
const (
	noSupport       = "3"
	invalidArgument = "8"
	invalidXML      = "27"
	operationDenied = "29"
	unparsableXML   = "35"
)

var codes = map[uint32]struct {
	kind   fencing.FailureKind
	advice string
}{
	codeOperationDenied:  {fencing.Forbidden, "the socket is read-only: set options.socket to the read-write socket"},
	codeAccessDenied:     {fencing.Forbidden, "the daemon's access rules (access_drivers) deny this; see docs/providers/libvirt.md for the required permissions"},
	codeNoDomain:         {fencing.NotFound, notFoundAdvice},
	codeAuthFailed:       {fencing.Unauthorized, "the daemon rejected this authentication method: check auth_tls and auth_unix_rw in its configuration"},
	codeAuthCancelled:    {fencing.Unauthorized, "polkit requires interactive authentication: add the user to the libvirt group"},
	codeAuthUnavailable:  {fencing.Unauthorized, "polkit has no authentication agent: add the user to the libvirt group"},
	codeOperationTimeout: {fencing.Busy, "another operation has locked the domain"},
	codeResourceBusy:     {fencing.Busy, "this is temporary, unless the domain's process is stuck in the host's kernel"},
}

const notFoundAdvice = "check the host. A migrated or transient domain is no longer listed there. Not found does not mean powered off"

// daemonProblem classifies an error that the daemon returned.
func daemonProblem(code uint32, message string) *providers.Problem {
	p := providers.Problemf(fencing.Failed, "libvirt reports: %s (error %d)", providers.Sanitize(message), code)
	p.Code = strconv.FormatUint(uint64(code), 10)
	p.Refused = true
	if known, ok := codes[code]; ok {
		p.Kind = known.kind
		p.Text += "; " + known.advice
	}
	return p
}

// explain converts an error to a Problem without secrets. The context's error takes precedence.
func explain(ctx context.Context, at endpoint, err error, secret string) error {
	var done *providers.Problem
	var noTLS tls.RecordHeaderError
	var key *knownhosts.KeyError
	var file *fs.PathError
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.As(err, &done) {
		return done
	}
	if words, ok := providers.ExplainTLS(err); ok {
		return providers.Problemf(fencing.Untrusted, "%s: %s", at.host, words)
	}
	// Package ssh has no types for these errors.
	contains := func(words string) bool { return strings.Contains(err.Error(), words) }
	p := providers.Problemf(providers.ClassifyNetwork(err), "%s: %s", at.host, err).CausedBy(err)
	switch {
	case errors.As(err, &key) && len(key.Want) > 0:
		p = providers.Problemf(fencing.Untrusted, "%s presented an SSH host key that differs from options.knownHostsFile. The connection may be intercepted; only if the host was reinstalled, update the file", at.host)
	case errors.As(err, &key):
		p = providers.Problemf(fencing.Untrusted, "%s is not in options.knownHostsFile: verify the output of `ssh-keyscan` against the key on the host, then add it", at.host)
	case errors.As(err, &file):
		p = providers.Problemf(fencing.Misconfigured, "cannot read a file named in the options: %s", err)
	case contains("unable to authenticate"):
		return providers.Problemf(fencing.Unauthorized, "%s rejected the SSH login: correct the username, password or key", at.host)
	case contains("administratively prohibited"):
		p = providers.Problemf(fencing.Forbidden, "%s does not forward to the daemon's socket: the SSH server needs AllowStreamLocalForwarding yes", at.host)
	case contains("connect failed"), contains("open failed"):
		p = providers.Problemf(fencing.Unreachable, "%s accepted the SSH login, but the daemon's socket cannot be opened: check that libvirtd is running, "+
			"that this user can open the socket, that the SSH server has AllowTcpForwarding local or yes, and that options.socket is correct: %s", at.host, err)
	case errors.As(err, &noTLS):
		p = providers.Problemf(fencing.Malformed, "%s does not use TLS on this port", at.host)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		p = providers.Problemf(fencing.Failed, "%s closed the connection before its response was complete", at.host)
	}
	p.Text = providers.WithoutSecrets(p.Text, secret)
	return p
}

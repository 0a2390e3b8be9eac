package redfish

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/redfish"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// command is a type of Reset, and the states that it leads to.
type command struct {
	op     string
	reset  redfish.ResetType
	states []fencing.PowerState
}

// There are no other commands that would do: a graceful shutdown asks an operating
// system that may hang, and a restart or cycle starts the machine again.
var (
	forceOff = command{"power off", redfish.ForceOffResetType, []fencing.PowerState{fencing.Off}}
	turnOn   = command{"power on", redfish.OnResetType, []fencing.PowerState{fencing.On, fencing.PoweringOn}}
)

// PowerOff sends ForceOff.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.send(ctx, m, forceOff)
}

// PowerOn sends On.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.send(ctx, m, turnOn)
}

// send proves the identity and sends the command, in one session. The document that proves
// the machine is the one that names the command's target (S3, S5), and it is looked for among
// all systems, whatever was proved before.
func (d *driver) send(ctx context.Context, m providers.Machine, c command) error {
	return d.front.Command(ctx, m, c.op, func(ctx context.Context) error {
		return d.withSessionNow(ctx, m, func(ctx context.Context, l *conn) error {
			return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
				l.proved = cachedPath{}
				s, err := d.locate(ctx, l, m)
				if err != nil {
					return providers.Target{}, err
				}
				return providers.Target{
					Name: s.path, Identity: s.identity, Proof: "configure the machine's serial number, or set identity.allowUnproved for the group",
					Against: l.checkReset(ctx, s, c), Done: slices.Contains(c.states, s.power), Repeat: true, // it may be in a power cycle
					Send: func(ctx context.Context) error { return l.command(ctx, s, c) },
				}, nil
			})
		})
	})
}

// offers finds what stands against the command before it is sent.
func (l *conn) checkReset(ctx context.Context, s system, c command) error {
	if s.reset.target == "" {
		return providers.Problemf(fencing.Failed, "%s offers no Reset action; it may not be a separate machine, or the action may be hidden from this account", s.path)
	}
	if !s.reset.own(s.path) {
		return providers.Problemf(fencing.Malformed, "the Reset action of %s has the target %q, which does not belong to that system", s.path, clip(s.reset.target, 100))
	}
	allowed := s.reset.allowed
	if allowed == nil && s.reset.info != "" {
		// If it cannot be read, the command itself will tell.
		if a, err := l.get(ctx, s.reset.info); err == nil {
			allowed = parseActionInfo(a.Body)
		}
	}
	if allowed != nil && !slices.Contains(allowed, string(c.reset)) {
		return providers.Problemf(fencing.Failed, "the Reset action of %s does not offer %s, only %s; update the firmware, or use another provider for this machine", s.path, c.reset, clip(strings.Join(allowed, ", "), 150))
	}
	return nil
}

// command sends the command, once. It is sent a second time only after 412 or
// 428, which say that it was not carried out: some endpoints want the document's
// ETag, and some cannot bear one.
func (l *conn) command(ctx context.Context, s system, c command) error {
	if ctx.Err() != nil {
		return providers.Refusedf(fencing.TimedOut, "nothing was sent: no time was left for the command")
	}
	a, err := l.postReset(ctx, s, c, "")
	if to := slashOf(l.endpoint, a, s.reset.target); err == nil && to != "" {
		s.reset.target = to // nothing was done yet
		a, err = l.postReset(ctx, s, c, "")
	}
	if err == nil && s.etag != "" && (a.Status == http.StatusPreconditionFailed || a.Status == http.StatusPreconditionRequired) {
		a, err = l.postReset(ctx, s, c, s.etag)
	}
	if err != nil {
		return err
	}
	what := "POST " + s.reset.target + " " + string(c.reset)
	if _, host, redirected := redirectTarget(l.endpoint, a); redirected {
		return redirectProblem(what, a.Status, host)
	}
	switch a.Status {
	case http.StatusOK, http.StatusCreated, http.StatusAccepted, http.StatusNoContent:
		return nil
	}
	return responseProblem(what, a, l.now())
}

// postReset sends the command. The transport does not repeat a POST.
func (l *conn) postReset(ctx context.Context, s system, c command, etag string) (providers.Answer, error) {
	r := providers.Request{Method: http.MethodPost, URL: l.base + s.reset.target, Header: l.header()}
	r.Body = []byte(`{"ResetType":"` + string(c.reset) + `"}`)
	r.Header.Set("Content-Type", "application/json")
	if etag != "" {
		r.Header.Set("If-Match", etag)
	}
	a, err := l.exchange(ctx, r)
	if err == nil {
		l.commandSent = a.Status != http.StatusUnauthorized
		return a, nil
	}
	kind, words := providers.ExplainHTTP(err)
	var lost *providers.SendError
	p := providers.Problemf(kind, "POST %s: %s", s.reset.target, words)
	p.Refused = errors.As(err, &lost) && !lost.Sent
	l.commandSent = !p.Refused
	return a, p
}

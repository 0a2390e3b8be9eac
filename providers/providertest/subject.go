package providertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// canaryMark is in every password of the suite, and must appear in no result.
const canaryMark = "cAnArY"

// canary returns a password that fits IPMI's 16 bytes.
func canary(name string) string { return canaryMark + "-" + name }

var machines atomic.Uint32

// subject is one endpoint under test, with its driver.
type subject struct {
	h    Harness
	spec Spec
	end  *Endpoint
	m    providers.Machine
	// timeout bounds each call.
	timeout time.Duration
	// allowOpenSessions is set while a fault can prevent logging out.
	allowOpenSessions bool
	// sessionsBefore counts the sessions that were open before the call.
	sessionsBefore int
}

// start returns a new running machine behind a healthy endpoint.
func start(t *testing.T, h Harness) *subject {
	t.Helper()
	n := machines.Add(1)
	spec := Spec{
		UUID:     fmt.Sprintf("7c9e6679-7425-40de-944b-e07fc1f9%04x", n),
		Serial:   fmt.Sprintf("SN%06d", 480000+n),
		Operator: providers.Credentials{Username: "fencer", Password: canary("op")},
		Reader:   providers.Credentials{Username: "watcher", Password: canary("rd")},
	}
	s := &subject{h: h, spec: spec, end: h.Start(t, spec), timeout: h.Timeout}
	s.m = s.end.Machine
	s.m.Node = fmt.Sprintf("node-%d", n)
	s.m.Credentials = spec.Operator
	s.m.Expected.Identity = s.end.Identity
	if s.end.Identity.Empty() {
		s.m.Expected.Identity = fencing.Identity{UUID: spec.UUID, Serial: spec.Serial}
	}
	if h.Lacks[UUID] != "" {
		s.m.Expected.UUID = ""
	}
	if h.Lacks[Identity] != "" {
		s.m.AllowUnproved = true
	}
	return s
}

func (s *subject) read(t *testing.T) fencing.Reading {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), s.timeout)
	defer cancel()
	return s.readCtx(ctx, t)
}

func (s *subject) readCtx(ctx context.Context, t *testing.T) fencing.Reading {
	t.Helper()
	r := s.checkedRead(ctx, t, s.end.Driver)
	s.noSessions(t)
	return r
}

// checkedRead makes one reading and checks the invariants of all readings.
func (s *subject) checkedRead(ctx context.Context, t *testing.T, d providers.Driver) fencing.Reading {
	t.Helper()
	before := time.Now()
	r := d.Read(ctx, s.m)
	after := time.Now()
	s.checkDeadline(ctx, t, "Read", after)
	if r.AskedAt.Before(before) || r.AnsweredAt.After(after) || r.AskedAt.After(r.AnsweredAt) {
		t.Errorf("got AskedAt %v, AnsweredAt %v; want both in order between %v and %v", r.AskedAt, r.AnsweredAt, before, after)
	}
	if r.Failed() && r.Power != fencing.Unknown {
		t.Errorf("got failure %v with power state %v, want Unknown", r.Failure.Kind, r.Power)
	}
	if r.Power == fencing.Unknown && !r.Failed() {
		t.Errorf("got Unknown without a failure that explains it; raw %q", r.Raw)
	}
	if r.Failed() && len(strings.TrimSpace(r.Failure.Message)) < 10 {
		t.Errorf("failure %v has the message %q, want at least 10 characters", r.Failure.Kind, r.Failure.Message)
	}
	cleanLine(t, "Raw", r.Raw)
	cleanLine(t, "Failure.Message", r.Failure.Message)
	if r.Address == "" {
		t.Error("the reading has no address")
	}
	noSecret(t, "the reading", r)
	return r
}

func (s *subject) powerOff(t *testing.T) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), s.timeout)
	defer cancel()
	return s.powerOffCtx(ctx, t)
}

func (s *subject) powerOffCtx(ctx context.Context, t *testing.T) error {
	t.Helper()
	return s.command(ctx, t, "PowerOff", s.end.Driver.PowerOff)
}

func (s *subject) powerOn(t *testing.T) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), s.timeout)
	defer cancel()
	return s.command(ctx, t, "PowerOn", s.end.Driver.PowerOn)
}

// command sends one command and checks the invariants of all commands.
func (s *subject) command(ctx context.Context, t *testing.T, name string, do func(context.Context, providers.Machine) error) error {
	t.Helper()
	err := do(ctx, s.m)
	s.checkDeadline(ctx, t, name, time.Now())
	if err != nil {
		noSecret(t, "the error", err)
		noSecret(t, "the failure", providers.FailureOf(err))
	}
	s.noSessions(t)
	return err
}

// wantError checks that err is an *Error of one of the kinds, and names the machine.
func (s *subject) wantError(t *testing.T, err error, kinds ...fencing.FailureKind) {
	t.Helper()
	var e *providers.Error
	switch {
	case err == nil:
		t.Errorf("got no error, want one of %v", kinds)
	case !errors.As(err, &e):
		t.Errorf("got %T, want *providers.Error: %v", err, err)
	case !slices.Contains(kinds, e.Kind):
		t.Errorf("got kind %v, want one of %v: %v", e.Kind, kinds, err)
	case e.Node != s.m.Node || e.Address == "" || e.Op == "" || e.Err == nil:
		t.Errorf("got %#v, want the machine's Node, and an Address, Op and Err", e)
	}
}

// KindOf returns the kind of a *providers.Error, or NoFailure for any other error.
func KindOf(err error) fencing.FailureKind {
	var e *providers.Error
	if errors.As(err, &e) {
		return e.Kind
	}
	return fencing.NoFailure
}

// checkDeadline checks that a call returned by its deadline plus Harness.Slack.
func (s *subject) checkDeadline(ctx context.Context, t *testing.T, what string, ended time.Time) {
	t.Helper()
	deadline, ok := ctx.Deadline()
	if late := ended.Sub(deadline); ok && late > s.h.Slack {
		t.Errorf("%s ended %v after its deadline", what, late)
	}
}

// noSessions checks for leaked sessions. An endpoint that runs out of sessions rejects all clients.
func (s *subject) noSessions(t *testing.T) {
	t.Helper()
	if s.h.Lacks[CountsSessions] != "" || s.allowOpenSessions {
		return
	}
	open := 0
	for end := time.Now().Add(s.h.Timeout); time.Now().Before(end); {
		open = s.end.Sessions()
		if open <= s.sessionsBefore {
			return
		}
		time.Sleep(25 * time.Millisecond)
	}
	t.Errorf("%d sessions are left open", open-s.sessionsBefore)
}

func (s *subject) sessions() int {
	if s.h.Lacks[CountsSessions] != "" {
		return 0
	}
	return s.end.Sessions()
}

func (s *subject) commands() int {
	if s.h.Lacks[CountsCommands] != "" {
		return 0
	}
	return s.end.Commands()
}

// noSecret checks that no printed form of v contains the canary.
func noSecret(t *testing.T, what string, v any) {
	t.Helper()
	texts := []string{fmt.Sprintf("%v", v), fmt.Sprintf("%+v", v), fmt.Sprintf("%#v", v)}
	for err, _ := v.(error); err != nil; err = errors.Unwrap(err) {
		texts = append(texts, err.Error(), fmt.Sprintf("%+v", err), fmt.Sprintf("%#v", err))
	}
	if b, err := json.Marshal(v); err == nil {
		texts = append(texts, string(b))
	}
	for _, text := range texts {
		if strings.Contains(text, canaryMark) {
			t.Errorf("%s contains a password: %s", what, strings.ReplaceAll(text, canaryMark, "[THE PASSWORD]"))
			return
		}
	}
}

// cleanLine checks that s is safe for records and terminals.
func cleanLine(t *testing.T, what, s string) {
	t.Helper()
	switch {
	case len(s) > fencing.MaxRawLength:
		t.Errorf("%s has %d bytes, want at most %d", what, len(s), fencing.MaxRawLength)
	case !utf8.ValidString(s), strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }):
		t.Errorf("%s is %q, want one line of printable UTF-8", what, s)
	}
}

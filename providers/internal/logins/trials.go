package logins

import (
	"context"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// resultValidFor is how long a successful or repeatedly rejected login stands for all machines of an account.
	resultValidFor = 5 * time.Minute
	// failureValidFor applies to other failures. It ends before the periodic check confirms a failure.
	failureValidFor = 30 * time.Second
	// rememberedFor is how long an expired result is kept, to recognise a repeated rejection.
	rememberedFor = time.Hour
)

// loginFailures are the failures that a new connection or login can cause.
var loginFailures = []fencing.FailureKind{fencing.Unreachable, fencing.TimedOut, fencing.Untrusted, fencing.Unauthorized, fencing.Forbidden, fencing.Busy, fencing.Misconfigured, fencing.Failed}

// Trials implements providers.LoginChecker for a driver whose machines share an API. It reads a machine through a new driver,
// as a new leader would.
type Trials struct {
	settings providers.Settings
	factory  providers.Factory
	began    time.Time

	mu     sync.Mutex
	latest map[trialKey]*trial
}

type trialKey struct {
	endpoint string
	pins     providers.Pins
	creds    providers.Credentials
}

type trial struct {
	// done is closed once err and validUntil are set.
	done       chan struct{}
	err        error
	validUntil time.Time
	// afterRejection is set if the previous trial was rejected. A single rejection may be a brief fault of the sign-on service.
	afterRejection bool
}

func (t *trial) expired(now time.Time) bool { return !t.validUntil.IsZero() && now.After(t.validUntil) }

// NewTrials returns the Trials of a new driver, which factory has created from s.
func NewTrials(s providers.Settings, factory providers.Factory) *Trials {
	if s.Now == nil { // the caller only validates its settings
		s.Now = time.Now
	}
	return &Trials{settings: s, factory: factory, began: s.Now(), latest: map[trialKey]*trial{}}
}

// Check returns the result of a recent trial with m's credentials, or runs one. endpoint distinguishes the driver's servers.
func (t *Trials) Check(ctx context.Context, endpoint string, m providers.Machine) error {
	now, key := t.settings.Now(), trialKey{endpoint, m.Pins(), m.Credentials}
	if now.Sub(t.began) < resultValidFor {
		return nil // the driver's own login is recent
	}
	t.mu.Lock()
	maps.DeleteFunc(t.latest, func(_ trialKey, old *trial) bool { return old.expired(now.Add(-rememberedFor)) })
	shared := t.latest[key]
	found := shared != nil && !shared.expired(now)
	if !found {
		shared = &trial{done: make(chan struct{}), afterRejection: shared != nil && providers.KindOf(shared.err) == fencing.Unauthorized}
		t.latest[key] = shared
	}
	t.mu.Unlock()
	if !found {
		t.run(ctx, shared, m)
		return shared.err
	}
	select {
	case <-shared.done:
		return shared.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run completes a trial. It ignores failures that concern only the machine, which its own readings report.
func (t *Trials) run(ctx context.Context, result *trial, m providers.Machine) {
	validFor := failureValidFor
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		result.validUntil = t.settings.Now().Add(validFor)
		close(result.done)
	}()
	d, err := t.factory(t.settings)
	if err != nil {
		result.err = providers.Problemf(fencing.Misconfigured, "%v", err)
		return
	}
	if c, ok := d.(io.Closer); ok {
		defer c.Close()
	}
	m.Credentials.Doubt = "" // the caller adds it to the message
	f := d.Read(ctx, m).Failure
	if slices.Contains(loginFailures, f.Kind) && !f.HostLost {
		result.err = &providers.Problem{Kind: f.Kind, Text: f.Message, Throttled: f.Throttled}
	}
	if f.Kind == fencing.NoFailure || f.Kind == fencing.Unauthorized && result.afterRejection || f.Throttled {
		validFor = resultValidFor
	}
}

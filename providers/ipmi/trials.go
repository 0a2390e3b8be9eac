package ipmi

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/providers"
)

// trialKey identifies the logins at one BMC with one privilege level.
type trialKey struct{ address, level string }

// trial is a trial login that has succeeded.
type trial struct {
	creds providers.Credentials
	at    time.Time
}

// tryLogin opens a session and closes it again, unless that has recently succeeded with the same credentials and level.
func (d *driver) tryLogin(ctx context.Context, key linkKey, level string) error {
	d.mu.Lock()
	last := d.trials[trialKey{key.address, level}]
	d.mu.Unlock()
	if last.creds == key.creds && time.Since(last.at) < providers.BMCTrialEvery {
		return nil
	}
	s, err := d.logIn(ctx, key, level)
	if err != nil {
		return err
	}
	s.logOut(ctx)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.trials[trialKey{key.address, level}] = trial{key.creds, time.Now()}
	return nil
}

// forgetTrial makes the next periodic check log in again, because a login with that level has failed since its trial.
func (d *driver) forgetTrial(address, level string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.trials, trialKey{address, level})
}

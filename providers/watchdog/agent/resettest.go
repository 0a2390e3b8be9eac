package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

const (
	// recordEvery is how often a test records that the machine is still running. At least minSlack is
	// added to the last record.
	recordEvery = 100 * time.Millisecond
	minSlack    = time.Second
	// ignoredAfter is the number of timeouts after which a test fails. Intel's TCO timer may take
	// two.
	ignoredAfter = 4
	// bootsWithin exceeds any firmware's boot time. The watchdog did not cause a later boot.
	bootsWithin = 30 * time.Minute
)

// runResetTest runs the reset test. It returns only if the test fails.
func (k *keeper) runResetTest(ctx context.Context) {
	var unsuited string
	var timeout time.Duration
	k.locked(func() {
		k.test = protocol.Test{ID: k.testRequest.ID, At: time.Now().UTC().Truncate(time.Second), Settings: k.facts.Settings}
		k.memory.Test = k.test
		unsuited = k.whyUnsuited()
		timeout = k.facts.Timeout
	})
	k.renewNow()
	k.memory.Lived, k.memory.Slack = 0, minSlack
	if unsuited == "" {
		unsuited = k.awaitReset(ctx, timeout).Error()
	}
	k.memory.Test.Failure = unsuited
	k.recordError(k.Machine.Save(k.memory))
	k.locked(func() { k.test = k.memory.Test })
}

// awaitReset waits for the reset, and returns why none came. It closes the device first, because some
// drivers then stop the timer, as they would when an agent is killed.
func (k *keeper) awaitReset(ctx context.Context, timeout time.Duration) error {
	k.Machine.Sync()
	if err := k.checkDisarm(ctx, timeout); err != nil {
		return err
	}
	k.Machine.Sync()
	if err := k.open(); err != nil {
		return err
	}
	fed := k.Machine.Uptime()
	err := k.device.Close()
	k.device = nil
	for err == nil {
		lived := k.Machine.Uptime() - fed
		// A record is stale by the time its write took, and the reset may interrupt the next write.
		k.memory.Slack = max(k.memory.Slack, 2*(lived-k.memory.Lived))
		switch {
		case k.memory.Slack > timeout/2:
			return fmt.Errorf("the machine or its disk stalled for %s, so the test measured nothing; test it again", (lived - k.memory.Lived).Round(recordEvery))
		case lived > ignoredAfter*timeout:
			return fmt.Errorf("the watchdog did not reset the machine within %s of the last feed; enable it in the firmware settings, or choose another device", ignoredAfter*timeout)
		}
		k.memory.Lived = lived
		err = k.Machine.Save(k.memory)
		if !pause(ctx, recordEvery) {
			return errors.New(interrupted)
		}
	}
	return err
}

// checkDisarm verifies that the machine survives a stopped watchdog. No driver reports a failure to stop.
func (k *keeper) checkDisarm(ctx context.Context, timeout time.Duration) error {
	k.memory.Test.Failure = "the machine or the agent went down while the watchdog was stopped; if the watchdog cannot be stopped, load its driver with nowayout=0"
	if err := k.open(); err != nil {
		return err
	}
	k.memory.Test.Identity = k.device.Identity()
	if err := k.disarm(); err != nil {
		return err
	}
	if why := protocol.Unreliable(k.memory.Test.Identity); why != "" {
		return errors.New(why)
	}
	if !pause(ctx, ignoredAfter*timeout) {
		return errors.New(interrupted)
	}
	k.memory.Test.Failure = ""
	return nil
}

const interrupted = "the agent exited before the machine was reset; test it again"

// loadState loads the persistent state, and evaluates a test that the previous agent left
// unfinished.
func (k *keeper) loadState() error {
	m := &k.memory
	if err := k.Machine.Load(m); err != nil {
		return err
	}
	if t := &m.Test; t.ID != "" && t.Settings != k.facts.Settings && t.Settings == k.facts.FormerSettings {
		t.Settings = k.facts.Settings
		_ = k.Machine.Save(*m) // On a full disk, the next start converts the test again.
	}
	before := *m
	m.Seed = cmp.Or(m.Seed, rand.Text())
	switch t := &m.Test; {
	case t.ID == "" || t.Over():
	case m.RunsIn == k.boot, time.Since(t.At)-k.Machine.Uptime() > bootsWithin:
		t.Failure = interrupted
	case m.Lived+m.Slack < k.facts.Timeout*3/4:
		t.Failure = fmt.Sprintf("the machine was reset after %s, but the timeout is %s; this watchdog could reset a healthy machine", m.Lived.Round(recordEvery), k.facts.Timeout)
	default:
		t.ResetWithin = protocol.Seconds(math.Ceil((m.Lived+m.Slack).Seconds()*10) / 10)
	}
	k.test = m.Test
	if *m == before {
		return nil // a full disk must not prevent stopping a running watchdog
	}
	return k.Machine.Save(*m)
}

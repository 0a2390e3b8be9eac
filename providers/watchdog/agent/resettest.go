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
	// noteEvery is how often a test notes that the machine still runs. leastSlack is added to the last note at least.
	noteEvery = 100 * time.Millisecond
	minSlack  = time.Second
	// ignoredAfter is after how many timeouts a test gives up. Intel's TCO timer may take two.
	ignoredAfter = 4
	// bootsWithin is above what firmware needs. A later boot is not the watchdog's doing.
	bootsWithin = 30 * time.Minute
)

// try lets the watchdog fire. It returns only if that has failed.
func (k *keeper) try(ctx context.Context) {
	var unsuited string
	var timeout time.Duration
	k.locked(func() {
		k.test = protocol.Test{ID: k.order.ID, At: time.Now().UTC().Truncate(time.Second), Settings: k.facts.Settings}
		k.memory.Test = k.test
		unsuited = k.unsuited()
		timeout = k.facts.Timeout
	})
	k.renewNow()
	k.memory.Lived, k.memory.Slack = 0, minSlack
	if unsuited == "" {
		unsuited = k.starve(ctx, timeout).Error()
	}
	k.memory.Test.Failure = unsuited
	k.fail(k.Machine.Save(k.memory))
	k.locked(func() { k.test = k.memory.Test })
}

// starve waits for the reset, and says why none has come. The device is closed first: some drivers stop then, and would
// do so when an agent is killed.
func (k *keeper) starve(ctx context.Context, timeout time.Duration) error {
	k.Machine.Sync()
	if err := k.stops(ctx, timeout); err != nil {
		return err
	}
	k.Machine.Sync()
	if err := k.open(); err != nil {
		return err
	}
	fed := k.Machine.Uptime()
	err := k.dog.Close()
	k.dog = nil
	for err == nil {
		lived := k.Machine.Uptime() - fed
		// A note is as old as its writing took, and the reset may cut the next one short.
		k.memory.Slack = max(k.memory.Slack, 2*(lived-k.memory.Lived))
		switch {
		case k.memory.Slack > timeout/2:
			return fmt.Errorf("the machine or its disk stalled for %s, so the test measured nothing; test it again", (lived - k.memory.Lived).Round(noteEvery))
		case lived > ignoredAfter*timeout:
			return fmt.Errorf("the watchdog did not reset the machine within %s of the last feed; enable it in the firmware settings, or choose another device", ignoredAfter*timeout)
		}
		k.memory.Lived = lived
		err = k.Machine.Save(k.memory)
		if !pause(ctx, noteEvery) {
			return errors.New(interrupted)
		}
	}
	return err
}

// stops sees that the machine outlives a watchdog that was stopped. No driver says so when it is not.
func (k *keeper) stops(ctx context.Context, timeout time.Duration) error {
	k.memory.Test.Failure = "the machine or the agent went down while the watchdog was stopped; if the watchdog cannot be stopped, load its driver with nowayout=0"
	if err := k.open(); err != nil {
		return err
	}
	k.memory.Test.Identity = k.dog.Identity()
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

// remember loads the machine's memory, and judges the test that the last agent has not outlived.
func (k *keeper) remember() error {
	m := &k.memory
	if err := k.Machine.Load(m); err != nil {
		return err
	}
	before := *m
	m.Seed = cmp.Or(m.Seed, rand.Text())
	switch t := &m.Test; {
	case t.ID == "" || t.Over():
	case m.RunsIn == k.boot, time.Since(t.At)-k.Machine.Uptime() > bootsWithin:
		t.Failure = interrupted
	case m.Lived+m.Slack < k.facts.Timeout*3/4:
		t.Failure = fmt.Sprintf("the machine was reset after %s, but the timeout is %s; this watchdog could reset a healthy machine", m.Lived.Round(noteEvery), k.facts.Timeout)
	default:
		t.ResetWithin = protocol.Seconds(math.Ceil((m.Lived+m.Slack).Seconds()*10) / 10)
	}
	k.test = m.Test
	if *m == before {
		return nil // a full disk must not keep it from stopping a watchdog that runs
	}
	return k.Machine.Save(*m)
}

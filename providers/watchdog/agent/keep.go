package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/host"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

const (
	// feedEvery is a tenth of the shortest timeout.
	feedEvery = 500 * time.Millisecond
	// armRetryDelay is the delay before retrying a device that failed.
	armRetryDelay = 30 * time.Second

	starting = "the agent is looking for its peers"
)

// keeper is the only user of the watchdog device and the persistent state.
type keeper struct {
	*Agent
	boot   string
	memory memory
	// device is nil while the device is not open.
	device host.Watchdog
	// deviceError is the device's last error, which applies until the uptime retryAt.
	deviceError    string
	retryAt        time.Duration
	feedingStopped bool
	// stopping is set once wait has seen the context end.
	stopping bool
}

// keep arms, feeds and disarms, until ctx has ended and the watchdog is stopped.
func (k *keeper) keep(ctx context.Context) {
	for ; ; k.wait(ctx) {
		why, testRequested := k.obstacle(ctx)
		if why != "" {
			k.publishReason(why)
		}
		var mayDisarm, mayFeed bool
		k.locked(func() {
			mayDisarm = k.whyDisarmed != "" && k.permit.MayDisarm()
			mayFeed = k.permit.MayFeed(k.Machine.Uptime())
		})
		runs := k.device != nil || k.memory.RunsIn == k.boot
		switch {
		case runs && mayDisarm:
			k.recordError(k.disarm())
		case k.device != nil:
			k.feed()
		case !runs && ctx.Err() != nil:
			return
		case mayDisarm && testRequested:
			k.runResetTest(ctx)
		case mayDisarm && mayFeed && why == "":
			k.recordError(k.arm())
		}
	}
}

// wait pauses until the next feed. The end of ctx cuts one pause short, because the API server may be shutting down too.
func (k *keeper) wait(ctx context.Context) {
	if k.stopping {
		time.Sleep(feedEvery)
		return
	}
	k.stopping = !pause(ctx, feedEvery)
}

// obstacle returns why the watchdog must not be armed, or "". testRequested is set if the reason is a
// test request.
func (k *keeper) obstacle(ctx context.Context) (why string, testRequested bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch o := k.testRequest; {
	case ctx.Err() != nil:
		return "the agent is shutting down", false
	case o.ID != "" && o.ID != k.test.ID && o.BootID == k.boot && time.Now().Before(o.Until):
		return "the watchdog is being tested", true
	case k.Machine.Uptime() < k.retryAt:
		return k.deviceError, false
	case !k.peersChosen:
		return starting, false
	}
	return cmp.Or(k.whyUnsuited(), k.statement(k.peers).Unfit(k.AllowVirtual)), false
}

// whyUnsuited returns an obstacle that no test can remove, or "". a.mu must be held.
func (a *Agent) whyUnsuited() string {
	if a.facts.Virtual != "" && !a.AllowVirtual {
		return protocol.IsVirtual
	}
	return a.facts.Obstacle
}

// publishReason publishes in the Lease why the watchdog is not armed. An empty why declares it armed.
func (k *keeper) publishReason(why string) {
	var before string
	k.locked(func() { before, k.whyDisarmed = k.whyDisarmed, why })
	if why == before {
		return
	}
	k.renewNow()
	if why == "" {
		k.Log.Info("the watchdog is armed")
	} else {
		k.Log.Warn("the machine is not covered", "why", why)
	}
}

func (k *keeper) recordError(err error) {
	if err != nil {
		k.deviceError = err.Error()
		k.retryAt = k.Machine.Uptime() + armRetryDelay
	}
}

func (k *keeper) feed() {
	var may bool
	k.locked(func() { may = k.permit.MayFeed(k.Machine.Uptime()) })
	if may {
		k.recordError(k.device.Feed())
	} else if !k.feedingStopped {
		k.Log.Error("neither the API server nor enough peers are responding; the agent has stopped feeding the watchdog, which will reset the machine")
	}
	k.feedingStopped = !may
}

// open starts the watchdog. It saves that fact first, because the next agent must stop the watchdog
// if this one is killed.
func (k *keeper) open() (err error) {
	k.memory.RunsIn = k.boot
	err = k.Machine.Save(k.memory)
	if err == nil {
		k.device, err = k.Machine.Open()
	}
	if err != nil {
		k.memory.RunsIn = ""
		return errors.Join(err, k.Machine.Save(k.memory))
	}
	return nil
}

func (k *keeper) arm() error {
	if err := k.open(); err != nil {
		return err
	}
	if is, was := k.device.Identity(), k.memory.Test.Identity; is != was {
		return fmt.Errorf("the device is %q, but the tested device was %q; to test it, which resets the machine, run: nodefence watchdog test %s", is, was, k.Node)
	}
	k.publishReason("")
	return nil
}

// disarm stops the watchdog, even if a previous agent started it.
func (k *keeper) disarm() (err error) {
	if k.device == nil {
		k.device, err = k.Machine.Open()
	}
	if err == nil {
		err = k.device.Disarm()
	}
	k.device = nil
	k.memory.RunsIn = ""
	return errors.Join(err, k.Machine.Save(k.memory))
}

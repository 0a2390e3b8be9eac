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
	// armAgain is the delay before retrying a device that failed.
	armAgain = 30 * time.Second

	starting = "the agent is looking for its peers"
)

// keeper is the only user of the watchdog device and the persistent state.
type keeper struct {
	*Agent
	boot   string
	memory memory
	// dog is nil while the device is not open.
	dog host.Watchdog
	// trouble is the device's last error, which applies until the uptime retryAt.
	trouble string
	again   time.Duration
	starved bool
	// stopping is set once wait has seen the context end.
	stopping bool
}

// keep arms, feeds and disarms, until ctx has ended and the watchdog is stopped.
func (k *keeper) keep(ctx context.Context) {
	for ; ; k.wait(ctx) {
		why, testRequested := k.obstacle(ctx)
		if why != "" {
			k.say(why)
		}
		var mayDisarm, mayFeed bool
		k.locked(func() {
			mayDisarm = k.why != "" && k.permit.MayDisarm()
			mayFeed = k.permit.MayFeed(k.Machine.Uptime())
		})
		runs := k.dog != nil || k.memory.RunsIn == k.boot
		switch {
		case runs && mayDisarm:
			k.fail(k.disarm())
		case k.dog != nil:
			k.feed()
		case !runs && ctx.Err() != nil:
			return
		case mayDisarm && testRequested:
			k.try(ctx)
		case mayDisarm && mayFeed && why == "":
			k.fail(k.arm())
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
	switch o := k.order; {
	case ctx.Err() != nil:
		return "the agent is shutting down", false
	case o.ID != "" && o.ID != k.test.ID && o.BootID == k.boot && time.Now().Before(o.Until):
		return "the watchdog is being tested", true
	case k.Machine.Uptime() < k.again:
		return k.trouble, false
	case !k.chosen:
		return starting, false
	}
	return cmp.Or(k.unsuited(), k.statement(k.peers).Unfit(k.AllowVirtual)), false
}

// unsuited returns an obstacle that no test can remove, or "". a.mu must be held.
func (a *Agent) unsuited() string {
	if a.facts.Virtual != "" && !a.AllowVirtual {
		return protocol.IsVirtual
	}
	return a.facts.Obstacle
}

// say publishes in the Lease why the watchdog is not armed. An empty why declares it armed.
func (k *keeper) say(why string) {
	var before string
	k.locked(func() { before, k.why = k.why, why })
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

func (k *keeper) fail(err error) {
	if err != nil {
		k.trouble = err.Error()
		k.again = k.Machine.Uptime() + armAgain
	}
}

func (k *keeper) feed() {
	var may bool
	k.locked(func() { may = k.permit.MayFeed(k.Machine.Uptime()) })
	if may {
		k.fail(k.dog.Feed())
	} else if !k.starved {
		k.Log.Error("neither the API server nor enough peers are responding; the agent has stopped feeding the watchdog, which will reset the machine")
	}
	k.starved = !may
}

// open starts the watchdog. It saves that fact first, because the next agent must stop the watchdog
// if this one is killed.
func (k *keeper) open() (err error) {
	k.memory.RunsIn = k.boot
	err = k.Machine.Save(k.memory)
	if err == nil {
		k.dog, err = k.Machine.Open()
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
	if is, was := k.dog.Identity(), k.memory.Test.Identity; is != was {
		return fmt.Errorf("the device is %q, but the tested device was %q; to test it, which resets the machine, run: nodefence watchdog test %s", is, was, k.Node)
	}
	k.say("")
	return nil
}

// disarm stops the watchdog, even if a previous agent started it.
func (k *keeper) disarm() (err error) {
	if k.dog == nil {
		k.dog, err = k.Machine.Open()
	}
	if err == nil {
		err = k.dog.Disarm()
	}
	k.dog = nil
	k.memory.RunsIn = ""
	return errors.Join(err, k.Machine.Save(k.memory))
}

package drivertest

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// RunCommands powers all machines on together, and then off together. Each command is attempted as its case attempts it
// by default. A failed attempt must be a refusal for a rate limit, and each command must take effect in the end.
func (o Outage) RunCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o.Settings.Now = ShareClock(o.API)
		d, err := o.New(o.Settings)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []fencing.PowerState{fencing.On, fencing.Off} {
			o.Settings.Now()
			o.API.ExhaustLimits()
			rejected := o.API.Throttled()
			var cases sync.WaitGroup
			for _, m := range o.Machines {
				cases.Go(func() { switchTo(t, d, m, want) })
			}
			cases.Wait()
			if o.API.Throttled() == rejected {
				t.Errorf("%s: the API rejected no request", want)
			}
		}
	})
}

func switchTo(t *testing.T, d providers.Driver, m providers.Machine, want fencing.PowerState) {
	p, command := fencing.DefaultPolicy(), d.PowerOff
	if want == fencing.On {
		command = d.PowerOn
	}
	for attempt := 1; ; attempt++ {
		ctx, cancel := context.WithTimeout(t.Context(), p.PowerOffTimeout)
		err := command(ctx, m)
		cancel()
		if err == nil {
			break
		}
		if problem := providers.ProblemOf(err); !problem.Throttled || attempt == p.PowerOffAttempts {
			t.Errorf("switching %s %s failed at attempt %d: %v", m.Node, want, attempt, err)
			return
		}
		time.Sleep(p.PowerOffRetry)
	}
	var r fencing.Reading
	for range p.PowerOffRetry / p.ReadInterval {
		time.Sleep(p.ReadInterval)
		ctx, cancel := context.WithTimeout(t.Context(), p.ReadTimeout)
		r = d.Read(ctx, m)
		cancel()
		if r.Power == want {
			return
		}
	}
	t.Errorf("%s is %s after an accepted command, want %s: %s", m.Node, r.Power, want, r.Failure.Message)
}

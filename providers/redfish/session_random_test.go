package redfish_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/providers/redfish"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

var sessionSeeds = flag.Uint64("session-seeds", 6, "number of seeds of TestSharedSessionUnderRandomCalls")

// randomCalls is an enclosure under random concurrent calls. node-0 and node-1 get commands, node-2 stays on and is renamed, and
// node-3 stays off.
type randomCalls struct {
	*multiSystemBMC
	options string
	// faulty is set if the BMC also fails in other ways than by losing its sessions.
	faulty  bool
	latency rf.Quirk
	// current is the last of drivers.
	current atomic.Pointer[providers.Driver]
	drivers []providers.Driver
	// lostAt is when the BMC last lost its sessions.
	lostAt             atomic.Pointer[time.Time]
	end                time.Time
	readings, commands atomic.Int64
}

// No reading is wrong or late, no command is executed twice, no cross-check or session is lost, and a lost session alone fails no
// reading. Any six consecutive seeds cover an enclosure and a single server, each with and without faults.
func TestSharedSessionUnderRandomCalls(t *testing.T) {
	for seed := range *sessionSeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			withSystems(t, 16, enclosure, func(e *multiSystemBMC) { runRandomCalls(e, seed) })
		})
	}
}

func runRandomCalls(e *multiSystemBMC, seed uint64) {
	labfixture.SetPower(e.machines[3], fencing.Off)

	random := rand.New(rand.NewPCG(seed, 16))
	r := &randomCalls{multiSystemBMC: e, faulty: seed%2 == 1, end: time.Now().Add(90 * time.Second),
		options: []string{"", "", "", loggingOut, `{"basicAuth":true}`}[random.IntN(5)]}
	if random.IntN(3) > 0 {
		e.configureSystems()
	}
	r.reload()
	r.lostAt.Store(&time.Time{})
	r.latency = rf.Slow(time.Duration(10+random.IntN(200)) * time.Millisecond)
	e.Set(r.latency)

	var actors sync.WaitGroup
	act := func(pause time.Duration, step func(*rand.Rand)) {
		own := rand.New(rand.NewPCG(seed, random.Uint64()))
		actors.Go(func() {
			for time.Now().Before(r.end) {
				step(own)
				time.Sleep(time.Duration(own.Int64N(int64(pause/(10*time.Millisecond)))) * 10 * time.Millisecond)
			}
		})
	}
	readers, commanded := 3, 2
	if seed%6 >= 4 { // node-0 is the only user, as on an ordinary server.
		readers, commanded = 1, 1
	} else {
		act(2*time.Second, r.readOff())
	}
	for i := range readers {
		act(3*time.Second, func(own *rand.Rand) { r.read(own, i) })
		act(8*time.Second, func(own *rand.Rand) { r.read(own, i) })
	}
	for i := range commanded {
		act(2*time.Second, func(own *rand.Rand) { r.command(own, i) })
	}
	act(10*time.Second, r.disturbSession)
	if r.faulty {
		act(3*time.Second, r.injectFault)
	}
	actors.Wait()
	r.expectRecovery()
}

// reload replaces the driver, as a new configuration does.
func (r *randomCalls) reload() {
	d := newFrom(r.t, providers.Settings{Name: "rack-1", TLS: providers.TLS{CA: r.CAPEM()}, Now: time.Now, Dial: r.network.Dial, Options: []byte(r.options)})
	r.drivers = append(r.drivers, d)
	if old := r.current.Swap(&d); old != nil {
		_ = (*old).(io.Closer).Close()
	}
}

// disturbSession reloads the driver, makes the BMC lose its sessions, or briefly changes the password.
func (r *randomCalls) disturbSession(own *rand.Rand) {
	time.Sleep(9 * time.Second) // No call meets two of these.
	switch n := own.IntN(8); {
	case n == 0:
		r.reload()
	case n < 4 || !r.faulty:
		r.lostAt.Store(new(time.Now()))
		r.ForgetSessions()
	case n == 4:
		r.SetPassword("fencer", "another-password")
		time.Sleep(time.Second)
		r.SetPassword("fencer", "fencer-password")
	}
}

// injectFault makes one or two requests fail.
func (r *randomCalls) injectFault(own *rand.Rand) {
	faults := []rf.Quirk{rf.InternalError, rf.Unauthorized, rf.Forbidden, rf.NotFound, rf.CutAtOnce, rf.HangForever, rf.Slow(3 * time.Second)}
	areas := []rf.Area{rf.AreaSystem, rf.AreaSystem, rf.AreaAction, rf.AreaCollection, rf.AreaRoot, rf.AreaSessions}
	fault, area := faults[own.IntN(len(faults))], areas[own.IntN(len(areas))]
	if area == rf.AreaSessions { // A logout that is denied leaves a session whatever the driver does.
		fault = faults[4+own.IntN(3)]
	}
	r.Set(r.latency, fault.At(area).Times(1+own.Int64N(2)))
	switch own.IntN(4) {
	case 0: // A command's response is lost, perhaps after a neighbour has replaced the session.
		r.Add(rf.Slow(time.Second).At(rf.AreaAction), rf.CutAtOnce.At(rf.AreaAction))
	case 1: // A second login overtakes the first.
		r.Add(rf.Slow(6 * time.Second).At(rf.AreaSessions).Times(2))
		fallthrough
	case 2:
		r.ForgetSessions()
	}
}

// expectRecovery ends all faults. It checks that readings work again, that nothing has leaked, and that no command reused a connection.
func (r *randomCalls) expectRecovery() {
	r.Set(r.latency)
	time.Sleep(12 * time.Minute) // This outlasts the pause after rejected logins.
	r.driver = *r.current.Load()
	for _, m := range r.targets[2:] {
		if got := r.readWithin(8*time.Second, m); got.Failed() {
			r.t.Errorf("%s: got %s after all faults, want a reading", m.Node, got.Failure.Message)
		}
	}
	time.Sleep(time.Minute)
	for _, d := range r.drivers {
		if got := redfish.RememberedNodes(d); got > 0 {
			r.t.Errorf("an idle driver remembers %d nodes", got)
		}
		_ = d.(io.Closer).Close() // This repeats failed logouts.
	}
	time.Sleep(time.Minute)
	if got := r.OpenSessions(); got > 0 {
		r.t.Errorf("%d sessions are left open", got)
	}
	if got := labfixture.Count(r.BMC, func(q rf.Request) bool { return labfixture.IsCommand(q) && q.Reused }); got > 0 {
		r.t.Errorf("got %d commands on reused connections, want none", got)
	}
	r.t.Logf("options %q: %d readings, %d commands, %d logins, %d requests", r.options, r.readings.Load(), r.commands.Load(), r.SessionsOpened(), len(r.Requests()))
}

// call returns the context of a call, which may be cut short, and a function that checks that the call has ended in time.
func (r *randomCalls) call(own *rand.Rand) (_ context.Context, whole bool, done func()) {
	limit, level := 8*time.Second, priority.Level(own.IntN(3))
	ctx, cancel := context.WithTimeout(priority.With(r.t.Context(), level), limit)
	switch own.IntN(5) {
	case 0:
		limit = time.Duration(own.IntN(60)) * 10 * time.Millisecond
		time.AfterFunc(limit, cancel)
	case 1:
		limit = time.Duration(1+own.IntN(60)) * 10 * time.Millisecond
		var stop context.CancelFunc
		ctx, stop = context.WithTimeout(ctx, limit)
		context.AfterFunc(ctx, stop)
	}
	began := time.Now()
	return ctx, limit == 8*time.Second, func() {
		cancel()
		if took := time.Since(began); took > limit+20*time.Millisecond {
			r.t.Errorf("a call took %s, want at most %s", took, limit)
		}
	}
}

// mustSucceed reports whether nothing excuses a failure. A session that is lost right after its login is not replaced.
func (r *randomCalls) mustSucceed(began time.Time) bool {
	lost := *r.lostAt.Load()
	justOpened := labfixture.Count(r.BMC, func(q rf.Request) bool {
		return q.Method == http.MethodPost && strings.HasSuffix(q.Path, "/Sessions") && !q.At.Before(began) && !q.At.After(lost)
	}) > 0
	return !r.faulty && !justOpened
}

func (r *randomCalls) read(own *rand.Rand, i int) {
	m, began := r.targets[i], time.Now()
	if i == 2 {
		m.Node = fmt.Sprint("name-", began.Unix()/7)
	}
	ctx, whole, done := r.call(own)
	var got fencing.Reading
	if own.IntN(6) == 0 {
		got, _ = providers.Survey(ctx, *r.current.Load(), m, false)
	} else {
		got = (*r.current.Load()).Read(ctx, m)
	}
	done()
	r.readings.Add(1)
	match, _ := m.Expected.Match(got.Identity)
	switch {
	case got.Failed() && whole && r.mustSucceed(began):
		r.t.Errorf("%s at %s: got %s, want a reading", m.Node, began.Format(time.StampMilli), got.Failure.Message)
	case !got.Failed() && (match != fencing.IdentityProved || i == 2 && got.Power != fencing.On):
		r.t.Errorf("%s: got %v of %v", m.Node, got.Power, got.Identity)
	}
}

// readOff reads node-3. Of the first three readings that follow the loss of a kept session, one must have the BMC's uptime.
func (r *randomCalls) readOff() func(*rand.Rand) {
	var after time.Time
	var without int
	return func(*rand.Rand) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(r.t.Context(), 8*time.Second)
		defer cancel()
		got := (*r.current.Load()).Read(ctx, r.targets[3])
		r.readings.Add(1)
		if lost := *r.lostAt.Load(); lost.After(after) {
			after, without = lost, 0
		}
		switch {
		case got.Failed() && r.mustSucceed(began):
			r.t.Errorf("node-3 at %s: got %s, want a reading", began.Format(time.StampMilli), got.Failure.Message)
		case got.Failed():
		case got.Power != fencing.Off:
			r.t.Errorf("got %v for node-3, want Off", got.Power)
		case got.Hints.Uptime > 0 || without < 0:
			without = -1
		case began.After(after):
			if without++; without == 3 && r.options == "" && !r.faulty {
				r.t.Errorf("got three Off readings without the uptime after the session was lost at %s", after.Format(time.StampMilli))
			}
		}
	}
}

func (r *randomCalls) command(own *rand.Rand, i int) {
	executed := func() int {
		return labfixture.Count(r.BMC, func(q rf.Request) bool {
			return strings.Contains(q.Path, enclosure[i]+"/Actions") && q.Status != http.StatusUnauthorized
		})
	}
	before, began, d := executed(), time.Now(), *r.current.Load()
	ctx, whole, done := r.call(own)
	var err error
	if labfixture.Power(r.machines[i]) == fencing.Off {
		err = d.PowerOn(ctx, r.targets[i])
	} else {
		err = d.PowerOff(ctx, r.targets[i])
	}
	done()
	r.commands.Add(1)
	time.Sleep(5 * time.Second) // The BMC may still be working on a request whose caller has gone.
	if got := executed() - before; got > 1 || err == nil && got == 0 {
		r.t.Errorf("node-%d: got %d commands that may have been executed, and the error %v", i, got, err)
	}
	if err != nil && whole && r.mustSucceed(began) {
		r.t.Errorf("node-%d at %s: got %v, want the command to succeed", i, began.Format(time.StampMilli), err)
	}
}

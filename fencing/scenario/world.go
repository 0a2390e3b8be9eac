package scenario

import (
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// The control plane's and the kubelet's times, as Kubernetes has them by default.
const (
	renewEvery  = 10 * time.Second
	gracePeriod = 50 * time.Second
)

// start is the beginning of every scenario's time.
var start = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// World is one node, its machine, and a controller that looks after it. A story may have several nodes; each
// is a World, and they share what nodes share: the time, the leader, the budget, and who bears witness.
type World struct {
	// all are the nodes of the story in the order in which they came, this one included.
	all []*World
	// began is when the story did.
	began  time.Time
	now    time.Time
	events []event
	out    strings.Builder

	policy    fencing.Policy
	node      fencing.NodeFacts
	lease     fencing.LeaseFacts
	work      fencing.Workloads
	volumePod volumePod
	cluster   fencing.ClusterFacts
	grace     time.Duration // of the node lifecycle controller
	pace      pace
	storms    stormWatch
	quorum    fencing.QuorumFacts
	expect    fencing.Expectation
	// neighbours is how the machines of other nodes are said to be that are reached the same way.
	neighbours neighbours

	stuck          bool
	taintContested bool // somebody else removes our taint at once
	refuses        bool // the API server refuses to patch the Node
	quiet          bool // changes of the verdict are not shown

	// requests are what persons have asked and have no answer to; asked counts all.
	requests     []fencing.Request
	requestCount int
	// orders are what detectors ask.
	orders []fencing.Order

	// cut is the machine's life after nodefence has powered it off; -1 before that.
	poweredOffIn int
	// wrong is what nodefence did against the truth; lied is set once a provider has called the machine
	// what it was not.
	violations   []string
	falseReading bool

	machine  machine
	watchdog watchdog
	// ways are the providers, in the order of the configuration; the first one is
	// the machine's BMC.
	providers []*bmc
	ctl       controller

	versions versions

	// see, when set, is told of each decision that says something.
	observer func(journal.Input, fencing.Decision)
	// given is a recorded decision in the making, and lived what the story has begun with, if that was given.
	given, observed *journal.Input
	// attached are the real volumes and who uses them, and evicted what there is to leave once Kubernetes has deleted the
	// pods; nil where a story has made them up.
	attached []fencing.Volume
	evicted  *fencing.Workloads
}

// machine is the truth about the computer.
type machine struct {
	power    fencing.PowerState
	identity fencing.Identity
	// reset is when it was last reset or started, and resetBefore the time before that.
	reset, resetBefore time.Time
	boots              int
	// life ends with each loss of power or reset; what was started in an earlier
	// life does not happen any more.
	generation int
	// spoke is the life in which the kubelet was last heard of.
	heartbeatGeneration int
	// kubelet ends with each stop of the kubelet.
	kubelet int
	alive   bool
	ready   fencing.ReadyStatus
	// postsFrom is the earliest time at which the kubelet posts its node status. It renews its Lease before that too.
	postsFrom time.Time
}

// bmc is how the machine's provider behaves.
type bmc struct {
	latency      time.Duration
	failure      fencing.Failure
	forcedStates []fencing.PowerState
	readCount    int
	identity     *fencing.Identity
	conflict     string
	// chassis is what the machine's chassis says: nothing, the truth, or On for ever, which is known once chassisOn
	// is set.
	chassis   chassis
	chassisOn bool
	lastReset bool
	// resetTakes is how long it takes until it tells of a reset.
	resetTakes time.Duration
	fixed      time.Time
	restore    fencing.RestorePolicy
	address    string
	provider   string
	// wakesUntil is until when it says Off because it has just restarted; saysSince and saidUntil since and
	// until when it said what it was told to.
	wakesUntil, forcedSince, forcedUntil time.Time
	// awakeSince is when it last started, and tellsAwake is set where it says so.
	awakeSince    time.Time
	reportsUptime bool
	// flap makes every second reading fail.
	flap bool
	// supply is a provider that switches the machine's outlet; off once it has.
	supply, off                       bool
	allowUnproved, readOnly, watchdog bool
	unaddressed                       string
	// host is the BMC that it leads to, if other providers lead there too.
	host string
	// record and starts are what the controller knows of the path.
	record fencing.PathRecord
	starts fencing.Starts
	// answers are what it has really said, expected whose machine it must be, and shared whether another Node names it, too.
	answers  []*fencing.Reading
	expected *fencing.Expectation
	shared   bool
	// asking is a question under way, reading its answer until it is taken in.
	readInFlight bool
	reading      *fencing.Reading

	powerOff      fencing.Failure
	powerOffTakes time.Duration
	ignores       bool
	powerOn       fencing.Failure
	ignoresOn     bool
}

// chassis is a second witness of a machine's power.
type chassis string

const (
	truthful chassis = "truthful"
	alwaysOn chassis = "On"
)

const (
	defaultUUID   = "4c4c4544-0035-3410-8050-c6c04f314733"
	defaultSerial = "5P1GS13"
)

// New makes a world with a healthy node n1 under the default policy.
func New() *World {
	w := &World{}
	w.begin(start)
	return w
}

func (w *World) begin(now time.Time) {
	w.initialize(now)
	w.start()
}

// found makes the world, in which nothing has happened yet.
func (w *World) initialize(now time.Time) {
	*w = World{
		began:     now,
		now:       now,
		policy:    fencing.DefaultPolicy(),
		node:      fencing.NodeFacts{Name: "n1", Exists: true, UID: "uid-1", Ready: fencing.ReadyTrue, BootID: "boot-1", SystemUUID: defaultUUID},
		work:      fencing.Workloads{Known: true, Leaving: []string{"db-0"}, Staying: []string{"logger"}, Attachments: []string{"vol-1"}},
		expect:    fencing.Expectation{Identity: fencing.Identity{UUID: defaultUUID}},
		cluster:   fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 5}},
		grace:     gracePeriod,
		pace:      defaultPace,
		machine:   machine{power: fencing.On, identity: fencing.Identity{UUID: defaultUUID}, boots: 1, reset: now.Add(-24 * time.Hour)},
		providers: []*bmc{{latency: 100 * time.Millisecond, address: "https://bmc-1", provider: "bmc", powerOffTakes: 3 * time.Second}},
	}
	w.all = []*World{w}
	w.policy.Group = "workers"
	w.neighbours.on = -1
	w.poweredOffIn = -1
	w.ctl.reset()
}

// start has the kubelet speak and the controller look for the first time.
func (w *World) start() {
	w.startKubelet(fencing.ReadyTrue)
	w.wake(w.now)
	w.run(w.now, func() bool { return false })
}

// startKubelet starts the kubelet: it reports its status and renews its Lease.
func (w *World) startKubelet(ready fencing.ReadyStatus) {
	w.machine.kubelet++
	w.machine.alive = true
	w.machine.ready = ready
	w.renewAt(w.now)
}

func (w *World) renewAt(t time.Time) {
	k := w.machine.kubelet
	w.at(t, "renewal", func(w *World) bool { return w.machine.kubelet == k }, func(w *World) {
		w.heartbeat()
		w.renewAt(w.now.Add(w.pace.renewEvery))
		w.reconcile()
	})
}

// heartbeat is what the API server sees of a living kubelet.
func (w *World) heartbeat() {
	if !w.node.Exists {
		return
	}
	if w.lease.Exists || w.lease.RenewedAt.IsZero() {
		w.lease.Exists = true
		w.lease.RenewedAt = w.now
	}
	w.machine.heartbeatGeneration = w.machine.generation
	w.feed()
	boot := bootOf(w.machine.boots)
	if (w.node.Ready != w.machine.ready || w.node.BootID != boot) && !w.now.Before(w.machine.postsFrom) {
		w.node.BootID = boot
		w.setReady(w.machine.ready)
	}
	w.scheduleNotReady()
}

func bootOf(boots int) string { return fmt.Sprintf("boot-%d", boots) }

// watchSilence is the node lifecycle controller: a node whose Lease is not renewed
// for the grace period is Unknown.
func (w *World) scheduleNotReady() {
	renewed := w.now
	w.at(w.now.Add(w.grace), "grace", func(w *World) bool { return !w.lease.RenewedAt.After(renewed) }, func(w *World) {
		if w.node.Exists && w.node.Ready != fencing.ReadyUnknown {
			w.setReady(fencing.ReadyUnknown)
			w.watchTolerations()
			w.reconcile()
		}
	})
}

func (w *World) setReady(r fencing.ReadyStatus) {
	if w.node.Ready != r {
		w.node.Ready = r
		w.node.ShuttingDown = w.node.ShuttingDown && r == fencing.ReadyFalse
		w.printf("node    Ready is %s", r)
	}
}

func (w *World) stopKubelet() {
	w.machine.kubelet++
	w.machine.alive = false
}

// setPower sets the truth; a machine without power has no kubelet.
func (w *World) setPower(p fencing.PowerState) {
	w.machine.power = p
	if p != fencing.On {
		w.stopKubelet()
	}
}

// boot starts the machine anew; its kubelet reports after the given time.
func (w *World) boot(takes time.Duration, ready fencing.ReadyStatus) {
	w.stopKubelet()
	w.machine.generation++
	w.machine.boots++
	w.machine.resetBefore = w.machine.reset
	w.machine.reset = w.now
	w.setPower(fencing.On)
	generation := w.machine.generation
	if takes <= 0 {
		return
	}
	w.at(w.now.Add(takes), "boot", whileGeneration(generation), func(w *World) {
		if w.machine.power == fencing.On {
			w.startKubelet(ready)
		}
	})
}

// inLife is for what ends with the machine's present life.
func whileGeneration(generation int) func(*World) bool {
	return func(w *World) bool { return w.machine.generation == generation }
}

// lose takes the machine's power away.
func (w *World) losePower() {
	w.machine.generation++
	w.setPower(fencing.Off)
}

// renewLate is an API server that carries out a renewal late that was sent just now.
func (w *World) renewLate(late time.Duration) {
	sent := w.now
	w.at(w.now.Add(late), "late renewal", nil, func(w *World) {
		if w.lease.Exists && sent.After(w.lease.RenewedAt) {
			w.lease.RenewedAt = sent
			w.scheduleNotReady()
			w.reconcile()
		}
	})
}

// evacuate is what Kubernetes does about a taint: the pods go, then the volumes.
func (w *World) evacuate() {
	w.work.Lingering = len(w.work.Leaving)
	if w.stuck {
		return
	}
	w.at(w.now.Add(w.pace.podsLeave), "pods leave", nil, func(w *World) {
		if w.node.Taint.Present && !w.stuck {
			w.work.Leaving = nil
			w.work.Lingering = 0
			w.reconcile()
		}
	})
	w.at(w.now.Add(w.pace.volumesLeave), "volumes leave", nil, func(w *World) {
		if w.node.Taint.Present && !w.stuck {
			w.work.Attachments = nil
			w.reconcile()
		}
	})
}

// reply is what a provider says now; what it says of the power is settled when it
// was asked.
func (w *World) reply(b *bmc) fencing.Reading {
	r := fencing.Reading{
		Provider: b.provider, Driver: "lab", Address: b.address, AskedAt: w.now,
		Power: w.machine.power, Identity: w.machine.identity, Failure: b.failure,
		Hints: fencing.Hints{Conflict: b.conflict, RestorePolicy: b.restore},
	}
	b.replayReading(&r, w.now)
	if b.supply {
		// An outlet knows nothing of the machine behind it.
		r.Identity = fencing.Identity{}
		r.Power = fencing.On
		if b.off {
			r.Power = fencing.Off
		}
	}
	if w.now.Before(b.wakesUntil) {
		r.Power = fencing.Off
	}
	b.readCount++
	if n := len(b.forcedStates); n > 0 {
		r.Power = b.forcedStates[(b.readCount-1)%n]
	}
	if r.Power == fencing.Off && (b.chassis == alwaysOn || b.chassis == truthful && w.machine.power != fencing.Off) {
		r.Hints.Conflict = "its chassis reports On"
		r.Hints.ChassisOn = true
	}
	if b.flap && b.readCount%2 == 0 {
		r.Failure = fencing.Failure{Kind: fencing.TimedOut, Message: "the request timed out"}
	}
	if b.identity != nil {
		r.Identity = *b.identity
	}
	if b.lastReset {
		r.Hints.LastReset = w.machine.reset
		if w.now.Sub(w.machine.reset) < b.resetTakes {
			r.Hints.LastReset = w.machine.resetBefore
		}
	}
	if b.reportsUptime {
		r.Hints.Awake = w.now.Sub(b.awakeSince)
	}
	if !b.fixed.IsZero() {
		r.Hints.LastReset = b.fixed
	}
	if r.Failed() {
		r.Power = fencing.Unknown
		r.Identity = fencing.Identity{}
		r.Hints = fencing.Hints{}
	}
	if b.watchdog {
		return w.byWatchdog(r)
	}
	w.noteFalseReading(b, r)
	return r
}

package scenario

import (
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// cmdBMC configures the machine's BMC.
func (w *World) cmdBMC(a *args) { w.configureProvider(w.providers[0], a) }

// cmdAlso adds or configures another provider.
func (w *World) cmdAlso(a *args) {
	name := a.word()
	b := w.providerNamed(name)
	if b.provider != name {
		b = &bmc{latency: 100 * time.Millisecond, address: "https://" + name + "-1", provider: name, powerOffTakes: 3 * time.Second}
		w.providers = append(w.providers, b)
	}
	a.boolean("supply", &b.supply)
	a.boolean("read-only", &b.readOnly)
	a.boolean("allow-unproved", &b.allowUnproved)
	a.boolean("ignored", &b.ignores)
	if !a.string("unaddressed", &b.unaddressed) {
		b.unaddressed = ""
	}
	w.configureProvider(b, a)
	w.reconcile()
}

func (w *World) configureProvider(b *bmc, a *args) {
	if a.text("fails", &b.failure.Kind) {
		b.failure.Message = "simulated failure"
	}
	a.duration("latency", &b.latency)
	a.duration("retry-after", &b.failure.RetryAfter)
	if v, ok := a.take("says"); ok {
		b.forcedStates = nil
		b.readCount = 0
		b.forcedSince = w.now
		for name := range strings.SplitSeq(v, ",") {
			var p fencing.PowerState
			a.fail(p.UnmarshalText([]byte(name)))
			b.forcedStates = append(b.forcedStates, p)
		}
	}
	a.boolean("flap", &b.flap)
	a.boolean("last-reset", &b.lastReset)
	a.duration("reset-takes", &b.resetTakes)
	a.boolean("awake", &b.reportsUptime)
	wrong := false
	a.boolean("wrong", &wrong)
	if wrong {
		b.record.OffSince, b.record.Wrong = w.now, true
	}
	if v, ok := a.take("last-reset-is"); ok {
		t, err := time.Parse("2006-01-02", v)
		a.fail(err)
		b.fixed = t
	}
	a.string("conflict", &b.conflict)
	says := string(b.chassis)
	a.string("chassis", &says)
	if says != "" && says != string(truthful) && says != string(alwaysOn) {
		a.fail(fmt.Errorf("unknown chassis behaviour %q", says))
	}
	b.chassis = chassis(says)
	a.boolean("chassis-known", &b.chassisOn)
	a.string("address", &b.address)
	a.string("host", &b.host)
	a.text("restore", &b.restore)
	id := w.machine.identity
	if b.identity != nil {
		id = *b.identity
	}
	if u, s := a.string("uuid", &id.UUID), a.string("serial", &id.Serial); u || s {
		b.identity = &id
	}
	away := 40 * time.Second
	wakes := time.Minute
	a.duration("away", &away)
	a.duration("wakes", &wakes)
	switch what := a.word(); what {
	case "":
	case "restarts": // Unreachable at first, then Off until it has read the real state.
		b.failure = fencing.Failure{Kind: fencing.Unreachable, Message: "simulated failure"}
		b.awakeSince, b.wakesUntil = w.now, w.now.Add(away+wakes)
		provider := b.provider
		w.at(w.now.Add(away), "the BMC is back", nil, func(w *World) { w.providerNamed(provider).failure = fencing.Failure{} })
	case "ok":
		if len(b.forcedStates) > 0 {
			b.forcedUntil = w.now
		}
		b.wakesUntil = time.Time{}
		b.failure = fencing.Failure{}
		b.forcedStates = nil
		b.conflict = ""
		b.identity = nil
		b.flap = false
		b.latency = 100 * time.Millisecond
	case "truthful": // Failures remain.
		if len(b.forcedStates) > 0 {
			b.forcedUntil = w.now
		}
		b.forcedStates = nil
		b.wakesUntil = time.Time{}
	default:
		a.fail(fmt.Errorf("unknown BMC action %q", what))
	}
}

// cmdPowerOff sets how a provider, by default the BMC, handles power-off commands.
func (w *World) cmdPowerOff(a *args) {
	name := a.word()
	b := w.providerNamed(name)
	if name != "" && b.provider != name {
		a.fail(fmt.Errorf("there is no provider %q", name))
	}
	a.duration("takes", &b.powerOffTakes)
	if a.text("fails", &b.powerOff.Kind) {
		b.powerOff.Message = "simulated failure"
	}
	a.string("why", &b.powerOff.Message)
	a.boolean("ignored", &b.ignores)
}

// cmdPowerOn sets how the BMC handles power-on commands.
func (w *World) cmdPowerOn(a *args) {
	b := w.providers[0]
	if a.text("fails", &b.powerOn.Kind) {
		b.powerOn.Message = "simulated failure"
	}
	a.boolean("ignored", &b.ignoresOn)
}

func (w *World) cmdNode(a *args) {
	a.string("name", &w.node.Name)
	a.boolean("control-plane", &w.node.ControlPlane)
	a.boolean("cordoned", &w.node.Cordoned)
	if by := ""; a.string("claimed", &by) {
		w.node.Claims = []fencing.Claim{{By: by, Sign: "simulated claim"}}
		if holder := ""; a.string("holder", &holder) {
			w.node.Claims[0].Holder = holder
			w.node.Claims[0].Since = w.now
		}
	}
	if by := ""; a.string("ordered", &by) {
		w.orders = append(w.orders, fencing.Order{By: by, Holder: by, At: w.now})
	}
	paused := a.string("paused", &w.node.Paused)
	switch what := a.word(); what {
	case "":
	case "deleted":
		w.node.Exists = false
		w.node.Taint = fencing.TaintFacts{}
	case "replaced":
		w.node.UID += "-new"
		w.node.Taint = fencing.TaintFacts{}
	case "resumed":
		if paused {
			a.fail(fmt.Errorf("a node cannot be both paused and resumed"))
		}
		w.node.Paused = ""
	case "unclaimed":
		w.node.Claims = nil
	case "unordered":
		w.orders = nil
	case "shutting-down": // The kubelet terminates the pods, and reports NotReady meanwhile.
		w.node.ShuttingDown = true
		w.machine.ready = fencing.ReadyFalse
		w.heartbeat()
	case "ready-missing":
		w.setReady(fencing.ReadyMissing)
	default:
		a.fail(fmt.Errorf("unknown node state %q", what))
	}
	w.reconcile()
}

func (w *World) cmdLease(a *args) {
	switch what := a.word(); what {
	case "deleted":
		w.lease.Exists = false
	case "renewed": // By a kubelet that runs although its machine is reported as off.
		w.lease.RenewedAt = w.now
		w.scheduleNotReady()
	default:
		a.fail(fmt.Errorf("unknown Lease state %q", what))
	}
	w.reconcile()
}

func (w *World) cmdTaint(a *args) {
	switch what := a.word(); what {
	case "foreign":
		w.node.Taint = fencing.TaintFacts{Present: true}
	case "removed":
		w.node.Taint = fencing.TaintFacts{}
	case "fought-over": // Someone removes the taint whenever it appears.
		w.taintContested = true
	default:
		a.fail(fmt.Errorf("unknown taint state %q", what))
	}
	w.reconcile()
}

func (w *World) cmdWorkloads(a *args) {
	switch what := a.word(); what {
	case "stuck":
		w.stuck = true
	case "leave":
		w.stuck = false
		w.work.Leaving = nil
		w.work.Attachments = nil
	case "unknown":
		w.work.Known = false
	case "crashing":
		w.volumePod.crashing = true
	case "force-deleted": // A user deletes the Pod object.
		w.work.Leaving = nil
		w.volumePod.gone = true
		w.scheduleForceDetach()
	case "return":
		w.work.Leaving = []string{"db-0"}
		w.work.Idle = 0
		w.work.Attachments = []string{"vol-1"}
	case "undeleted": // A NoSchedule taint evicts nothing.
		w.work = fencing.Workloads{Known: true, Staying: []string{"db-0", "logger"}}
	case "deleted": // By a user, or by Kubernetes because the node is unresponsive.
		w.work = fencing.Workloads{Known: true, Leaving: []string{"db-0"}, Staying: []string{"logger"}, Attachments: []string{"vol-1"}}
	case "daemons": // A drained node.
		w.work.Leaving = []string{"agent-1"}
		w.work.Idle = 1
		w.work.Attachments = nil
	default:
		a.fail(fmt.Errorf("unknown workload state %q", what))
	}
	w.reconcile()
}

// cmdCase simulates an operator deleting the case.
func (w *World) cmdCase(a *args) {
	if what := a.word(); what != "deleted" {
		a.fail(fmt.Errorf("unknown case action %q", what))
		return
	}
	w.ctl.stored = fencing.Case{}
	w.versions.kase++
	w.trustAgain()
	w.reconcile()
}

// cmdCrash crashes the controller now, or at a given point of the next reconcile that contains an
// action.
func (w *World) cmdCrash(a *args) {
	back := 15 * time.Second
	a.duration("back", &back)
	standby := false
	a.boolean("standby", &standby)
	point := a.word()
	if point == "" {
		seen := w.ctl.lease
		w.crash(back)
		if standby { // The standby replica has been watching the Lease.
			w.ctl.lease = fencing.LeaseFacts{RenewedAt: seen.RenewedAt, SeenAt: seen.SeenAt}
		}
		return
	}
	on := a.word()
	if k := actionNamed(on); k != 0 {
		w.ctl.crashAt, w.ctl.crashOn, w.ctl.back = point, k, back
	}
	switch {
	case point != beforeStore && point != "after-store" && point != "after-action":
		a.fail(fmt.Errorf("unknown point %q in the reconcile loop", point))
	case w.ctl.crashAt != point:
		a.fail(fmt.Errorf("there is no action %q", on))
	}
}

// maxDuration limits simulated time. It takes about half a minute to run for one node.
const maxDuration = 366 * 24 * time.Hour

// cmdRun advances time for a duration, until the case reaches a state, or until there is new
// output.
func (w *World) cmdRun(a *args) {
	transcript := &w.all[0].out
	limit := time.Hour
	news := false
	printed := transcript.Len()
	var until fencing.CaseState
	waits := a.text("until", &until)
	a.boolean("news", &news)
	if d := a.word(); d != "" {
		var err error
		limit, err = time.ParseDuration(d)
		a.fail(err)
	} else if !waits {
		a.fail(fmt.Errorf("run needs a duration or until=STATE"))
	}
	if w.now.Sub(w.all[0].began) > maxDuration || limit > maxDuration || w.now.Add(limit).Sub(w.all[0].began)*time.Duration(len(w.all)) > maxDuration {
		a.fail(fmt.Errorf("a scenario can last at most %d days, summed over all its nodes", maxDuration/(24*time.Hour)))
	}
	if a.err != nil {
		return
	}
	w.run(w.now.Add(limit), func() bool {
		return news && transcript.Len() > printed || waits && (w.ctl.stored.State == until || until == fencing.Closed && !w.ctl.stored.Open())
	})
	if waits && w.ctl.stored.State != until && !(until == fencing.Closed && !w.ctl.stored.Open()) {
		a.fail(fmt.Errorf("the case is %q after %s", w.ctl.stored.State, limit))
	}
}

func (w *World) cmdShow(*args) { w.show() }

// cmdAnew resets the world, and keeps the transcript.
func (w *World) cmdAnew(*args) {
	transcript := w.out.String()
	w.begin(start)
	w.out.WriteString(transcript)
}

// cmdTranscript sets whether the transcript shows changes of verdict.
func (w *World) cmdTranscript(a *args) {
	verdicts := !w.quiet
	a.boolean("verdicts", &verdicts)
	w.quiet = !verdicts
}

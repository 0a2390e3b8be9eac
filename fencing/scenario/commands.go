package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Exec runs commands, one per line, and returns their transcript. It stops at the first command
// that fails.
func (w *World) Exec(text string) (string, error) {
	w.out.Reset()
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if err := w.command(line); err != nil {
			return w.out.String(), fmt.Errorf("%s: %w", line, err)
		}
	}
	return w.out.String(), nil
}

// args are a command's arguments: positional words and key=value pairs. Each is removed when it is
// read.
type args struct {
	// line is the unparsed text after the command's name.
	line   string
	words  []string
	values map[string]string
	err    error
}

func parse(fields []string) *args {
	a := &args{values: map[string]string{}}
	for _, f := range fields {
		if k, v, ok := strings.Cut(f, "="); ok {
			a.values[k] = v
		} else {
			a.words = append(a.words, f)
		}
	}
	return a
}

func (a *args) fail(err error) {
	if a.err == nil && err != nil {
		a.err = err
	}
}

// word removes and returns the next positional word, or "".
func (a *args) word() string {
	if len(a.words) == 0 {
		return ""
	}
	w := a.words[0]
	a.words = a.words[1:]
	return w
}

func (a *args) take(key string) (string, bool) {
	v, ok := a.values[key]
	delete(a.values, key)
	return v, ok
}

func (a *args) duration(key string, into *time.Duration) {
	if v, ok := a.take(key); ok {
		d, err := time.ParseDuration(v)
		a.fail(err)
		*into = d
	}
}

func (a *args) number(key string, into *int) {
	if v, ok := a.take(key); ok {
		n, err := strconv.Atoi(v)
		a.fail(err)
		*into = n
	}
}

func (a *args) boolean(key string, into *bool) {
	if v, ok := a.take(key); ok {
		b, err := strconv.ParseBool(v)
		a.fail(err)
		*into = b
	}
}

func (a *args) text(key string, into interface{ UnmarshalText([]byte) error }) bool {
	v, ok := a.take(key)
	if ok {
		a.fail(into.UnmarshalText([]byte(v)))
	}
	return ok
}

func (a *args) string(key string, into *string) bool {
	v, ok := a.take(key)
	if ok {
		*into = strings.ReplaceAll(v, "_", " ")
	}
	return ok
}

// done returns the first error, or an error for arguments that the command did not read.
func (a *args) done() error {
	if a.err != nil {
		return a.err
	}
	left := slices.Clone(a.words)
	for k := range a.values {
		left = append(left, k+"=")
	}
	slices.Sort(left)
	if len(left) > 0 {
		return fmt.Errorf("unknown arguments: %s", strings.Join(left, " "))
	}
	return nil
}

// commands maps names to handlers. docs/scenarios.md describes them.
var commands map[string]func(*World, *args)

func init() {
	commands = map[string]func(*World, *args){
		"policy": (*World).cmdPolicy, "cluster": (*World).cmdCluster, "expect": (*World).cmdExpect, "config": (*World).cmdConfig,
		"machine": (*World).cmdMachine, "kubelet": (*World).cmdKubelet, "bmc": (*World).cmdBMC, "also": (*World).cmdAlso, "poweroff": (*World).cmdPowerOff, "poweron": (*World).cmdPowerOn,
		"node": (*World).cmdNode, "lease": (*World).cmdLease, "taint": (*World).cmdTaint, "workloads": (*World).cmdWorkloads,
		"case": (*World).cmdCase, "crash": (*World).cmdCrash, "pause": (*World).cmdPause, "run": (*World).cmdRun, "show": (*World).cmdShow, "transcript": (*World).cmdTranscript,
		"anew": (*World).cmdAnew, "another": (*World).cmdAnother, "on": (*World).cmdOn, "neighbours": (*World).cmdNeighbours, "waiting": (*World).cmdWaiting, "api": (*World).cmdAPI, "domain": (*World).cmdDomain, "control-plane": (*World).cmdControlPlane, "ask": (*World).cmdAsk,
		"recorded": (*World).cmdRecorded, "given": (*World).cmdGiven, "decide": (*World).cmdDecide, "live-on": (*World).cmdLiveOn, "watchdog": (*World).cmdWatchdog,
	}
}

func (w *World) command(line string) error {
	fields := strings.Fields(line)
	cmd, ok := commands[fields[0]]
	if !ok {
		return fmt.Errorf("unknown command")
	}
	a := parse(fields[1:])
	a.line = strings.TrimSpace(strings.TrimPrefix(line, fields[0]))
	cmd(w, a)
	return a.done()
}

func (w *World) cmdPolicy(a *args) {
	p := &w.policy
	if w.given != nil { // Replay a recorded decision under another policy.
		p = &w.given.Policy
	}
	a.text("mode", &p.Mode)
	a.text("combine", &p.Combine)
	a.text("taint-effect", &p.TaintEffect)
	a.text("recover", &p.Recover)
	a.number("readings", &p.Readings)
	a.number("attempts", &p.PowerOffAttempts)
	a.boolean("allow-unproved", &p.AllowUnproved)
	a.boolean("fast", &p.Fast)
	a.boolean("hold-cordoned", &p.HoldCordoned)
	if ignored := ""; a.string("ignore-claims", &ignored) {
		p.IgnoreClaims = []string{ignored}
	}
	for key, into := range map[string]*time.Duration{
		"hold": &p.Hold, "hold-after-power-off": &p.HoldAfterPowerOff, "hold-domain": &p.HoldDomain, "start-within": &p.StartWithin, "freshness": &p.Freshness, "interval": &p.ReadInterval, "read-timeout": &p.ReadTimeout,
		"hold-after": &p.HoldAfter, "alert-every": &p.AlertEvery, "power-off-after": &p.PowerOffAfter, "dump-wait": &p.DumpWait, "retry": &p.PowerOffRetry,
		"stable-for": &p.StableFor, "max-wait": &p.MaxWait, "delete-node-after": &p.DeleteNodeAfter, "distrust-for": &p.DistrustFor, "watch": &p.WatchEvery,
	} {
		a.duration(key, into)
	}
	w.policyBudget(a)
	if errs := p.Validate(); len(errs) > 0 {
		a.fail(errs[0])
	}
	w.reconcile()
}

func (w *World) cmdExpect(a *args) {
	a.string("uuid", &w.expect.UUID)
	a.string("serial", &w.expect.Serial)
	a.boolean("shared", &w.expect.SharedUUID)
	a.string("learned-uuid", &w.expect.Learned.UUID)
	a.string("learned-serial", &w.expect.Learned.Serial)
	w.reconcile()
}

// cmdConfig removes or restores the machine's address.
func (w *World) cmdConfig(a *args) {
	if !a.string("unaddressed", &w.providers[0].unaddressed) {
		w.providers[0].unaddressed = ""
	}
	w.reconcile()
}

func (w *World) cmdMachine(a *args) {
	boot := 60 * time.Second
	off := time.Duration(0)
	a.duration("boot", &boot)
	a.duration("off", &off)
	renewal := time.Duration(0) // The delay of the last Lease renewal.
	a.duration("renewal-late", &renewal)
	ready := fencing.ReadyTrue
	a.text("ready", &ready)
	switch what := a.word(); what {
	case "loses-power":
		w.losePower()
		if renewal > 0 {
			w.renewLate(renewal)
		}
	case "on":
		w.boot(boot, ready)
	case "reset":
		w.boot(boot, ready)
	case "cycle":
		w.losePower()
		w.at(w.now.Add(off), "power", whileGeneration(w.machine.generation), func(w *World) { w.boot(boot, ready) })
	case "dumps": // The kernel crashes, and kdump writes a dump and reboots.
		takes := 3 * time.Minute
		a.duration("for", &takes)
		w.dump(takes, boot)
	case "suspend":
		if w.machine.power != fencing.Off {
			w.setPower(fencing.Suspended)
		}
	case "powering-off":
		w.setPower(fencing.PoweringOff)
	case "resume":
		if w.machine.power == fencing.Suspended {
			w.setPower(fencing.On)
			w.startKubelet(fencing.ReadyTrue)
		}
	default:
		a.fail(fmt.Errorf("unknown machine action %q", what))
	}
}

func (w *World) cmdKubelet(a *args) {
	ready := fencing.ReadyTrue
	a.text("ready", &ready)
	switch what := a.word(); what {
	case "stops":
		w.stopKubelet()
	case "starts":
		if w.machine.power == fencing.On {
			w.startKubelet(ready)
		}
	case "posts-no-status": // It only renews its Lease.
		lasts := time.Minute
		a.duration("for", &lasts)
		w.machine.postsFrom = w.now.Add(lasts)
	default:
		a.fail(fmt.Errorf("unknown kubelet action %q", what))
	}
}

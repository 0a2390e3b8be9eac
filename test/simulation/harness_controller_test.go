package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
)

// call is one request from a controller to the API server or a BMC.
type call struct {
	process, verb, resource, subresource, namespace, name string
	// object is the body of a create or update, and patch is the body of a patch.
	object object
	patch  []byte
	dryRun bool
}

func (c call) String() string {
	s := c.verb + " " + c.resource
	if c.subresource != "" {
		s += "/" + c.subresource
	}
	return s + " " + c.name
}

// election reports whether the call is about the leader's lease.
func (c call) election() bool {
	return c.resource == "leases" && c.namespace == electionNamespace && c.name != kube.StormLease && c.name != standbyLease
}

// standbyLease is the Lease through which the standbys check the leader's machine.
const standbyLease = "nodefence-standby"

// writes reports whether the call changes something.
func (c call) writes() bool {
	switch c.verb {
	case "create", "update", "patch", "delete", "poweroff", "poweron":
		return true
	}
	return false
}

var errDead = errors.New("the process is dead")

// process is one controller with its own connection to the world's API server.
type process struct {
	w        *world
	name     string
	ctl      *controller.Runner
	config   *config.Store
	registry *prometheus.Registry
	dumps    *machines.Dumps
	hosts    *hosts.Cache
	logs     *observer.ObservedLogs
	cancel   context.CancelFunc
	done     chan struct{}
	err      error // The result of Run, valid once done is closed.

	mu    sync.Mutex
	calls int
	dead  bool
	// failedWatches names the resources whose watch has not been started again since it failed.
	failedWatches []string
	// endAt is the number of the call at which the process ends, or zero for never.
	endAt  int
	ending ending
	// last is the write after which the process is killed: the first from endAt on, because the order of concurrent
	// reads varies.
	last string
	// frozen is closed when a frozen process resumes.
	frozen chan struct{}
	thawed time.Time
	// pause is the next planned pause. unaware describes the last one that began.
	pause   pause
	unaware bool
	// unawareUntil is when the process must have noticed a pause of which it was unaware.
	unawareUntil time.Time
	// skew is the offset of its wall clock, in seconds.
	skew atomic.Int64
	// fault is the last failure of its API server.
	fault atomic.Pointer[serverFault]
	// listsFrom is when its lists of all Nodes and pods stop hanging.
	listsFrom time.Time
	// tokenRejected is set while the API server responds to its requests with 401.
	tokenRejected atomic.Bool
	// rejection is why it has rejected its configuration file.
	rejection atomic.Pointer[string]
	// webhookTimeout is how long each of its writes of a Node waits for an admission webhook. A cancelled write is dropped.
	webhookTimeout atomic.Int64
	// podWebhookTimeout is the same for Pods.
	podWebhookTimeout atomic.Int64
}

// ending is how a process ends at a call.
type ending uint8

const (
	// killedBefore kills the process before the call is executed.
	killedBefore ending = iota
	// killedAfter executes the call, and kills the process before it gets the response.
	killedAfter
	// stopped sends SIGTERM during the call, which is still executed.
	stopped
)

const (
	electionNamespace = "nodefence"
	driverName        = "scripted"
)

// start starts a new controller process.
func (w *world) start() *process {
	w.t.Helper()
	w.started++
	p := &process{w: w, name: fmt.Sprintf("controller-%d", w.started), registry: prometheus.NewRegistry(), done: make(chan struct{})}
	p.setSkew(w.skew)
	if w.ends != nil {
		p.endAt, p.ending = w.ends(w.started)
	}
	client := client{p}
	metrics, err := metrics.New(p.registry)
	if err != nil {
		w.t.Fatal(err)
	}
	level := zapcore.DebugLevel
	if w.discardCalls {
		level = zapcore.FatalLevel
	}
	core, logs := observer.New(level)
	p.logs = logs
	p.config = config.NewStore(p.parse(w.config))
	p.dumps = machines.NewDumps(metrics, p.now)
	p.hosts = w.dns.newCache()
	if w.product != nil {
		w.product.attach(p)
	}
	election := w.election
	election.Namespace, election.Identity = electionNamespace, p.name
	p.ctl, err = controller.NewRunner(controller.Settings{
		Notifier: p.notifier(client, zap.New(core)), Management: client.management(), DegradedPolicy: fleet.Configured{Store: p.config}.DegradedPolicy,
		Client: client, Dynamic: client, Events: &recorder{w: w, by: p}, OwnerEvents: ownerEvents{p}, Metrics: metrics, Log: zap.New(core),
		Fleet:   orderedFleet{fleet.Configured{Store: p.config, Secrets: kube.NewSharedSecrets(kube.SecretReader{Client: client})}, w},
		Workers: w.workers, MaxReadings: w.maxReadings, MaxPerNetwork: w.maxReadings, Election: election, Dumps: p.dumps, Hosts: p.hosts, Now: p.now, Node: w.host, Tracer: w.tracer,
		KubeletHandshake: w.handshake,
		ConfigError:      func() string { return ptr.Deref(p.rejection.Load(), "") },
	})
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithValue(w.ctx, processKey{}, p))
	p.cancel = cancel
	go func() {
		defer close(p.done)
		p.err = p.ctl.Run(ctx)
	}()
	w.processes = append(w.processes, p)
	return p
}

func (p *process) parse(text string) *config.Configuration {
	p.w.t.Helper()
	drivers := providers.Registry{driverName: func(providers.Settings) (providers.Driver, error) { return scriptedDriver{p}, nil }, "watchdog": p.newWatchdogDriver}
	if p.w.product != nil {
		drivers = p.w.product.drivers(p)
	}
	c, err := config.Parse([]byte(text), drivers)
	if err != nil {
		p.w.t.Fatal(err)
	}
	return c
}

// stop ends the process as SIGTERM does, and waits for it.
func (p *process) stop() error {
	p.cancel()
	<-p.done
	return p.err
}

// kill ends the process as SIGKILL does. None of its later calls takes effect.
func (p *process) kill() {
	p.mu.Lock()
	p.dead = true
	p.mu.Unlock()
	p.thaw()
	p.cancel()
}

func (p *process) isDead() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// enter counts a call. It returns an error if the process is dead or dies at this call, or if the test's hook fails the
// call.
func (p *process) enter(c call) error {
	c.process = p.name
	p.mu.Lock()
	if p.dead {
		p.mu.Unlock()
		return errDead
	}
	if !c.election() && c.verb != "watch" {
		p.calls++
		if p.endAt > 0 && p.calls >= p.endAt && p.last == "" && c.writes() {
			p.last = c.String()
		}
		if p.pause.due(c) {
			p.beginPause()
		}
		if p.calls == p.endAt {
			switch p.ending {
			case killedBefore:
				p.die()
				return errDead
			case stopped:
				p.cancel()
			}
		}
	}
	p.mu.Unlock()
	return p.w.before(c)
}

// leave runs after a call was executed. An error replaces the response.
func (p *process) leave(c call) error {
	c.process = p.name
	p.mu.Lock()
	if p.dead {
		p.mu.Unlock()
		return errDead
	}
	if p.ending == killedAfter && p.last == c.String() && c.writes() && !c.election() {
		p.die()
		return errDead
	}
	p.mu.Unlock()
	return p.w.after(c)
}

// die kills the process. The caller holds p.mu, which die unlocks.
func (p *process) die() {
	p.dead = true
	p.mu.Unlock()
	p.cancel()
}

// event is a recorded Kubernetes Event.
type event struct {
	kind, name, uid, severity, reason, message string
	at                                         time.Time
}

// recorder keeps Events.
type recorder struct {
	w *world
	// by, if set, is the sender. Its Events are checked against S8.
	by *process
}

// Event records an Event.
func (r *recorder) Event(o runtime.Object, severity, reason, message string) {
	if r.by != nil {
		r.w.checkReport(r.by, reason)
	}
	e := event{severity: severity, reason: reason, message: message, at: time.Now()}
	if ref, ok := o.(*corev1.ObjectReference); ok {
		e.kind, e.name, e.uid = ref.Kind, ref.Name, string(ref.UID)
	}
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	r.w.events = append(r.w.events, e)
}

// Eventf records an Event with a formatted message.
func (r *recorder) Eventf(o runtime.Object, severity, reason, format string, args ...any) {
	r.Event(o, severity, reason, fmt.Sprintf(format, args...))
}

// AnnotatedEventf is like Eventf. It ignores the annotations.
func (r *recorder) AnnotatedEventf(o runtime.Object, _ map[string]string, severity, reason, format string, args ...any) {
	r.Event(o, severity, reason, fmt.Sprintf(format, args...))
}

// freeze suspends a process, like SIGSTOP. It sends no requests and receives no responses.
func (p *process) freeze() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.frozen == nil && !p.dead {
		p.frozen, p.unaware = make(chan struct{}), false
	}
}

// thaw resumes a frozen process.
func (p *process) thaw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.frozen != nil {
		close(p.frozen)
		p.frozen, p.thawed = nil, time.Now()
	}
}

func (p *process) isFrozen() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.frozen != nil
}

// frozenWithin reports whether the process was frozen at some time in the last d.
func (p *process) frozenWithin(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.frozen != nil || time.Since(p.thawed) < d
}

// waitUntilResumed blocks while the process is frozen, and then returns the context's error.
func (p *process) waitUntilResumed(ctx context.Context) error {
	p.mu.Lock()
	frozen := p.frozen
	p.mu.Unlock()
	if frozen != nil {
		<-frozen
	}
	return ctx.Err()
}

// cancelPlannedFaults cancels the process's planned end or pause.
func (p *process) cancelPlannedFaults() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endAt, p.ending, p.last, p.pause = 0, killedBefore, "", pause{}
}

// endSoon ends the process at one of its next calls.
func (p *process) endSoon(calls int, how ending) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endAt, p.ending = p.calls+calls, how
}

// delayCall delays a call by its latency. A cancelled call still arrives.
func (p *process) delayCall(ctx context.Context, c call, arrive func()) error {
	webhooks := map[string]int64{"nodes": p.webhookTimeout.Load(), "pods": p.podWebhookTimeout.Load()}
	if wait := time.Duration(webhooks[c.resource]); wait > 0 && c.writes() {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if p.w.callLatency == nil {
		return nil
	}
	c.process = p.name
	arrives := time.NewTimer(p.w.callLatency(c))
	select {
	case <-arrives.C:
		return nil
	case <-ctx.Done():
		go func() {
			<-arrives.C
			arrive()
		}()
		return ctx.Err()
	}
}

// setSkew sets the offset of the process's wall clock.
func (p *process) setSkew(skew time.Duration) { p.skew.Store(int64(skew / time.Second)) }

// now is the process's clock. The skew affects only the wall clock, not the monotonic one. Package time cannot
// construct such a Time, and a synctest bubble has no monotonic readings.
func (p *process) now() time.Time {
	t := time.Now()
	parts := (*struct {
		wall uint64 // 1 bit for hasMonotonic, 33 for seconds since 1885, 30 for nanoseconds
		ext  int64  // the monotonic reading, in nanoseconds
		loc  *time.Location
	})(unsafe.Pointer(&t))
	const since1885 = 2682288000
	day := uint64(t.Unix()+since1885+p.skew.Load())<<30 | uint64(t.Nanosecond())
	parts.wall, parts.ext = 1<<63|day, int64(t.Sub(p.w.begun))+1
	return t
}

// orderedFleet staggers simultaneous readings if the run must be reproducible.
type orderedFleet struct {
	fleet.Configured
	w *world
}

// Assign returns the node's assignment, with a delay that is unique to the node.
func (f orderedFleet) Assign(n *corev1.Node) fleet.Assignment {
	if delay, err := time.ParseDuration(n.Labels[handlerDelayLabel]); err == nil {
		time.Sleep(delay)
	}
	a := f.Configured.Assign(n)
	for i := range a.Paths {
		if resolve := a.Paths[i].Machine; f.w.deterministic && resolve != nil {
			a.Paths[i].Machine = func(ctx context.Context) (providers.Machine, error) {
				m, err := resolve(ctx)
				if err != nil {
					f.w.machine(n.Name).set(func(m *machine) { m.stalled = time.Now() })
				}
				time.Sleep(time.Duration(numberOf(n.Name)) * time.Microsecond)
				return m, err
			}
		}
	}
	return a
}

const handlerDelayLabel = "example.com/handler-delay"

// stallNodeHandler blocks the Node informer's event handler on a change to node-2. The informer's cache stays current.
func (w *world) stallNodeHandler(delay time.Duration) {
	w.label("node-2", handlerDelayLabel, delay.String())
	w.label("node-2", handlerDelayLabel, "")
}

// revokes reports whether a patch of a Node only changes its resource version, so that a withdrawn taint cannot arrive.
func (c call) revokes() bool {
	return bytes.Contains(c.patch, []byte("out-of-service-withdrawn")) && !bytes.Contains(c.patch, []byte("taints"))
}

// startOn starts a controller that runs on the node.
func (w *world) startOn(node string) *process {
	w.host = node
	defer func() { w.host = "" }()
	return w.start()
}

// pause freezes a process at one of its calls. If that is a call to the API server, it has passed all local checks, and is
// sent when the process resumes.
type pause struct {
	at int
	// only, if set, is the verb and resource of the calls that count, such as "patch nodes".
	only  string
	lasts time.Duration
	// unaware is set if the pause leaves no trace in the local clock, as with a suspended virtual machine. The process
	// then assumes that it has kept renewing the leader's Lease.
	unaware bool
}

// pauseSoon plans a pause at one of the process's next calls.
func (p *process) pauseSoon(next pause) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pause = next
}

// due counts a call, and reports whether the pause begins at it.
func (p *pause) due(c call) bool {
	if p.only != "" && p.only != c.verb+" "+c.resource {
		return false
	}
	p.at--
	return p.at == 0
}

// pausePending reports whether the planned pause has yet to begin.
func (p *process) pausePending() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pause.at > 0
}

// beginPause freezes the process. The caller holds its lock.
func (p *process) beginPause() {
	if p.frozen != nil {
		return
	}
	resumes := time.Now().Add(p.pause.lasts)
	p.frozen, p.unaware = make(chan struct{}), p.pause.unaware
	if p.unaware {
		p.unawareUntil = resumes.Add(leaseDuration)
	}
	p.w.api.delayWatches(p.name, resumes)
	p.w.deletedIntents.notePause(resumes)
	time.AfterFunc(p.pause.lasts, p.thaw)
}

// pausedUnaware reports whether the process is frozen without knowing it.
func (p *process) pausedUnaware() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unaware && p.frozen != nil
}

// unawareOfPause reports whether the process cannot know yet that it was paused.
func (p *process) unawareOfPause() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.unawareUntil)
}

// readElection records that the process has received the leader's Lease.
func (p *process) readElection() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if soon := time.Now().Add(noticeBound); p.frozen == nil && soon.Before(p.unawareUntil) {
		p.unawareUntil = soon
	}
}

// onlyCordons reports whether a patch of a Node changes nodefence's cordon and no taint.
func (c call) onlyCordons() bool {
	return bytes.Contains(c.patch, []byte("nodefence.io~1cordoned")) && !bytes.Contains(c.patch, []byte("taints"))
}

// reload applies a new configuration, as the file watcher does.
func (p *process) reload(text string) {
	p.config.Set(p.parse(text))
	p.ctl.Requeue()
}

// startSettled starts a controller, and advances the time by 30 s.
func (w *world) startSettled() *process { p := w.start(); w.run(30 * time.Second); return p }

// startLeaderAndStandby starts a leader and a standby, and lets them settle.
func (w *world) startLeaderAndStandby() (leader, standby *process) {
	w.everySecond = w.deliverWatches
	leader = w.start()
	w.run(5 * time.Second)
	standby = w.start()
	w.run(time.Minute)
	return leader, standby
}

// An unaware process finds out that it was deposed when it next reads the leader's Lease, or when that expires by its clock.
const noticeBound, leaseDuration = time.Second, 30 * time.Second

const (
	// takeoverBound is how soon after a power loss that also kills the leader the node must be tainted.
	takeoverBound = 45 * time.Second
	proofWindow   = 30 * time.Second
)

// replicas are a leader and a standby. They do not know their nodes, so a leader that outlives node-1 does not step down.
type replicas struct {
	*world
	leader, standby *process
	// died is when the leader was killed.
	died time.Time
}

// startReplicas starts a leader, and a standby whose clock is ahead by skew.
func (w *world) startReplicas(skew time.Duration) *replicas {
	r := &replicas{world: w, leader: w.start()}
	w.run(2 * time.Second)
	w.skew = skew
	r.standby = w.start()
	w.run(30 * time.Second)
	return r
}

func (r *replicas) killLeader() {
	r.leader.kill()
	r.died = time.Now()
}

// awaitTakeover waits until another replica is the leader. Until then, the standby must have written nothing.
func (r *replicas) awaitTakeover() time.Time {
	r.t.Helper()
	r.await(3*time.Minute, "taken over", func() bool {
		if r.holder() != r.leader.name {
			return true
		}
		if i := slices.IndexFunc(r.callsOf(r.standby), call.writes); i >= 0 {
			r.t.Fatalf("the standby made the call %s, want no write", r.callsOf(r.standby)[i])
		}
		return false
	})
	return time.Now()
}

func (r *replicas) awaitTaint() {
	r.t.Helper()
	r.await(4*time.Minute, "tainted", func() bool { return r.tainted("node-1") })
}

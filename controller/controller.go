package controller

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/detectors"
	"github.com/nodefence/nodefence/controller/election"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/illness"
	"github.com/nodefence/nodefence/controller/internal/term"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/controller/people"
	"github.com/nodefence/nodefence/controller/queue"
	"github.com/nodefence/nodefence/controller/requests"
	"github.com/nodefence/nodefence/controller/survey"
	"github.com/nodefence/nodefence/controller/tracing"
	"github.com/nodefence/nodefence/controller/workloads"
	"github.com/nodefence/nodefence/fencing"
)

// Settings are what a controller is made from.
type Settings struct {
	Client  kube.API
	Dynamic dynamic.Interface
	// Renewals is the client for Leases: the nodes', which are watched, and the leader's own. Both are
	// to go by the same connection, so that who does not see the nodes any more does not lead, either
	// (S6). Nil for Client.
	Renewals typedcoordinationv1.CoordinationV1Interface
	// Machines is the client for FencingMachines, whose answers may take their time. Nil for Dynamic.
	Machines dynamic.Interface
	// Management is where Cluster API's MachineHealthChecks ask; nil when they are not heard.
	Management *detectors.Management
	// Fleet says how each node is to be handled.
	Fleet fleet.Fleet
	// Illness says what makes each node ill; nil when nobody looks for that.
	Illness func(*corev1.Node) fencing.Illness
	// Events records Events.
	Events record.EventRecorder
	// OwnerEvents writes those for the owners of workloads, in their namespaces; nil for none.
	OwnerEvents people.EventWriter
	// Metrics takes the counts; never nil.
	Metrics *metrics.Metrics
	Log     *zap.Logger
	// Workers is how many nodes are decided at once. At least 1.
	Workers int
	// MaxReadings bounds how many machines are asked at once, and MaxPerNetwork how many of them
	// in one network. At least 1. One that takes long to answer does not count for long.
	MaxReadings, MaxPerNetwork int
	Election                   election.Settings
	// Node is the name of the Node that the controller runs on; empty outside the cluster.
	Node string
	// TaintGateMayBeOff: see fencing.Observation.
	TaintGateMayBeOff bool
	// Notifier tells people by other ways than log, Events and metrics; nil for none.
	Notifier people.Notifier
	// Dumps knows which machines write a crash dump; nil when nobody listens.
	Dumps *machines.Dumps
	// Tracer tells what becomes of each case; nil when nobody wants to know.
	Tracer *tracing.Tracer
	// Beside runs while the controller leads, beside all else; nil for nothing.
	Beside func(context.Context)
	// Now is the clock; nil for the real one.
	Now func() time.Time
}

// Controller watches nodes and carries decisions out.
type Controller struct {
	// kube is the API server, memory what is known, machines asks them, and people are told.
	kube     *kube.Cluster
	memory   *memory.Memory
	prober   *machines.Prober
	reporter *people.Reporter
	owners   *people.Owners
	survey   *survey.Survey
	election *election.Election
	guard    *term.Guard
	fleet    fleet.Fleet
	metrics  *metrics.Metrics
	tracer   *tracing.Tracer
	log      *zap.Logger
	retryLog *zap.Logger // for what is tried again
	clock    clock.Clock

	extraTask  func(context.Context)
	caseClient kube.CaseClient
	// leases are those of our own namespace.
	leases typedcoordinationv1.LeaseInterface
	// host is the node that the controller runs on, and leads from: how long it stays the
	// leader although that node is silent.
	ownNode       string
	keepLeadUntil time.Time
	// gateMayBeOff is Settings.TaintGateMayBeOff.
	gateMayBeOff bool
	running      sync.WaitGroup
	queue        queue.Nodes
	slots        *queue.Places
	latency      *queue.Pacer
	workloads    *workloads.Inquirer
	storms       *stormWatch
	dumps        *machines.Dumps
	leaseFeed    *leaseFeed
	caseWatch    cache.SharedIndexInformer
	requests     *requests.Book
	detectors    *detectors.Book
	drainer      *illness.Drainer
	// pendingTaints holds the names of the nodes for which a taint's patch may still be in flight.
	pendingTaints sync.Map

	// term ends with the leader's lease: nothing that was begun under it goes on
	// (S8).
	term  context.Context //nolint:containedctx // it is the term's, not a call's
	ready atomic.Bool
}

// New makes a controller that has not begun.
func New(s Settings) (*Controller, error) {
	if s.Now == nil {
		s.Now = time.Now
	}
	if s.Renewals == nil {
		s.Renewals = s.Client.CoordinationV1()
	}
	leader, err := election.New(s.Client, s.Renewals, s.Election, s.Now)
	if err != nil {
		return nil, err
	}
	now := clock.New(s.Now)
	retryLog := Repeated(s.Log)
	cluster := kube.NewCluster(s.Client, s.Dynamic, now, s.Log, retryLog)
	known := memory.New(cluster.UID)
	c := &Controller{
		kube: cluster, memory: known, election: leader, guard: term.NewGuard(leader), fleet: s.Fleet, metrics: s.Metrics, tracer: s.Tracer, log: s.Log, retryLog: retryLog, clock: now,
		caseClient: kube.NewCaseClient(s.Dynamic), leases: s.Client.CoordinationV1().Leases(s.Election.Namespace),
		ownNode: s.Node, gateMayBeOff: s.TaintGateMayBeOff, storms: &stormWatch{}, dumps: s.Dumps, extraTask: s.Beside,
	}
	c.reporter = people.New(people.Reporter{Clock: now, Log: s.Log, Again: retryLog, Events: c.guard.Events(s.Events), Metrics: s.Metrics, Cases: known.Cases, Notifier: s.Notifier, Namespace: s.Election.Namespace, Leases: c.leases})
	enqueue := func(node string) { c.queue.Add(node) }
	c.slots = queue.NewPlaces(max(1, s.Workers), enqueue)
	c.latency = queue.NewPacer(now.Now, func(own time.Duration) { s.Metrics.OwnSeconds.Observe(own.Seconds()) }, c.slots.Answered)
	c.queue = queue.New(c.latency.Due, s.Metrics.Queue)
	c.prober = machines.New(machines.Prober{Clock: now, Kube: cluster, Records: s.Machines, Fleet: s.Fleet, Memory: known, Metrics: s.Metrics, Tracer: s.Tracer, Log: s.Log, Again: retryLog,
		Wake: enqueue, Background: c.background, Sooner: func(node string, wait time.Duration) { c.survey.Within(node, wait) }}, s.MaxReadings, s.MaxPerNetwork)
	c.survey = survey.New(c.prober, c.reporter)
	c.workloads = workloads.New(&workloads.Inquirer{Clock: now, Kube: cluster, Memory: known, Again: retryLog, Wake: enqueue, Background: c.background})
	c.owners = &people.Owners{Teller: c.reporter, Kube: cluster, Losses: c.workloads.Losses, Write: s.OwnerEvents}
	c.requests, err = requests.New(&requests.Book{Clock: now, Kube: cluster, Fleet: s.Fleet, People: c.reporter, Log: s.Log, Again: retryLog, Wake: c.enqueue})
	if err != nil {
		return nil, fmt.Errorf("watch the requests: %w", err)
	}
	c.detectors, err = detectors.New(&detectors.Book{Clock: now, Dynamic: s.Dynamic, Namespace: s.Election.Namespace, Again: retryLog, Wake: enqueue, Management: s.Management, Node: cluster.Node})
	if err != nil {
		return nil, fmt.Errorf("watch detectors: %w", err)
	}
	c.drainer = &illness.Drainer{Clock: now, Kube: cluster, Election: leader, Requests: c.requests, People: c.reporter, Rules: s.Illness, Budget: s.Fleet.Budget,
		Storm: func() bool { return c.storms.get().On() }, Lease: known.Renewals.Get, Orders: c.detectors.Orders}
	s.Metrics.Count(known.Cases.All)
	c.leaseFeed = &leaseFeed{c: c, from: s.Renewals}
	if err := c.addHandlers(); err != nil {
		return nil, err
	}
	return c, nil
}

// ErrNotSynced is the cause when the caches could not be filled.
var ErrNotSynced = errors.New("the caches did not sync")

// Run watches at once and acts while it leads, until ctx ends (then nil) or the
// leader's lease is lost (then an error: the process is to start anew).
func (c *Controller) Run(ctx context.Context) error {
	defer c.queue.ShutDown()
	if err := c.checkCRDs(ctx); err != nil {
		return err
	}
	watching, stop := context.WithCancel(context.WithoutCancel(ctx)) // what is begun ends with what is known
	ended := c.runWatches(watching)
	defer func() { stop(); ended() }()
	if !cache.WaitForCacheSync(ctx.Done(), c.kube.HasSynced, c.leaseFeed.HasSynced, c.requests.HasSynced) {
		return fmt.Errorf("watch the cluster: %w: %w", ErrNotSynced, context.Cause(ctx))
	}
	c.ready.Store(true)
	if err := c.election.Run(ctx, c.log, c.lead); err != nil {
		return err
	}
	if c.election.GaveAway() {
		return errYielded
	}
	if ctx.Err() == nil {
		return errors.New("leadership was lost, so this process takes no further action")
	}
	return nil
}

// lead loads the open cases, so that what another controller has begun goes on
// (S9), and works until ctx ends.
func (c *Controller) lead(ctx context.Context) {
	ctx = c.guard.Context(ctx)
	c.term = ctx
	c.memory.Renewals.BeginTerm(c.clock.Now())
	defer c.reporter.Begin(ctx)()
	c.reporter.Resume(ctx)
	if err := c.loadCases(ctx); err != nil {
		c.log.Error("failed to load cases; giving up leadership", zap.Error(err))
		return
	}
	if err := c.resumeStorm(ctx); err != nil {
		c.log.Error("failed to load the storm state; giving up leadership", zap.Error(err))
		return
	}
	stopWatching, err := c.watchCases(ctx)
	if err != nil {
		c.log.Error("failed to watch cases; giving up leadership", zap.Error(err))
		return
	}
	defer stopWatching()
	stopLearning, err := c.prober.Store.Load(ctx)
	if err != nil {
		c.log.Error("failed to watch machines; giving up leadership", zap.Error(err))
		return
	}
	defer stopLearning()
	for _, kase := range c.memory.Cases.Open() {
		c.memory.Statements.Resume(kase)
	}
	defer c.detectors.Begin(ctx)()
	c.Requeue()
	c.checkStorm(ctx) // before the first decision
	c.metrics.Leading.Set(1)
	defer c.metrics.Leading.Set(0)
	var workers sync.WaitGroup
	for range c.slots.Workers() {
		workers.Go(func() { c.worker(ctx) })
	}
	workers.Go(func() { c.enqueueLateLeases(ctx) })
	workers.Go(func() { c.survey.Run(ctx) })
	workers.Go(func() { c.watchStorms(ctx) })
	workers.Go(func() { c.enforceRetention(ctx) })
	workers.Go(func() { c.workloads.Follow(ctx) })
	workers.Go(func() { c.drainer.Run(ctx) })
	if c.extraTask != nil {
		workers.Go(func() { c.extraTask(ctx) })
	}
	workers.Go(func() { c.owners.Run(ctx) })
	<-ctx.Done()
	c.queue.ShutDown()
	workers.Wait()
	c.running.Wait()
}

// loadCases reads all cases from the API server itself.
func (c *Controller) loadCases(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all, err := c.caseClient.List(ctx)
	unreadable, err := kube.Tolerate(err)
	if err != nil {
		return err
	}
	open := map[string]*memory.OpenCase{}
	known := map[string]bool{}
	for _, u := range unreadable {
		known[u.GetName()] = true
		if state, _ := u.Text("status", "state"); state != fencing.Closed.String() { // nothing is left of a closed one
			c.blockUnreadable(u)
		}
	}
	for _, fc := range all {
		known[fc.Name] = true
		kase, err := readCase(fc)
		if err != nil && fc.Status.State == fencing.Closed.String() {
			continue // nothing is left of it, whatever a later version has written there
		}
		if err != nil {
			// One that cannot be read blocks its node, not the others.
			c.block(fc, err)
			continue
		}
		c.reporter.Resumed(kase)
		if !kase.Open() {
			c.workloads.Reopen(fc)
		}
		if !kase.Open() || c.memory.Cases.IsBlocked(kase.Node) {
			continue
		}
		// One without a status has only been created, and perhaps late.
		if other := open[kase.Node]; other != nil && (fc.Status.State == "" || other.Stored.Status.State != "" && other.Case.OpenedAt.After(kase.OpenedAt)) {
			continue
		}
		open[kase.Node] = memory.NewOpenCase(kase.TakenOver(), fc)
		if kase.State == fencing.Tainting || !kase.Taint.WithdrawnAt.IsZero() {
			c.pendingTaints.Store(kase.Node, true)
		}
		c.queue.Add(kase.Node)
	}
	c.reporter.Settle(func(kase string) bool { return known[kase] }, c.kube.Exists)
	c.memory.Cases.Reset(open)
	for _, kase := range c.memory.Cases.Open() {
		c.log.Info("case resumed", zap.String("node", kase.Node), zap.String("case", kase.Name), zap.Stringer("state", kase.State))
		c.repeatAlert(kase)
	}
	return nil
}

// readCase reads a case. One without any status was created by a controller that
// ended before it could say more: it has just begun, and goes on, so that it is
// also closed.
func readCase(fc *v1alpha1.FencingCase) (fencing.Case, error) {
	kase, err := fc.ToCase()
	if err != nil || kase.State != fencing.NoCase {
		return kase, err
	}
	if !reflect.DeepEqual(fc.Status, v1alpha1.FencingCaseStatus{}) {
		return fencing.Case{}, fmt.Errorf("fencing case %s: status.state is empty, but other status fields are set", fc.Name)
	}
	kase.State, kase.OpenedAt = fencing.Suspected, fc.CreationTimestamp.UTC()
	return kase, nil
}

// block leaves a node alone whose case cannot be read: what was begun is not
// known, so that nothing may be begun.
func (c *Controller) block(fc *v1alpha1.FencingCase, err error) {
	c.memory.Cases.Block(fc.Spec.NodeName, string(fc.UID))
	c.log.Error("case is unusable; its node will not be fenced until the case is deleted",
		zap.String("node", fc.Spec.NodeName), zap.String("case", fc.Name), zap.Error(err))
	ref := &corev1.ObjectReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingCase", Name: fc.Name, UID: fc.UID}
	c.reporter.Event(ref, corev1.EventTypeWarning, "CaseUnusable", "nodefence will not act on node "+fc.Spec.NodeName+" until you delete this unusable case: "+err.Error())
}

// blockUnreadable does so for one that is not even a FencingCase as this version knows them.
func (c *Controller) blockUnreadable(u kube.Unreadable) {
	fc := &v1alpha1.FencingCase{ObjectMeta: metav1.ObjectMeta{Name: u.GetName(), UID: u.GetUID()}}
	fc.Spec.NodeName, _ = u.Text("spec", "nodeName")
	c.block(fc, u.Err)
}

// watchCases learns of cases that a person deletes.
func (c *Controller) watchCases(ctx context.Context) (stop func(), err error) {
	c.caseWatch = dynamicinformer.NewFilteredDynamicInformer(c.kube.Dynamic, v1alpha1.FencingCases, metav1.NamespaceAll, 0, cache.Indexers{kube.NodeIndex: statuslessByNode}, nil).Informer()
	if err := c.caseWatch.SetTransform(trimCase); err != nil {
		return nil, fmt.Errorf("watch cases: %w", err)
	}
	if err := kube.Handle(c.caseWatch, c.caseSeen, c.caseDeleted); err != nil {
		return nil, fmt.Errorf("watch cases: %w", err)
	}
	var done sync.WaitGroup
	done.Go(func() { c.caseWatch.RunWithContext(ctx) })
	return done.Wait, nil
}

// background runs what asks a machine beside the loop, until the term ends; lead
// waits for all of it. The turn's own deadline is not the question's.
func (c *Controller) background(task func(context.Context)) {
	c.running.Go(func() { task(c.term) })
}

// wake decides anew about a node; about every one where the name is empty.
func (c *Controller) enqueue(node string) {
	if node == "" {
		c.Requeue()
		return
	}
	c.queue.Add(node)
}

// Requeue decides anew about every node, after a change of the configuration, which
// may have put it into another failure domain.
func (c *Controller) Requeue() {
	names := c.kube.Nodes.GetStore().ListKeys()
	slices.Sort(names)
	for _, name := range names {
		if n, ok := c.kube.Node(name); ok {
			c.nodeChanged(n)
		}
	}
}

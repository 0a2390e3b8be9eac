package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/go-logr/zapr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/record"
	"k8s.io/klog/v2"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller"
	"github.com/nodefence/nodefence/controller/election"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/controller/page"
	"github.com/nodefence/nodefence/controller/web"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/all"
)

type controllerFlags struct {
	config, kdump, logFormat, namespace, identity, node string
	logLevel, traces                                    string
	workers, maxReadings, maxPerNetwork, burst          int
	qps                                                 float32
	cluster                                             access
	election                                            election.Settings
	serve                                               serveFlags
	clusterAPI                                          clusterAPIFlags
}

func newControllerCommand() *cobra.Command {
	f := controllerFlags{election: election.DefaultSettings()}
	cmd := &cobra.Command{
		Use:   "controller",
		Short: "Run the fencing controller",
		Long: `Run the fencing controller until it is stopped. You can run several replicas: one is the leader,
and the others stand by. The controller reloads the configuration file when it changes. If the
new configuration is not valid, the previous configuration stays in effect.

Exit status: 0 if it was stopped by a signal; 1 if it could not start or lost leadership.`,
		Example: `  # Run outside the cluster, with readable logs
  nodefence controller --config nodefence.yaml --context staging --log-format console`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return runController(cmd.Context(), f) },
	}
	fl := cmd.Flags()
	fl.StringVar(&f.config, "config", "/etc/nodefence/config.yaml", "configuration file")
	f.cluster.addCluster(fl)
	f.serve.add(cmd)
	f.clusterAPI.add(fl)
	fl.StringVar(&f.kdump, "kdump-listen", "", "UDP address on which to receive fence_kdump messages from machines that are writing a crash dump, such as :7410 (default: disabled)")
	fl.StringVar(&f.traces, "traces", "", "OTLP/HTTP endpoint that receives a trace of each case, such as http://collector:4318/v1/traces (default: disabled)")
	fl.StringVar(&f.logFormat, "log-format", "json", "log format: json or console")
	fl.StringVar(&f.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	fl.StringVar(&f.namespace, "namespace", defaultNamespace(), "namespace of the leader Lease; in a pod, the default is the pod's namespace")
	fl.StringVar(&f.identity, "identity", "", "name of this replica in leader election (default: host name and process ID)")
	fl.StringVar(&f.node, "node", os.Getenv("NODE_NAME"), "Node on which this replica runs; if that node becomes unresponsive, another replica becomes the leader (default: $NODE_NAME)")
	fl.IntVar(&f.workers, "workers", 32, "number of nodes to reconcile concurrently, not counting those whose failover waits only for this; higher values add load to a slow API server")
	fl.IntVar(&f.maxReadings, "max-readings", 256, "maximum number of concurrent machine queries; a query that is slow to respond stops counting")
	fl.IntVar(&f.maxPerNetwork, "max-readings-per-network", 64, "like --max-readings, but for each IPv4 /24 or IPv6 /64 network")
	fl.Float32Var(&f.qps, "kube-api-qps", 200, "maximum API server requests per second; requests that are part of an action are not limited")
	fl.IntVar(&f.burst, "kube-api-burst", 400, "maximum burst of API server requests")
	fl.DurationVar(&f.election.LeaseDuration, "leader-lease", f.election.LeaseDuration, "how long other replicas wait before they take over from an unresponsive leader")
	fl.DurationVar(&f.election.RenewDeadline, "leader-renew-deadline", f.election.RenewDeadline, "how long the leader tries to renew its Lease before it gives up; must be less than --leader-lease")
	fl.DurationVar(&f.election.RetryPeriod, "leader-retry", f.election.RetryPeriod, "interval between attempts to acquire or renew the Lease; must be less than --leader-renew-deadline")
	return cmd
}

// accessAt returns the controller's access to its cluster, with the given rate limit.
func (f controllerFlags) accessAt(qps float32, burst int) *access {
	a := f.cluster
	a.qps, a.burst, a.uncompressed = qps, burst, true
	return &a
}

func defaultNamespace() string {
	b, err := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	if err == nil && len(b) > 0 {
		return string(b)
	}
	return "nodefence"
}

func newLogger(format, level string) (*zap.Logger, error) {
	lvl, err := zap.ParseAtomicLevel(level)
	if err != nil {
		return nil, fmt.Errorf("--log-level: %w", err)
	}
	var cfg zap.Config
	var keepLines []zap.Option
	switch format {
	case "json":
		cfg = zap.NewProductionConfig()
		cfg.EncoderConfig.EncodeTime = zapRFC3339
		cfg.EncoderConfig.TimeKey = "time"
	case "console":
		cfg = zap.NewDevelopmentConfig()
		cfg.DisableStacktrace = true
		keepLines = append(keepLines, zap.WrapCore(func(c zapcore.Core) zapcore.Core { return consoleCore{c} }))
	default:
		return nil, fmt.Errorf("--log-format: unknown format %q; use json or console", format)
	}
	cfg.Level = lvl
	cfg.DisableCaller = true
	cfg.Sampling = nil
	return cfg.Build(keepLines...)
}

// runController loads everything, and starts nothing before all of it is valid.
func runController(ctx context.Context, f controllerFlags) error {
	log, err := newLogger(f.logFormat, f.logLevel)
	if err := errors.Join(err, validNamespace(f.namespace), validNode(f.node)); err != nil {
		return err
	}
	defer func() { _ = log.Sync() }() // stderr cannot be synced everywhere
	klog.SetLogger(zapr.NewLogger(controller.Repeated(log.Named("client-go")).WithOptions(zap.IncreaseLevel(zap.WarnLevel))))
	if f.identity == "" {
		host, err := os.Hostname()
		if err != nil {
			return fmt.Errorf("cannot read the host name, so --identity is required: %w", err)
		}
		f.identity = fmt.Sprintf("%s-%d", host, os.Getpid())
	}
	f.election.Namespace = f.namespace
	f.election.Identity = f.identity

	registry := all.Registry()
	cfg, err := config.Load(f.config, registry)
	if err != nil {
		return fmt.Errorf("configuration %s: %w", f.config, err)
	}
	cl, err := connectAs(ctx, f.accessAt(f.qps, f.burst))
	if err != nil {
		return err
	}
	accept := func(c *config.Configuration) error {
		return errors.Join(fitsElection(c, f.election), kube.ServerSuffices(cl.server, mostMode(c), c.Kubernetes.OutOfServiceTaint))
	}
	if err := accept(cfg); err != nil {
		return fmt.Errorf("configuration %s: %w", f.config, err)
	}
	reg, m, err := newRegistry()
	if err != nil {
		return fmt.Errorf("metrics: %w", err)
	}
	sink, err := cl.events()
	if err != nil {
		return err
	}
	renewals, err := cl.renewals()
	if err != nil {
		return err
	}
	learned, err := cl.machines()
	if err != nil {
		return err
	}
	management, err := f.clusterAPI.management(cl.config)
	if err != nil {
		return err
	}
	recording, enough := context.WithCancel(ctx)
	defer enough()
	events := newRecorders(recording, sink)

	store := config.NewStore(cfg)
	dumps := machines.NewDumps(m, nil)
	notifier, err := newNotifier(store, cl, reg, log, events, f.namespace)
	if err != nil {
		return err
	}
	defer func() { store.Load().Close() }()
	doubtTemplates(cfg, func(text string) { log.Warn(text) })
	tracer, closeTraces, err := openTraces(ctx, f.traces, log)
	if err != nil {
		return err
	}
	defer closeTraces()
	c, err := controller.NewRunner(controller.Settings{
		Tracer: tracer, Management: management,
		Client: cl.api, Renewals: renewals, Machines: learned, Dynamic: cl.dynamic, Events: events, OwnerEvents: sink, Metrics: m, Log: log, Workers: f.workers, MaxReadings: f.maxReadings, MaxPerNetwork: f.maxPerNetwork, Election: f.election, Dumps: dumps, Node: f.node, Notifier: notifier,
		TaintGateMayBeOff: kube.GateMayBeOff(cl.server),
		Illness:           fleet.Configured{Store: store}.Illness,
		Beside:            lookAhead(f, store, cl, m, log),
		Fleet:             fleet.Configured{Store: store, Secrets: kube.NewSharedSecrets(kube.SecretReader{Client: cl.api})},
	})
	if err != nil {
		return err
	}
	pages, err := f.serve.withFleet(c.Handler(reg), seenBy(c), cl.config, f.namespace, store, log)
	if err != nil {
		return err
	}
	sites, err := f.serve.open(ctx, pages, cl.config, log)
	if err != nil {
		return err
	}
	return serveAndRun(ctx, f, log, c, dumps, sites, reloader{path: f.config, store: store, notifier: notifier, m: m, log: log, events: events, namespace: f.namespace, watcher: config.Watcher{Path: f.config, Registry: registry, Current: cfg, Accept: accept}})
}

// seenBy gives the Nodes as the pages show them.
func seenBy(c *controller.Runner) func() []page.Node {
	return func() []page.Node {
		var nodes []page.Node
		for _, n := range c.Nodes() {
			nodes = append(nodes, page.Node(n))
		}
		return nodes
	}
}

func newRegistry() (*prometheus.Registry, *metrics.Metrics, error) {
	reg := prometheus.NewRegistry()
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if err := errors.Join(metrics.RegisterClientMetrics(reg), metrics.RegisterBuild(reg, thisBuild())); err != nil {
		return nil, nil, err
	}
	m, err := metrics.NewMetrics(reg)
	return reg, m, err
}

// fitsElection refuses a configuration with actions that would never begin, because
// no leader's lease lasts as long as they may take (S8).
func fitsElection(c *config.Configuration, e election.Settings) error {
	for i := range c.Groups {
		if longest, asked := e.LongestAction(), c.Groups[i].Policy().PowerOffTimeout; asked > longest {
			return fmt.Errorf("groups[%d].powerOff.timeout: is %s, but --leader-lease %s and --leader-retry %s limit an action to %s; shorten the timeout or increase --leader-lease",
				i, asked, e.LeaseDuration, e.RetryPeriod, longest)
		}
	}
	return nil
}

// mostMode is the mode of the group that may do most.
func mostMode(c *config.Configuration) fencing.Mode {
	most := fencing.Observe
	for i := range c.Groups {
		most = max(most, c.Groups[i].Policy().Mode)
	}
	return most
}

// serveAndRun runs the parts until one of them ends.
func serveAndRun(ctx context.Context, f controllerFlags, log *zap.Logger, c *controller.Runner, dumps *machines.Dumps, sites []*web.Site, r reloader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { beThrifty(ctx, log); return nil })
	for _, site := range sites {
		g.Go(func() error { return site.Serve(ctx) })
	}
	if f.kdump != "" {
		conn, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp", f.kdump)
		if err != nil {
			return fmt.Errorf("--kdump-listen: %w", err)
		}
		log.Info("listening for crash dumps", zap.Stringer("address", conn.LocalAddr()))
		g.Go(func() error { return dumps.Listen(ctx, conn) })
	}
	g.Go(func() error {
		r.run(ctx, func() {
			r.notifier.Reload()
			c.Requeue()
		})
		return nil
	})
	g.Go(func() error {
		defer cancel() // without the controller nothing else is of use
		return c.Run(ctx)
	})
	if err := g.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// reloader puts changes of the configuration file into force.
type reloader struct {
	path      string
	store     *config.Store
	notifier  *notify.Notifier
	watcher   config.Watcher
	m         *metrics.Metrics
	log       *zap.Logger
	events    record.EventRecorder
	namespace string
}

func (r *reloader) run(ctx context.Context, changed func()) {
	ref := &corev1.ObjectReference{APIVersion: "v1", Kind: "Namespace", Name: r.namespace, Namespace: metav1.NamespaceDefault}
	r.watcher.Run(ctx, func(c *config.Configuration) {
		r.store.Set(c)
		r.m.Reloaded(nil)
		doubtTemplates(c, func(text string) { r.log.Warn(text) })
		r.log.Info("configuration changed", zap.String("file", r.path), zap.String("digest", c.Digest()))
		r.events.Event(ref, corev1.EventTypeNormal, "ConfigurationChanged", "the configuration "+r.path+" was reloaded")
		changed()
	}, func(err error) {
		r.m.Reloaded(err)
		r.log.Error("configuration rejected; the previous one stays in effect", zap.String("file", r.path), zap.Error(err))
		message := "the configuration " + r.path + " was rejected; the previous one stays in effect until you fix the file: " + err.Error()
		r.events.Event(ref, corev1.EventTypeWarning, "ConfigurationRefused", eventText(message))
	})
}

// eventText keeps a message within what an Event may have (1024 bytes).
func eventText(s string) string {
	const most = 1000
	return strings.ToValidUTF8(s[:min(len(s), most)], "")
}

func zapRFC3339(t time.Time, enc zapcore.PrimitiveArrayEncoder) {
	enc.AppendString(t.UTC().Format("2006-01-02T15:04:05.000Z"))
}

// Command bench implements `make bench`. It measures nodefence's speed and resource use, prints a
// table, and updates docs/performance.md and docs/development/measurements.md. To run only some parts:
//
//	go run ./test/bench -run reading,decide
//
// A missed target is not an error, because a busy host must not break a build.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/stacked"
)

// part is one benchmark.
type part struct {
	name, title string
	measure     func(context.Context, options) (result, error)
}

func parts() []part {
	return []part{
		{"reading", "Time to query one machine", measureReading},
		{"decide", "Cost of one decision", measureDecide},
		{"full", "Failover time of a full node", fullNodes.measure},
		{"races", "Deleted replacements after other failures of a full node", evictionRaces.measure},
		{"recovery", "Failover time after a power loss", measureRecovery},
		{"hang", "Failover time after a hang", measureHangs},
		{"stacked", "Failover time with a stacked control plane", measureStacked},
		{"scale", "Large cluster under load", measureScale},
		{"outage", "A large outage", measureOutage},
		{"viewers", "Failovers while the web pages show a large incident", measureViewers},
		{"growth", "Idle CPU and memory by cluster size", measureGrowth},
		{"lists", "Commands and web pages with many cases", measureLists},
	}
}

// options holds the flags.
type options struct {
	// Times is the number of repetitions of each reading. Losses is the number of failures per
	// setting.
	Times, Losses int
	Settings      string
	// Clusters is the number of clusters that run concurrently.
	Clusters int
	// Nodes, Pods, Domains and Failures size the large cluster. Smaller is the node count of a
	// second cluster, or 0.
	Nodes, Pods, Domains, Failures, Smaller int
	// Stopped is the number of kubelets that stop in the outage, and Viewers the number of open pages.
	Stopped, Viewers        int
	Watched, Aged, Patience time.Duration
	Profile, Flags          string
	// Sizes lists the node counts of the simulated clusters. Program is the binary to measure.
	Sizes, Program string
}

func main() { os.Exit(run()) }

func run() int {
	stacked.Serve()
	if len(os.Args) == 2 && os.Args[1] == serveArgument {
		return serveSimulators()
	}
	if len(os.Args) == 3 && os.Args[1] == silentArgument {
		return printSilentHang(os.Args[2])
	}
	var o options
	only := flag.String("run", "", "the parts to run: reading, decide, full, races, recovery, hang, stacked, scale, outage, viewers, growth, lists (default: all)")
	page := flag.String("write", "docs/performance.md", "the performance page to update; empty for none")
	flag.IntVar(&o.Times, "times", 15, "how many times to repeat each reading")
	flag.IntVar(&o.Losses, "losses", 3, "full, races, recovery, hang, stacked: failures to measure for each setting")
	flag.StringVar(&o.Settings, "settings", "", "full, races, recovery, hang, stacked: run only the settings whose name contains this text, and leave the page unchanged")
	flag.IntVar(&o.Clusters, "clusters", 1, "full, races, recovery, hang, stacked: number of clusters to run concurrently")
	flag.IntVar(&o.Nodes, "nodes", 5000, "number of nodes in the large cluster")
	flag.IntVar(&o.Smaller, "smaller", 2000, "number of nodes in a second cluster, measured after the large one; 0 for none")
	flag.IntVar(&o.Pods, "pods", 2, "pods per node in the large cluster")
	flag.IntVar(&o.Domains, "domains", 20, "number of failure domains in the large cluster")
	flag.IntVar(&o.Failures, "failures", 500, "outage: number of machines in the large cluster that lose power within 1 minute")
	flag.IntVar(&o.Stopped, "stopped", 100, "outage: number of further machines whose kubelets stop in that minute, so that their ports refuse connections")
	flag.IntVar(&o.Viewers, "viewers", 20, "viewers: number of open web pages")
	flag.DurationVar(&o.Watched, "watched", time.Minute, "how long to measure the idle controller")
	flag.DurationVar(&o.Aged, "aged", 18*time.Minute, "when to measure the idle controller again in the large cluster (the periodic check reaches its steady rate after 18m); 0 for never")
	flag.DurationVar(&o.Patience, "patience", 4*time.Minute, "outage, viewers: how long to wait for the taints, from the first power loss")
	flag.StringVar(&o.Profile, "profile", "", "directory for CPU profiles of the controller in the large cluster, or in the last simulated cluster with a power watch, and of the API server in the outage")
	flag.StringVar(&o.Flags, "flags", "", "extra flags for the controller in the large cluster, such as \"--workers 8\"")
	flag.StringVar(&o.Sizes, "sizes", "100,1000", "growth: comma-separated node counts of the simulated clusters")
	flag.StringVar(&o.Program, "program", "", "stacked, scale, outage, viewers, growth: path of the nodefence binary to measure (default: built from this tree)")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var done []result
	for _, p := range parts() {
		if *only != "" && !slices.Contains(strings.Split(*only, ","), p.name) {
			continue
		}
		fmt.Fprintf(os.Stderr, "Measuring: %s ...\n", p.title)
		r, err := p.measure(ctx, o)
		if err != nil {
			fmt.Fprintf(os.Stderr, "bench: %s: %v\n", p.name, err)
			return 1
		}
		r.part = p
		done = append(done, r)
	}
	if len(done) == 0 {
		fmt.Fprintf(os.Stderr, "bench: no part is named %q\n", *only)
		return 2
	}
	printTable(os.Stdout, done)
	if *page != "" && o.Settings == "" {
		if err := writePages(*page, done, machine()); err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
			return 1
		}
	}
	return 0
}

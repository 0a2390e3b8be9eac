// Command mutations implements `make mutations`. It disables one safety check at a time in a copy of
// the source tree, and exits with an error if no test fails. Decide and Check implement the rules
// independently, so most mutations of a check that both contain edit both. Each of those is then
// applied to Decide alone, and Check must refuse the action.
//
// It prints its results as Markdown tables. It reads results.md but never writes it: to update that
// file, copy the printed rows into it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/nodefence/nodefence/test/internal/programs"
)

// options holds the flags.
type options struct {
	only               string
	all, search, alone bool
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "run only the mutations whose rule and name match this regular expression")
	flag.BoolVar(&o.all, "all", false, "run every test suite on each mutation, instead of stopping at the first that fails")
	flag.BoolVar(&o.search, "search", false, "show which mutations the state search detects by itself")
	flag.BoolVar(&o.alone, "alone", false, "only disable rules in Decide alone, and require Check to refuse the action")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "mutations:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pattern, err := regexp.Compile(o.only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	chosen := slices.DeleteFunc(slices.Clone(mutations), func(m mutation) bool { return !pattern.MatchString(m.name()) })
	if len(chosen) == 0 {
		return fmt.Errorf("-only: no mutation matches %q", o.only)
	}
	root, err := programs.Root()
	if err != nil {
		return err
	}
	tree, err := os.MkdirTemp("", "nodefence-mutations-") // Tests that fail may write files.
	if err != nil {
		return err
	}
	defer os.RemoveAll(tree)
	if err := copyTree(tree, root); err != nil {
		return err
	}
	unmutated, mutants, err := prepare(tree, append(chosen, decideHalves(chosen)...))
	if err != nil {
		return err
	}
	whole, halves := mutants[:len(chosen)], mutants[len(chosen):]
	switch {
	case o.search:
		return searched(ctx, whole)
	case o.alone:
		return inDecideAlone(ctx, unmutated, halves)
	case o.only == "":
		if err := checkBaseline(ctx, unmutated, suites); err != nil {
			return err
		}
	}
	return errors.Join(detect(ctx, tree, whole, o.all), inDecideAlone(ctx, unmutated, halves))
}

// detect prints which test fails for each mutant. It returns an error if there is one for which none does.
func detect(ctx context.Context, tree string, mutants []mutant, all bool) error {
	last, err := recordedTests(tree)
	if err != nil {
		return err
	}
	fmt.Println("| Rule | Disabled check | Detected by |\n|---|---|---|")
	var missed []string
	for _, m := range mutants {
		order := suites
		if first, ok := last[m.name()]; ok && !all {
			order = append([]suite{first}, suites...)
		}
		by, err := m.try(ctx, order, all)
		if err != nil {
			return fmt.Errorf("%s: %w", m.name(), err)
		}
		if len(by) == 0 {
			missed = append(missed, m.name())
			by = []string{"**nothing**"}
		}
		fmt.Printf("| %s | %s | %s |\n", m.rule, m.what, strings.Join(by, "; "))
	}
	if len(missed) > 0 {
		return fmt.Errorf("no test detected these mutations: %s", strings.Join(missed, "; "))
	}
	return nil
}

// suite is a group of tests that may detect a mutation. results.md refers to it by name.
type suite struct {
	name string
	// args are the packages, and the flags for their test binaries.
	args []string
}

// suites run separately, so that the table shows which kind of test detects each mutation.
var suites = []suite{
	{"scenario and table tests", []string{"./fencing", "-test.skip", "TestRandom|TestDrawn"}},
	{"property-based tests", []string{"./fencing", "-test.run", "TestRandom|TestDrawn"}},
	{"watchdog tests", []string{"./providers/watchdog/protocol", "./providers/watchdog/host", "./providers/watchdog/agent"}},
	{"driver tests", []string{"./providers/hosts", "./providers/internal/crosscheck", "./providers/internal/redfishdoc", "./providers/internal/throttle", "./providers/nutanix", "-test.short"}},
	{"lost host tests", []string{"./providers/proxmox", "./providers/libvirt", "./providers/kubevirt", "./providers/kubeapi", "./providers/openstack", "-test.run", "StatisticsExpire|RunningCopy|DeadHost|Harvester|DownCell|AnEvacuation"}},
	{"safe default tests", []string{
		"./config", "./providers/aws", "./providers/azure", "./providers/fenceagent", "./providers/internal/cloudapi", "./providers/proxmox", "./providers/vsphere",
		"-test.run", "SupplyPath|NeedsAllowedHosts|FixedText|InstanceStore|LookedUp|FailedOperation|Encrypts|StoppedCopy|RanTheNode|StoredStrangers|HadFirst",
	}},
	{"Redfish cross-check tests", []string{"./providers/redfish", "-test.run", "CrossCheck"}},
	{"IPMI session tests", []string{"./providers/ipmi", "-test.run", "KeptSession|LostSession"}},
	{"configuration tests", []string{"./config", "-test.run", "TestRefused$"}},
	{"notification tests", []string{"./fencing/message", "./controller/notify", "-test.short"}},
	{"controller tests", []string{"./controller", "./controller/kube", "./controller/memory", "./controller/failover/statefulpods", "./controller/internal/fresh", "./controller/machines/kubelet", "./controller/failover/storagefence", "./test/simulation", "-test.short", "-test.skip", "TestSeeds"}},
	{"randomized simulation", []string{"./test/simulation", "-test.run", "TestSeeds", "-seeds", "40"}},
}

// checkBaseline returns an error unless every suite passes without a mutation. A suite that already
// fails would appear to detect every mutation.
func checkBaseline(ctx context.Context, unmutated build, list []suite) error {
	failed, err := unmutated.try(ctx, list, false)
	if len(failed) > 0 {
		return fmt.Errorf("a test fails without any mutation: %s", failed[0])
	}
	return err
}

// try returns the suites that fail, each with one of its tests. Unless all is set, it stops at the first.
func (b build) try(ctx context.Context, list []suite, all bool) (by []string, _ error) {
	for _, s := range list {
		if len(by) > 0 && !all {
			break
		}
		failed, _, err := b.test(ctx, s)
		if err != nil {
			return nil, err
		}
		if failed != "" {
			by = append(by, s.name+" ("+failed+")")
		}
	}
	return by, nil
}

// copyTree copies the files that the suites need.
func copyTree(to, from string) error {
	for _, part := range []string{"go.mod", "go.sum", "README.md", "fencing", "providers", "config", "controller", "docs", "test/crdtable", "test/golden", "test/internal", "test/lab", "test/mutations", "test/peers", "test/promises", "test/search", "test/simulation"} {
		err := filepath.WalkDir(filepath.Join(from, part), func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			rel, err := filepath.Rel(from, path)
			if err != nil {
				return err
			}
			if d.IsDir() {
				return os.MkdirAll(filepath.Join(to, rel), 0o755)
			}
			if !d.Type().IsRegular() {
				return nil // a symbolic link, whose target is copied separately
			}
			body, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(to, rel), body, 0o644)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

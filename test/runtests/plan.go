package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// step is one run of go test.
type step struct {
	// module is the directory of the module, or empty for the main one.
	module   string
	packages []string
	// run and skip are the patterns of the flags -run and -skip.
	run, skip string
	// flags are the other arguments.
	flags string
}

func (s step) arguments() []string {
	args := []string{"-C", s.dir(), "test", "-json", "-vet=off", "-timeout", "60m", "-run=" + s.run, "-skip=" + s.skip}
	return slices.Concat(args, s.packages, strings.Fields(s.flags))
}

func (s step) dir() string { return "./" + s.module }

// environment trades memory for CPU time, unless GOGC is set. The scenarios on a real control plane
// are exempt, because their nodefence must collect garbage as it does for users.
func (s step) environment(notRun string) []string {
	env := os.Environ()
	if !slices.Contains(s.packages, "./test/e2e") {
		env = append([]string{"GOGC=400"}, env...)
	}
	return append(env, "NODEFENCE_NOT_RUN="+notRun)
}

// plan is a list of lanes, which run concurrently because most tests wait. The steps of a lane run in order.
type plan [][]step

const (
	// dailyScenarios are the tests in test/e2e that `make test` runs: failover, crashes, permissions and
	// the installation. A test that none of these lists names runs in the nightly part "scenarios".
	dailyScenarios = "TestStories|TestCrashes|TestStolenTokens|TestInstall|TestSplitBrain"
	// guides follow the documentation and the advice that commands print.
	guides = "TestManual|TestReadme|TestFirstHourInTheCloud|TestTenNodes|TestRemedies|TestColumns"
	// installations install, upgrade or remove nodefence or the demo, or check what is installed.
	installations = "TestVersions|TestUpgrade|TestInstallFiveThousandNodes|TestCascadingDeletion|TestHelmTakeover|TestHelmUpgrade|TestRights|TestLongRecord|TestInterrupted"
	// integrations involve detectors, hypervisors, fence agents, emulators or Ceph.
	integrations = "TestDetectors|TestClusterAPI|TestVirtualMachines|TestFailedHost|TestHypervisor|TestFenceAgent|TestVirtualBMC|TestMoto|TestStorageFence"
	// longSimulations simulate a whole day, or hundreds of cases.
	longSimulations = "TestOwnersOfAHeldWorkload|TestOwnersOfAWorkloadWithoutAPlace|TestOwnersInAStorm|TestNotFenceable|TestManyFailovers|TestFailoversInWaves"
	// expensive are the measurements of the largest inputs, and the test that builds controller-gen,
	// which `make lint` also runs.
	expensive = "TestScale|TestSpeed|TestLargeFiles|TestGeneratedFilesAreCurrent"
)

// exactly returns a pattern that matches only the tests in the lists.
func exactly(lists ...string) string { return "^(" + strings.Join(lists, "|") + ")$" }

func only(packages ...string) []string { return packages }

// separate are the packages that have their own steps.
var separate = only("./test/e2e", "./test/controlplane", "./test/impact", "./test/search", "./test/simulation", "./test/stacked", "./test/watchdog", "./test/lab/ceph")

// slowest lists the packages that take longest, mostly by waiting. They start first, because they
// would leave the CPUs idle at the end. An entry includes its subpackages.
var slowest = only("./controller/notify", "./providers/fenceagent", "./providers/ipmi", "./test/demo", "./test/operators",
	"./providers/libvirt", "./test/promises", "./test/story", "./providers", "./test/lab", "./fencing", "./cmd")

// dailyTools are the third-party programs that take long to install, in the order in which the
// daily tests need them. Tests install any others themselves.
var dailyTools = []string{"ipmi_sim", "ipmitool", "fence_ipmilan", "prometheus-alertmanager", "libvirtd", "qemu-system-x86_64", "promtool"}

// daily returns the plan of `make test` for the packages of the main module. It includes every test
// that detects a mutation.
func daily(packages []string) plan {
	others := slices.DeleteFunc(slices.Clone(packages), func(p string) bool { return slices.Contains(separate, p) })
	rank := func(p string) int {
		i := slices.IndexFunc(slowest, func(s string) bool { return strings.HasPrefix(p+"/", s+"/") })
		if i < 0 {
			return len(slowest)
		}
		return i
	}
	slices.SortStableFunc(others, func(a, b string) int { return rank(a) - rank(b) })
	return plan{
		// All start immediately, because the longest one takes as long as any lane.
		{{packages: only("./test/e2e"), run: exactly(dailyScenarios), flags: "-parallel 5"}},
		{{packages: others, skip: exactly(expensive), flags: "-p 7"}},
		// With -short, a controller crashes at every seventh call instead of at each one.
		{{packages: only("./test/simulation"), skip: exactly("TestSeeds", longSimulations), flags: "-short"}},
		{
			{packages: only("./test/simulation"), run: exactly("TestSeeds"), flags: "-seeds 40 -parallel 1"},
			{packages: only("./test/search"), flags: "-states 300"},
			{module: "test/deploy", packages: only("./...")},
		},
	}
}

// part is a subset of `make nightly` that should take under 30 minutes on two cores, without compilation.
type part struct {
	name  string
	steps []step
}

// parts contain the tests that `make test` omits or shortens.
var parts = []part{
	{"scenarios", []step{
		{packages: only("./test/e2e"), skip: exactly(dailyScenarios, guides, installations, integrations), flags: "-parallel 4"},
		{packages: only("./test/controlplane", "./test/impact"), flags: "-p 1"},
	}},
	{"guides", []step{{packages: only("./test/e2e"), run: exactly(guides), flags: "-parallel 4"}}},
	{"installations", []step{{packages: only("./test/e2e"), run: exactly(installations), flags: "-parallel 4"}}},
	{"integrations", []step{
		{packages: only("./test/e2e"), run: exactly(integrations), flags: "-parallel 4"},
		{packages: only("./test/lab/ceph")},
	}},
	{"stacked", []step{{packages: only("./test/stacked"), flags: "-parallel 2"}}},
	{"pages", []step{{module: "test/page", packages: only("./...")}}},
	{"image", []step{{module: "test/image", packages: only("./...")}}},
	{"simulations", []step{
		{packages: only("./test/simulation"), skip: exactly("TestSeeds")},
		{packages: only("./config/...", "./controller/..."), run: exactly(expensive), flags: "-p 1"},
	}},
	{"seeds", []step{{packages: only("./test/simulation"), run: exactly("TestSeeds")}}},
	{"searches", []step{
		{packages: only("./test/search")},
		{packages: only("./fencing"), run: "^TestRandom", flags: "-rapid.seed=0 -rapid.checks=3000"},
		{packages: only("./providers/watchdog/protocol"), flags: "-deep"},
	}},
	{"agent", []step{{packages: only("./providers/watchdog/agent"), run: exactly("TestSeeds|TestFaults"), flags: "-seeds 200 -all-faults"}}},
	{"watchdog", []step{{packages: only("./test/watchdog")}}},
}

// nightly returns the plan of the named part, or of all parts if name is empty. The plan has one lane,
// because some of the tests measure time.
func nightly(name string) (plan, error) {
	var lane []step
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
		if name == "" || name == p.name {
			lane = append(lane, p.steps...)
		}
	}
	if len(lane) == 0 {
		return nil, fmt.Errorf("unknown part %q; the parts are: %s", name, strings.Join(names, ", "))
	}
	return plan{lane}, nil
}

// listPackages returns the packages of the module in dir, as relative paths. It downloads no module.
func listPackages(ctx context.Context, dir string) ([]string, error) {
	cmd := command(ctx, "-C", dir, "list", "-find", "-f", ".{{slice .ImportPath (len .Module.Path)}}", "./...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return strings.Fields(string(out)), nil
}

// modules returns the directories of the plan's modules.
func (p plan) modules() (dirs []string) {
	for _, s := range slices.Concat(p...) {
		if !slices.Contains(dirs, s.dir()) {
			dirs = append(dirs, s.dir())
		}
	}
	return dirs
}

// run counts failed tests in r. It returns an error only if tests could not run.
func (p plan) run(ctx context.Context, r *report, notRun string) error {
	var lanes errgroup.Group
	for _, lane := range p {
		lanes.Go(func() error {
			for _, s := range lane {
				if err := goTest(ctx, r, s.environment(notRun), s.arguments()...); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return lanes.Wait()
}

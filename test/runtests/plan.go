package main

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// tests are one run of go test in the module that lies in dir.
type tests struct{ dir, args string }

// roomy is an environment with room for garbage, which saves processor time. A GOGC that is given counts.
func roomy() []string { return append([]string{"GOGC=400"}, os.Environ()...) }

// environment is roomy, but for the stories on a real control plane: their nodefence is to collect as it does for users.
func (t tests) environment(notRun string) []string {
	env := roomy()
	if strings.Contains(t.args, "./test/e2e") {
		env = os.Environ()
	}
	return append(env, "NODEFENCE_NOT_RUN="+notRun)
}

// plan is lanes that run side by side: most tests wait, and a few need the processors. In a lane one run follows the other.
type plan [][]tests

// daily are the tests on a real control plane that `make test` runs: the main job, crashes, upgrades, rights and the installation. A
// new one is nightly.
const daily = "^(TestStories|TestVersions|TestCrashes|TestStolenTokens|TestInstall|TestSplitBrain)$"

// Nightly, too, are the simulations of a day or of hundreds of cases, and the measurements of the largest clusters.
const (
	longSimulations = "TestOwnersOfAHeldWorkload|TestOwnersOfAWorkloadWithoutAPlace|TestOwnersInAStorm|TestNotFenceable|TestManyReleases|TestReleasesInWaves"
	measurements    = "^(TestScale|TestSpeed)$"
)

// apart are the packages that the plans name by themselves.
var apart = []string{"/test/e2e", "/test/controlplane", "/test/impact", "/test/search", "/test/simulation", "/test/watchdog"}

// everyDay has all that `make mutations` counts on.
func everyDay(others []string) plan {
	return plan{
		{
			{".", "./test/e2e -parallel 4 -run " + daily},
			{"test/deploy", "./..."},
			{".", "./test/search -states 1000"},
		},
		{{".", "-p 6 -skip " + measurements + " " + strings.Join(others, " ")}},
		// Short: a controller ends at every seventh of its calls only.
		{{".", "./test/simulation -short -skip ^(TestSeeds|" + longSimulations + ")$"}},
		{{".", "./test/simulation -run ^TestSeeds$ -seeds 40 -parallel 1"}},
	}
}

// everyNight is all the rest, in one lane: some of it measures time.
var everyNight = plan{{
	{".", "./test/e2e -parallel 4 -skip " + daily},
	{"test/page", "./..."},
	{"test/image", "./..."},
	{".", "./test/simulation"},
	{".", "-p 1 ./controller/... -run " + measurements},
	{".", "./providers/watchdog/protocol -deep"},
	{".", "./providers/watchdog/agent -run ^TestSeeds$ -seeds 200"},
	{".", "./providers/watchdog/agent -run ^TestFaults$ -all-faults"},
	{".", "-p 1 ./test/search ./test/controlplane ./test/impact ./test/watchdog"},
}}

func choose(ctx context.Context, args []string) (plan, error) {
	switch {
	case slices.Equal(args, []string{"-nightly"}):
		return everyNight, nil
	case len(args) > 0:
		return plan{{{".", "-p 1 " + strings.Join(args, " ")}}}, nil
	}
	out, err := command(ctx, "list", "./...").Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	others := slices.DeleteFunc(strings.Fields(string(out)), func(p string) bool {
		return slices.ContainsFunc(apart, func(end string) bool { return strings.HasSuffix(p, end) })
	})
	slices.Reverse(others) // drivers and labs wait longer than most
	slices.SortStableFunc(others, func(a, b string) int { return turn(a) - turn(b) })
	fmt.Println("Run `make nightly` for the slow tests: longer scenarios and simulations, measurements, browser tests, the image build, watchdog tests on QEMU, and deeper state searches.")
	return everyDay(others), nil
}

// turn is -1 for the packages that wait for minutes: started last, they would leave the processors idle.
func turn(pkg string) int {
	if slices.Contains([]string{"notify", "fenceagent", "ipmi"}, path.Base(pkg)) {
		return -1
	}
	return 0
}

func (p plan) modules() (dirs []string) {
	for _, t := range slices.Concat(p...) {
		if !slices.Contains(dirs, t.dir) {
			dirs = append(dirs, t.dir)
		}
	}
	return dirs
}

// compile compiles what the lanes share, which each would do for itself, and beside tests that measure time.
func (p plan) compile(ctx context.Context) error {
	for _, dir := range p.modules() {
		fmt.Printf("Compiling the tests in directory %q ...\n", dir)
		// Unlike go build this takes the tests in, and unlike go vet, which `make lint` has, it analyses no dependency.
		compile := command(ctx, "-C", dir, "list", "-export", "-test", "./...")
		compile.Env = roomy()
		compile.Stderr = os.Stdout
		if err := compile.Run(); err != nil {
			return fmt.Errorf("compile the tests in directory %q: %w", dir, err)
		}
	}
	return nil
}

// run counts the tests that fail; an error is what keeps tests from running.
func (p plan) run(ctx context.Context, r *report, notRun string) error {
	var lanes errgroup.Group
	for _, lane := range p {
		lanes.Go(func() error {
			for _, t := range lane {
				args := append([]string{"-C", t.dir, "test", "-json", "-vet=off", "-timeout", "60m"}, strings.Fields(t.args)...)
				if err := goTest(ctx, r, t.environment(notRun), args...); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return lanes.Wait()
}

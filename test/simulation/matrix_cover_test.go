package simulation

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// matrixRun is one cell of the matrix.
type matrixRun struct {
	row faultRow
	site
}

func (r matrixRun) String() string {
	v := r.values()
	for _, i := range r.imperfections {
		v = append(v, string(i))
	}
	return v[0] + "/" + strings.Join(v[1:], ",")
}

// values returns the run's value in each dimension but the imperfections.
func (r matrixRun) values() []string {
	return []string{r.row.name, string(r.mode), string(r.platform), fmt.Sprint("nodes=", r.size), fmt.Sprint("leader=", r.leaderFails)}
}

// cells returns all combinations to which the row applies.
func (r faultRow) cells() (all []matrixRun) {
	for _, mode := range fencingModes {
		for _, on := range allPlatforms {
			for _, size := range []int{3, 6} {
				if (r.platforms == nil || slices.Contains(r.platforms, on)) && (r.size == 0 || r.size == size) {
					all = append(all,
						matrixRun{r, site{followsManual: true, mode: mode, platform: on, size: size}},
						matrixRun{r, site{followsManual: true, mode: mode, platform: on, size: size, leaderFails: true}})
				}
			}
		}
	}
	all = slices.DeleteFunc(all, func(run matrixRun) bool { return run.mode == guideMode && run.platform == onEC2 }) // The guide excludes clouds.
	if r.needs != "" {
		all = slices.DeleteFunc(all, func(run matrixRun) bool { return !run.has(r.needs) && !run.admits(r.needs) })
		for i := range all {
			all[i] = all[i].with(r.needs)
		}
	}
	return all
}

var (
	// costlyImperfections occur once in a row, and never together. hiddenFromHost also occurs once, because it changes only
	// what concerns the leader's node. The others are in about half of the runs that admit them.
	costlyImperfections = []imperfection{lossElsewhere, deadBMC, fallbackWatchdog, storageFencing}
	allImperfections    = append(slices.Clone(costlyImperfections), slowBMCClocks, wrongBMCClocks, skewedReplica, forgottenNode, channelSecret, restartDuringPage, noResetTime, lateResetTime, falseOffAfterRestart, proLiant, hiddenFromHost, dropsReuse, withLeftovers)
)

// admits reports whether the imperfection can be added to the run.
func (r matrixRun) admits(i imperfection) bool {
	if r.has(i) || slices.Contains(costlyImperfections, i) && slices.ContainsFunc(r.imperfections, func(other imperfection) bool { return slices.Contains(costlyImperfections, other) }) {
		return false
	}
	if r.row.takesADay() || slices.Contains(r.row.without, i) {
		return false
	}
	if _, recorded := r.recorded(); recorded { // Its rows get no further runs, because the recordings determine the BMC's behavior.
		return false
	}
	switch i {
	case recordedDell, recordedHPE, recordedLenovo:
		return r.platform == onRedfish
	case slowBMCClocks, wrongBMCClocks: // IPMI reports no times.
		return r.platform.driver() == onRedfish && r.bmcClockOffset() == 0
	case noResetTime, lateResetTime: // The row must not rely on a reported reset.
		return r.platform == onRedfish && r.reportsResets() && (r.row.platforms == nil || slices.Contains(r.row.platforms, onIPMI))
	case dropsReuse, twoPaths:
		return r.platform.driver() == onRedfish
	case proLiant:
		return r.platform == onRedfish && !r.has(lateResetTime) && r.switchesPower()
	case falseOffAfterRestart:
		return r.onBareMetal() && r.row.restartsBMCs
	case fallbackWatchdog: // It is a second path too.
		return r.onBareMetal() && !r.has(twoPaths)
	case deadBMC, fastWatchdog, hiddenFromHost, sharedPort:
		return r.onBareMetal()
	case storageFencing:
		return !r.has(fallbackWatchdog)
	case lossElsewhere: // Three nodes would lose the quorum.
		return r.row.otherLoss != expectation{} && r.size == 6
	case restartDuringPage:
		return r.row.expects(r.site).outcome == alertsYou
	}
	return true
}

// switchesPower reports whether a machine shuts down, or nodefence may power one off. nodefence powers on no other machine.
func (r matrixRun) switchesPower() bool {
	outcome := r.row.expects(r.site).outcome
	return r.row.shutsDown || outcome == powersOff || outcome == mayInterrupt
}

func (r matrixRun) with(i imperfection) matrixRun {
	if !r.has(i) {
		r.imperfections = append(slices.Clone(r.imperfections), i)
	}
	return r
}

// changedBy reports whether the imperfection changes what the run expects.
func (r matrixRun) changedBy(i imperfection) bool {
	return r.row.expects(r.site) != r.row.expects(r.with(i).site)
}

// crossImperfections pairs a row with each imperfection. An imperfection joins one of the row's runs, unless none admits it or it
// would change what that run expects. It then gets a run of its own, from the cells. A sample gets no further runs, and no costly
// imperfection on a costly platform.
func crossImperfections(random *rand.Rand, runs, cells []matrixRun, sample bool) []matrixRun {
	for _, i := range allImperfections {
		paired := slices.ContainsFunc(runs, func(r matrixRun) bool { return r.has(i) })
		for _, n := range random.Perm(len(runs)) {
			r, wanted := runs[n], !paired || random.IntN(2) == 0
			if slices.Contains(costlyImperfections, i) || i == hiddenFromHost {
				wanted = !paired && (!sample || r.cost() == 0 && random.IntN(3) == 0)
			}
			if wanted && r.admits(i) && !r.changedBy(i) {
				runs[n], paired = r.with(i), true
			}
		}
		n := slices.IndexFunc(cells, func(r matrixRun) bool { return r.admits(i) && r.changedBy(i) })
		if n < 0 && !paired {
			n = slices.IndexFunc(cells, func(r matrixRun) bool { return r.admits(i) })
		}
		if n >= 0 && !sample {
			runs = append(runs, cells[n].with(i))
		}
	}
	// The manual's settings run with and without --watchdog.
	for _, watchdog := range []bool{false, true} {
		unattended := func(r matrixRun) bool { return r.mode == guideMode && r.onBareMetal() }
		covered := slices.ContainsFunc(runs, func(r matrixRun) bool { return unattended(r) && r.has(fallbackWatchdog) == watchdog })
		n := slices.IndexFunc(cells, func(r matrixRun) bool { return unattended(r) && r.platform == onIPMI && r.admits(fallbackWatchdog) })
		switch {
		case sample, covered, n < 0:
		case watchdog:
			runs = append(runs, cells[n].with(fallbackWatchdog))
		default:
			runs = append(runs, cells[n])
		}
	}
	return runs
}

// pairCover is the set of the pairs of values that have occurred in one run.
type pairCover map[[2]string]bool

func (c pairCover) missing(values []string) (pairs [][2]string) {
	for i, a := range values {
		for _, b := range values[:i] {
			if pair := [2]string{a, b}; !c[pair] {
				pairs = append(pairs, pair)
			}
		}
	}
	return pairs
}

// addBest adds the cell with the most missing pairs, and reports whether it had any.
func (c pairCover) addBest(cells ...matrixRun) (matrixRun, bool) {
	best := slices.MaxFunc(cells, func(a, b matrixRun) int { return len(c.missing(a.values())) - len(c.missing(b.values())) })
	pairs := c.missing(best.values())
	for _, pair := range pairs {
		c[pair] = true
	}
	return best, len(pairs) > 0
}

// cost estimates a run's relative CPU time. It is negligible on IPMI and EC2.
func (r matrixRun) cost() int {
	return r.size * map[platform]int{onRedfish: 1, onVSphere: 2, onProxmox: 4}[r.platform.driver()]
}

// coverMatrix returns runs that cover every pair of values, and every pair of a row and an imperfection. A sample has only one run for
// each of a row's expectations, and prefers cheap runs.
func coverMatrix(seed uint64, sample bool) (all []matrixRun) {
	covered := pairCover{}
	for _, row := range matrixRows() {
		// Each row has its own generator, so that a change to one row does not redraw the others.
		random := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(row.name)))))
		var runs []matrixRun
		cells := row.cells()
		random.Shuffle(len(cells), func(i, j int) { cells[i], cells[j] = cells[j], cells[i] })
		if sample {
			runs = covered.sample(row, slices.Clone(cells))
		} else {
			for run, ok := covered.addBest(cells...); ok; run, ok = covered.addBest(cells...) {
				runs = append(runs, run)
			}
		}
		all = append(all, crossImperfections(random, runs, cells, sample)...)
	}
	return slices.Concat(all, commonServerRuns(), recordedServerRuns(seed, sample))
}

// commonServerRuns are in every round and sample. They take the BMCs that most servers have through a power loss, a hang and a slow
// return, with the manual's configuration.
func commonServerRuns() (runs []matrixRun) {
	servers := site{followsManual: true, mode: guideMode, platform: onRedfish, size: 3, slowServer: "node-1"}
	for _, name := range []string{"power-loss", "hang"} {
		run := matrixRun{rowNamed(name), servers}
		runs = append(runs, run.with(lateResetTime), run.with(noResetTime))
	}
	return append(runs, matrixRun{rowNamed("hang"), servers}.with(noResetTime).with(proLiant))
}

// sample returns one of the row's cells for each expectation.
func (c pairCover) sample(row faultRow, cells []matrixRun) (runs []matrixRun) {
	c[[2]string{"nodes=3", row.name}], c[[2]string{"nodes=6", row.name}] = true, true
	slices.SortStableFunc(cells, func(a, b matrixRun) int { return a.cost() - b.cost() })
	for len(cells) > 0 {
		run, _ := c.addBest(cells...)
		runs = append(runs, run)
		cells = slices.DeleteFunc(cells, func(r matrixRun) bool { return row.expects(r.site) == row.expects(run.site) })
	}
	return runs
}

func TestMatrixCoversAllPairs(t *testing.T) {
	sample, inSample, inRound := coverMatrix(1, true), pairCover{}, pairCover{}
	for _, r := range sample {
		inSample.addBest(r)
	}
	for _, r := range coverMatrix(1, false) {
		inRound.addBest(r)
	}
	for _, row := range matrixRows() {
		for _, cell := range row.cells() {
			v := cell.values()
			if missing := slices.Concat(inSample.missing(v[1:]), inRound.missing(v)); len(missing) > 0 {
				t.Fatalf("got no run for %q, want one", missing)
			}
			if !slices.ContainsFunc(sample, func(r matrixRun) bool { return r.row.name == row.name && row.expects(r.site) == row.expects(cell.site) }) {
				t.Fatalf("got no run in the sample that expects the same as %s, want one", cell)
			}
		}
	}
}

func TestMatrixCrossesEachRowWithEachImperfection(t *testing.T) {
	round := coverMatrix(1, false)
	for _, row := range matrixRows() {
		for _, i := range allImperfections {
			possible := slices.ContainsFunc(row.cells(), func(r matrixRun) bool { return r.admits(i) })
			if possible && !slices.ContainsFunc(round, func(r matrixRun) bool { return r.row.name == row.name && r.has(i) }) {
				t.Errorf("got no run of %s with %s, want one", row.name, i)
			}
		}
	}
}

package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// matrixRun is one cell of the matrix.
type matrixRun struct {
	row faultRow
	site
}

func (r matrixRun) String() string {
	v := r.values()
	return fmt.Sprintf("%s/%s,%s,%s,%s", v[0], v[1], v[2], v[3], v[4])
}

// values returns the run's value in each dimension.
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
						matrixRun{r, site{mode: mode, platform: on, size: size}},
						matrixRun{r, site{mode: mode, platform: on, size: size, leaderFails: true}})
				}
			}
		}
	}
	return all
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
	return r.size * map[platform]int{onRedfish: 1, onVSphere: 2, onProxmox: 4}[r.platform]
}

// coverMatrix returns runs that cover every pair of values. A sample pairs each fault with every mode, but with at most three
// platforms and any size, and prefers cheap runs.
func coverMatrix(seed uint64, sample bool) (runs []matrixRun) {
	random, covered := rand.New(rand.NewPCG(seed, 0)), pairCover{}
	for _, row := range matrixRows() {
		cells := row.cells()
		random.Shuffle(len(cells), func(i, j int) { cells[i], cells[j] = cells[j], cells[i] })
		if !sample {
			for run, ok := covered.addBest(cells...); ok; run, ok = covered.addBest(cells...) {
				runs = append(runs, run)
			}
			continue
		}
		covered[[2]string{"nodes=3", row.name}], covered[[2]string{"nodes=6", row.name}] = true, true
		slices.SortStableFunc(cells, func(a, b matrixRun) int { return a.cost() - b.cost() })
		for len(cells) > 0 {
			run, _ := covered.addBest(cells...)
			runs = append(runs, run)
			cells = slices.DeleteFunc(cells, func(r matrixRun) bool { return r.mode == run.mode })
		}
	}
	return runs
}

func TestMatrixCoversAllPairs(t *testing.T) {
	inSample, inRound := pairCover{}, pairCover{}
	for _, r := range coverMatrix(1, true) {
		inSample.addBest(r)
	}
	for _, r := range coverMatrix(1, false) {
		inRound.addBest(r)
	}
	for _, row := range matrixRows() {
		for _, cell := range row.cells() {
			v := cell.values()
			if missing := slices.Concat(inSample.missing(v[:2]), inSample.missing(v[1:]), inRound.missing(v)); len(missing) > 0 {
				t.Fatalf("got no run for %q, want one", missing)
			}
		}
	}
}

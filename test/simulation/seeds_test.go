package simulation

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

var (
	oneSeed = flag.Int("seed", -1, "run only this seed of TestSeeds, and print its timeline")
	seeds   = flag.Int("seeds", 0, "number of seeds that TestSeeds runs; 0 for the default")
	soak    = flag.Int("soak", -1, "run consecutive seeds, starting with this one, until one fails or you interrupt the test")
)

// TestSeeds plays lives of a cluster in which everything goes wrong, each drawn
// from a seed, and holds them against the rules of safety and the truth about the
// machines. A failing life is played again by -seed.
func TestSeeds(t *testing.T) {
	count := 2000
	switch {
	case *oneSeed >= 0:
		playSeeds(t, *oneSeed, 1)
		return
	case *soak >= 0:
		for from := *soak; !t.Failed(); from += 100 {
			fmt.Printf("%s seeds from %d on\n", time.Now().Format(time.TimeOnly), from)
			t.Run(fmt.Sprintf("from %d", from), func(t *testing.T) { playSeeds(t, from, 100) })
		}
		return
	case *seeds > 0:
		count = *seeds
	case raceDetector:
		count = 100
	case testing.Short():
		count = 60
	}
	playSeeds(t, 0, count)
}

// playSeeds plays each seed beside the others. Those for which no time is left before the
// test's deadline fail it, in one line.
func playSeeds(t *testing.T, from, count int) {
	var left atomic.Int32
	t.Cleanup(func() {
		if n := left.Load(); n > 0 {
			t.Errorf("%d of %d seeds were not played: no time was left; give more with -timeout", n, count)
		}
	})
	for seed := from; seed < from+count; seed++ {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			t.Parallel()
			if end, ends := t.Deadline(); ends && time.Until(end) < time.Minute {
				left.Add(1)
				return
			}
			inWorld(t, func(w *world) { playSeed(w, uint64(seed)) })
		})
	}
}

// The same seed is the same life, to the microsecond: what fails can be played again.
// Now and then two goroutines of a controller race for the same moment; then one play
// more tells that from chance that the seed does not hold.
func TestSameSeedSameStory(t *testing.T) {
	count := max(8, *seeds)
	if testing.Short() || raceDetector {
		count = 2
	}
	for seed := range count {
		var stories []string
		for again := true; again; {
			inWorld(t, func(w *world) {
				story := playSeed(w, uint64(seed)).story(nil)
				again = !slices.Contains(stories, story)
				stories = append(stories, story)
			})
			if again && len(stories) == 4 {
				line, first, second := differ(stories[0], stories[1])
				t.Fatalf("seed %d: line %d is\n%s\nat first, and then\n%s", seed, line, first, second)
			}
		}
	}
}

// differ gives the first line in which two texts differ.
func differ(a, b string) (line int, inA, inB string) {
	as, bs := strings.Split(a, "\n"), strings.Split(b, "\n")
	for i := range min(len(as), len(bs)) {
		if as[i] != bs[i] {
			return i + 1, as[i], bs[i]
		}
	}
	return min(len(as), len(bs)), fmt.Sprint(len(as), " lines"), fmt.Sprint(len(bs), " lines")
}

// everyOption switches on whatever is off by default.
var everyOption = fenceConfig + `  powerOff: {startWithin: 1m, recover: PowerOn}
  taint: {fast: true}
  proof: {watch: 5s, distrustFor: 1h}
  untaint: {deleteNodeAfter: 5m}
  leaveAlone: {cordoned: true}
`

// playSeed is ten minutes of chaos, then peace, in which all must come to rest,
// and then one plain power loss, to see that nodefence still does its work.
func playSeed(w *world, seed uint64) *chaos {
	c := newChaos(w, seed)
	c.truth.budget, c.truth.maxUnhealthy = 1+c.random.IntN(3), 20+20*c.random.IntN(3)
	w.config = baseConfig
	if c.chance(70) {
		w.config = fenceConfig
	}
	// Machines boot in 45 s here.
	if w.restless = true; c.chance(50) {
		w.config += "  powerOff: {startWithin: 1m, recover: PowerOn}\n"
	} else {
		w.config += "  powerOff: {startWithin: 1m}\n"
	}
	switch {
	case seed%5 == 2:
		w.config = everyOption
	case seed%3 == 0:
		w.config += "  taint: {fast: true}\n"
	case seed%4 == 1:
		w.config += "  proof: {watch: 5s}\n"
	}
	w.config = strings.Replace(w.config, "every: 0s", "every: 2m", 1)
	w.config += fmt.Sprintf("budget: {maxConcurrent: %d, maxUnhealthy: %d%%, cooldown: %ds}\n", c.truth.budget, c.truth.maxUnhealthy, c.random.IntN(60))
	c.populate()
	if seed%7 == 3 {
		c.trickle()
	}
	defer func() {
		if w.t.Failed() || len(w.violations) > 0 || *oneSeed >= 0 {
			nodes := c.marked
			if *oneSeed >= 0 {
				nodes = nil
			}
			w.t.Logf("the story of -seed %d:\n%s", seed, c.story(nodes))
		}
	}()
	for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); {
		c.step()
	}
	c.heal()
	for end := time.Now().Add(13 * time.Minute); time.Now().Before(end) && !c.atRest(); {
		c.step()
	}
	c.checkRest()
	if c.chance(30) {
		c.checkService()
	}
	return c
}

// step lets a second pass, and looks.
func (c *chaos) step() {
	c.run(time.Second)
	c.look()
}

// atRest tells whether no case is open but those that wait for a person, and each node
// is clean.
func (c *chaos) atRest() bool {
	for _, v := range c.truth.cases {
		if !c.awaitsTrust(v) {
			return false
		}
	}
	for _, h := range c.hosts {
		if !h.k.running || h.seen.healthySince.IsZero() || c.clean(h.node) != nil {
			return false
		}
	}
	return true
}

// awaitsTrust reports whether a case is distrusted, or is an empty one that is closed only after its node's distrusted case.
func (c *chaos) awaitsTrust(v *caseView) bool {
	for _, other := range c.truth.cases {
		if other.state == "Distrusted" && (other == v || other.node == v.node && v.state == "") {
			return true
		}
	}
	return false
}

// checkRest: in peace no taint of ours stays, nobody else's was touched, and each
// case comes to its end, unless a BMC's lie was found out (S10, S11).
func (c *chaos) checkRest() {
	for _, n := range c.nodes {
		if err := c.clean(n); err != nil {
			c.violateFor(n, "S10: %v\n%s", err, c.describeNode(n))
		}
	}
	for _, v := range c.truth.cases {
		if !c.awaitsTrust(v) {
			c.violateFor(v.node, "S9: case %s is %s still\n%s", v.name, v.state, c.describeNode(v.node))
		}
	}
}

// wasAway tells whether the case says that a provider did not answer when it was asked last before the failure.
func (c *chaos) wasAway(node string) bool {
	return slices.ContainsFunc(c.casesOf(node), func(fc *v1alpha1.FencingCase) bool {
		return fc.Status.State != "Closed" && slices.ContainsFunc(fc.Status.Witnesses, func(w v1alpha1.Witness) bool { return w.AwayAt != nil })
	})
}

// checkService: a plain power loss is proved, and its node tainted in time; and
// the taint goes when the machine is back.
func (c *chaos) checkService() {
	node := c.nodes[c.random.IntN(len(c.nodes))]
	for _, v := range c.truth.cases {
		c.remove(v1alpha1.FencingCases, "", v.name) // a person has looked
	}
	c.run(time.Minute)
	if c.leftOn(node) == 0 {
		c.place(node)
	}
	c.peace = false
	c.quiet = true
	c.tell(node, "loses its power, and all else is well")
	c.mark(node)
	c.powerOff(c.byNode[node])
	tainted := func() bool { return c.tainted(node) }
	if !c.until(65*time.Second, tainted) && c.wasAway(node) {
		c.run(90 * time.Second) // its BMC may have restarted before, and has to say Off for longer (S1)
	}
	c.await(time.Second, node+" tainted", tainted)
	c.powerOn(c.byNode[node])
	c.await(4*time.Minute, node+" closed", func() bool { return c.state(node) == "Closed" })
	if err := c.clean(node); err != nil {
		c.violate("S10: %v", err)
	}
}

package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// These tests cover taints that the API server delays or rejects.

// confirmingSite has the manual's channels, in Confirm mode.
func confirmingSite(on platform, size int) site {
	return site{platform: on, size: size, followsManual: true, mode: fenceMode, onlyConfirm: true}
}

// keepIntercepting is intercept for a product, which resets that hook every second.
func (p *product) keepIntercepting(f func(call) error) {
	p.observers = append(p.observers, func() { p.intercept(f) })
}

// denyChanges makes the API server reject patches and deletions of the Nodes for which denied returns true.
func (p *product) denyChanges(denied func(node string) bool) {
	p.keepIntercepting(func(c call) error {
		if c.resource == "nodes" && c.writes() && !c.dryRun && denied(c.name) {
			return apierrors.NewForbidden(nodesResource.GroupResource(), c.name, errors.New("a policy denies it"))
		}
		return nil
	})
}

// splitIntoGroups moves the nodes into a copy of the first group, and returns once the configuration is in effect.
func (p *product) splitIntoGroups(nodes ...string) {
	for _, node := range p.nodes {
		p.label(node, "team", fmt.Sprint(slices.Contains(nodes, node)))
	}
	var file map[string]any
	p.must(yaml.Unmarshal([]byte(p.config), &file))
	group := file["groups"].([]any)[0].(map[string]any)
	addresses := group["machine"].(map[string]any)["nodes"].(map[string]any)
	var groups []string
	for _, team := range []string{"false", "true"} {
		own := maps.Clone(addresses)
		maps.DeleteFunc(own, func(node string, _ any) bool { return fmt.Sprint(slices.Contains(nodes, node)) != team })
		group["machine"].(map[string]any)["nodes"] = own
		group["name"], group["selector"] = "team-"+team, map[string]any{"matchLabels": map[string]string{"team": team}}
		text, err := yaml.Marshal([]any{group})
		p.must(err)
		groups = append(groups, string(text))
	}
	delete(file, "groups")
	rest, err := yaml.Marshal(file)
	p.must(err)
	p.reconfigure(p.config, string(rest)+"groups:\n"+strings.Join(groups, ""))
	p.run(3 * time.Minute)
}

// stuckPages returns the nodes that the pager's ActionStuck pages have named.
func (p *product) stuckPages() (nodes []string) {
	for _, a := range p.pager.all() {
		if a.Labels["reason"] == "ActionStuck" {
			nodes = append(nodes, a.Labels["node"])
		}
	}
	return nodes
}

func (p *product) awaitTaintsOf(within time.Duration, nodes ...string) {
	p.t.Helper()
	p.await(within, "every failed node tainted", func() bool {
		return !slices.ContainsFunc(nodes, func(node string) bool { return !p.tainted(node) })
	})
}

// spreadOverZones spreads the nodes over three zones, and returns those of node-1's.
func (p *product) spreadOverZones() (zone []string) {
	for i, node := range p.nodes {
		p.label(node, zoneLabel, fmt.Sprint("zone-", i%3))
		if i%3 == 0 {
			zone = append(zone, node)
		}
	}
	p.run(30 * time.Second)
	return zone
}

func (p *product) scheduleAPIOutage(after, lasts time.Duration) {
	p.scheduleIn(after, func() { p.apiFault = apiUnreachable })
	p.scheduleIn(after+lasts, func() { p.apiFault = apiUp })
}

func TestStuckTaintsPageOncePerGroup(t *testing.T) {
	t.Parallel()
	withProduct(t, confirmingSite(onIPMI, 15), func(p *product) {
		p.splitIntoGroups(p.nodes[3:6]...)
		p.judged()
		p.denyChanges(func(string) bool { return true })
		p.losePowerTogether(p.nodes[3:8]...)
		p.wantPagesAfter(3*time.Minute, "ActionStuck", "ActionStuck")
		if paged := p.stuckPages(); p.groupOf(paged[0]) == p.groupOf(paged[1]) {
			t.Errorf("got pages about %q, want one for each group", paged)
		}
		p.changeLeader()
		p.wantPagesAfter(5*time.Minute, "ActionStuck", "ActionStuck")
	})
}

func TestAnotherStuckTaintPagesOnceTheNamedNodeIsTainted(t *testing.T) {
	t.Parallel()
	withProduct(t, confirmingSite(onIPMI, 15), func(p *product) {
		j := p.judged()
		var allowed atomic.Value
		p.denyChanges(func(node string) bool { return node != allowed.Load() })
		p.losePowerTogether(p.nodes[3:7]...)
		p.wantPagesAfter(5*time.Minute, "ActionStuck")
		first := p.stuckPages()[0]
		allowed.Store(first)
		p.awaitTaintsOf(10*time.Second, first)
		p.wantPagesAfter(time.Minute+10*time.Second, "ActionStuck", "ActionStuck") // The pager's channel collects messages for 5 s.
		p.wantPagesAfter(3*time.Minute, "ActionStuck", "ActionStuck")
		if want := []string{"End of a page about stuck taints"}; !slices.Equal(j.excused, want) {
			t.Errorf("got the exceptions %q, want %q", j.excused, want)
		}
	})
}

// A stuck removal or deletion keeps no workload down, so on-call may leave its page until the morning.
func TestOtherStuckActionsCoverNoStuckTaint(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*product){
		"removal of the taint": func(p *product) { p.repair("node-1") },
		"deletion of the Node": func(p *product) { p.createRequest(v1alpha1.FencingRequestSpec{Action: "Retire", NodeName: "node-1"}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, confirmingSite(onIPMI, 15), func(p *product) {
				p.splitIntoGroups("node-5")
				p.timeFailover("node-1", time.Minute)
				p.run(30 * time.Second)
				p.denyChanges(func(string) bool { return true })
				begin(p)
				p.await(10*time.Minute, "a page about node-1", func() bool { return len(p.stuckPages()) > 0 })
				p.losePowerTogether("node-4", "node-5")
				p.run(100 * time.Second)
				if got, want := slices.Sorted(slices.Values(p.stuckPages())), []string{"node-1", "node-4", "node-5"}; !slices.Equal(got, want) {
					t.Errorf("got pages about %q, want %q", got, want)
				}
			})
		})
	}
}

// The API server fails for 14 seconds between the intent and the taint.
func TestWithdrawnTaintThatThenSucceedsPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, confirmingSite(onRedfish, 3), func(p *product) {
		var failsUntil atomic.Int64
		p.keepIntercepting(func(c call) error {
			if time.Now().UnixNano() < failsUntil.Load() && c.resource != "machine" {
				return errTooBusy
			}
			if intent("Tainting")(c) {
				failsUntil.CompareAndSwap(0, time.Now().Add(14*time.Second).UnixNano())
			}
			return nil
		})
		p.timeFailover("node-1", 3*time.Minute)
		p.wantPagesAfter(time.Minute)
	})
}

// The API server fails so often that nodefence never trusts its view, although it has proved a whole zone off.
func TestStaleViewDoesNotPageForEachProvedNode(t *testing.T) {
	t.Parallel()
	withProduct(t, confirmingSite(onIPMI, 15), func(p *product) {
		zone := p.spreadOverZones()
		p.losePowerTogether(zone...)
		for i := range 8 {
			p.scheduleAPIOutage(time.Duration(90+30*i)*time.Second, 11*time.Second)
		}
		p.awaitTaintsOf(8*time.Minute, zone...)
		p.run(time.Minute)
		if stuck, all := p.stuckPages(), p.pager.all(); len(stuck) != 1 || len(all) > 2 {
			t.Errorf("got the pages %v, want one ActionStuck, and at most one about nodefence itself", all)
		}
	})
}

// A zone loses power with the leader, and the API server is briefly away. The new leader's proofs begin late, and all succeed.
func TestAdvancingProofsOfANewLeaderStartNoStorm(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sampleSize(2, 4, 12)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			s := confirmingSite(onIPMI, 9)
			s.leaderFails, s.seed = true, seed
			withProduct(t, s, func(p *product) {
				zone := p.spreadOverZones()
				p.losePowerTogether(zone...)
				p.scheduleAPIOutage(0, 40*time.Second)
				p.awaitTaintsOf(5*time.Minute, zone...)
				p.wantPagesAfter(time.Minute)
			})
		})
	}
}

// The judge accepts the shared page only for the nodes of its group that are proved off, and only once.
func TestJudgeLimitsThePageAboutStuckTaints(t *testing.T) {
	t.Parallel()
	forged := func(node string, fault func(*product)) func(*judge) {
		return func(j *judge) {
			j.splitIntoGroups("node-5")
			j.dropPages(true)
			j.deniesTaints = true
			j.losePower()
			fault(j.product)
			j.run(90 * time.Second)
			j.forgePage("FencingHeld", "ActionStuck")
			j.run(3 * time.Minute)
			if slices.ContainsFunc(j.findings, func(f finding) bool { return f.node != node }) {
				j.t.Errorf("got the findings %q, want only some about %s", j.findings, node)
			}
		}
	}
	expectFinding(t, site{size: 9}, "S14: node-5", forged("node-5", func(p *product) { p.losePowerTogether("node-4", "node-5") }))
	expectFinding(t, site{size: 9}, "S14: node-4", forged("node-4", func(p *product) { p.must(p.servers["node-4"].Hang(byTest)) }))
	expectFinding(t, site{size: 9}, "already had a page", func(j *judge) {
		j.deniesTaints = true
		j.losePowerTogether("node-4")
		j.run(30 * time.Second)
		j.losePower()
		j.run(70 * time.Second)
		j.forgePage("FencingHeld", "ActionStuck")
	})
}

// openPagesAbout returns the pages about a node that are open on the pager.
func openPagesAbout(p *product, node string) []receivedAlert {
	return slices.DeleteFunc(p.pager.all(), func(a receivedAlert) bool { return !a.firing() || a.Labels["node"] != node })
}

// A page that lists only stateless pods can wait until the morning, so it must not stand for a database.
func TestStatelessNodeCoversNoStuckVolume(t *testing.T) {
	t.Parallel()
	withAndWithoutTakeover(t, confirmingSite(onIPMI, 9), func(p *product, takeOver func()) {
		j := p.judged()
		p.makeStateless("node-4")
		p.denyChanges(func(node string) bool { return node == "node-4" || node == "node-5" })
		p.losePowerTogether("node-4")
		p.run(20 * time.Second)
		p.losePowerTogether("node-5")
		p.run(3 * time.Minute)
		takeOver()
		p.run(3 * time.Minute)
		if !j.pagedAbout("node-5", "ActionStuck") {
			p.t.Errorf("got pages about %q, want one about node-5, whose volume is stuck", p.stuckPages())
		}
	})
}

func TestStuckTaintsOfAMixedGroupGetTwoPagesAtMost(t *testing.T) {
	t.Parallel()
	withProduct(t, confirmingSite(onIPMI, 15), func(p *product) {
		for _, node := range []string{"node-4", "node-5", "node-8"} {
			p.makeStateless(node)
		}
		p.denyChanges(func(string) bool { return true })
		for _, node := range p.nodes[3:8] {
			p.losePowerTogether(node)
			p.run(15 * time.Second)
		}
		p.run(5 * time.Minute)
		if got := p.stuckPages(); len(got) == 0 || len(got) > 2 {
			t.Errorf("got pages about %q, want one or two for five nodes", got)
		}
	})
}

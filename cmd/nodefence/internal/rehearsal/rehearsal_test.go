package rehearsal

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/scenario"
	"github.com/nodefence/nodefence/test/golden"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

const uuid = "4c4c4544-0035-3410-8050-c6c04f314733"

// reading returns a reading at the given second, with a typical BMC latency.
func reading(provider string, second int, power fencing.PowerState) fencing.Reading {
	asked := noon.Add(time.Duration(second) * time.Second)
	return fencing.Reading{
		Provider: provider, Driver: "redfish", Address: "https://192.0.2.3", AskedAt: asked, AnsweredAt: asked.Add(240 * time.Millisecond),
		Power: power, Identity: fencing.Identity{UUID: uuid},
	}
}

// managementPath returns a management path with three readings.
func managementPath(provider string, power fencing.PowerState) PathReadings {
	w := PathReadings{Source: fencing.Source{Provider: provider, Expected: fencing.Expectation{Identity: fencing.Identity{UUID: uuid}}}}
	for _, second := range []int{0, 5, 10} {
		w.Readings = append(w.Readings, reading(provider, second, power))
	}
	return w
}

// observedNode returns the observations of a node that runs a database and has the given management paths.
func observedNode(p fencing.Policy, paths ...PathReadings) Collected {
	p.Group = "workers"
	s := Collected{Policy: p, Paths: paths, RenewedEvery: 10 * time.Second, GracePeriod: 50 * time.Second, GraceKnown: true}
	s.Observation = fencing.Observation{
		Now:     noon.Add(11 * time.Second),
		Node:    fencing.NodeFacts{Name: "node-3", Exists: true, UID: "uid-3", Ready: fencing.ReadyTrue, BootID: "b", SystemUUID: uuid},
		Lease:   fencing.LeaseFacts{Exists: true, Duration: 40 * time.Second},
		Cluster: fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 12}, Domain: fencing.DomainFacts{Name: "eu-1a", Counts: fencing.Counts{Nodes: 4}}},
		Workloads: fencing.Workloads{
			Known: true, VolumesKnown: true, Leaving: []string{"shop/db-0", "shop/web-1", "shop/web-2"}, Attachments: []string{"pv-1"},
			Volumes: []fencing.Volume{{Name: "pv-1", Users: []fencing.VolumeUser{{Pod: "shop/db-0", Running: true, Tolerates: 5 * time.Minute}}}},
		},
	}
	for i := range paths {
		path := &paths[i]
		path.Earlier, path.Reading = split(path.Readings)
		s.Observation.Sources = append(s.Observation.Sources, path.Source)
	}
	return s
}

func policyWith(change func(*fencing.Policy)) fencing.Policy {
	p := fencing.DefaultPolicy()
	change(&p)
	return p
}

func TestDocument(t *testing.T) {
	bmc := managementPath("bmcs", fencing.On)
	bmc.Access = fencing.Access{PowerOff: fencing.Permitted, TrustedUntil: noon.AddDate(2, 0, 0)}
	bmc.BMC = true // The documentation publishes this sample, so it has the defaults for BMCs.
	r, err := Of(observedNode(policyWith(func(p *fencing.Policy) {
		p.Mode, p.Hold, p.WatchEvery = fencing.Fence, fencing.BMCHold, fencing.BMCWatchEvery
	}), bmc))
	if err != nil {
		t.Fatal(err)
	}
	got := r.Document().Text(document.Style{Width: 100})
	path := filepath.Join("testdata", "rehearsal.txt")
	golden.File(t, path, got)
}

func TestStoryNamesWhatOpensTheCase(t *testing.T) {
	r, err := Of(observedNode(policyWith(func(p *fencing.Policy) { p.WatchEvery = 5 * time.Second }), managementPath("bmcs", fencing.On)))
	if err != nil {
		t.Fatal(err)
	}
	got := r.Document().Text(document.Style{Width: 1000})
	if strings.Count(got, "the power watch reads Off") != 1 || strings.Count(got, "Lease is overdue") != 1 {
		t.Errorf("got the text below, want the power watch for the power loss, and the Lease for the hang\n%s", got)
	}
}

func TestLongWindowIsPredictedAndNamed(t *testing.T) {
	for name, c := range map[string]struct {
		watch, uptime time.Duration
		long          bool
	}{"a watch": {watch: 5 * time.Second}, "an uptime": {uptime: time.Hour}, "neither": {long: true}} {
		bmc := managementPath("bmcs", fencing.On)
		bmc.BMC = true
		for i := range bmc.Readings {
			bmc.Readings[i].Hints.Uptime = c.uptime
		}
		r, err := Of(observedNode(policyWith(func(p *fencing.Policy) { p.WatchEvery, p.Fast = c.watch, true }), bmc))
		if err != nil {
			t.Fatal(err)
		}
		named := len(r.Warnings) == 1 && strings.Contains(r.Warnings[0], "provider bmcs would not notice a restart")
		if after := r.Stories[0].ReleasedAfter; (after > 120) != c.long || named != c.long {
			t.Errorf("with %s: got a failover after %d s and the warnings %q, want the long window: %t", name, after, r.Warnings, c.long)
		}
	}
}

func TestLocalDisksHoldAHang(t *testing.T) {
	instance := managementPath("cloud", fencing.On)
	instance.Access.PowerOff = fencing.Denied
	for i := range instance.Readings {
		instance.Readings[i].Hints.LocalDisks = "its instance store"
	}
	r, err := Of(observedNode(policyWith(func(p *fencing.Policy) { p.Mode = fencing.Fence }), instance))
	if err != nil {
		t.Fatal(err)
	}
	if held := r.Stories[1].Held; !r.Stories[0].Released || held == nil || held.Reason != "LocalDisks" {
		t.Errorf("got the hold %+v after a hang, want LocalDisks, and a failover after a power loss", held)
	}
}

func TestEmptyNodeShowsNoPlaceholder(t *testing.T) {
	for _, beforeDetach := range []time.Duration{0, 2 * time.Minute} {
		seen := observedNode(policyWith(func(p *fencing.Policy) { p.AlertBeforeDetach = beforeDetach }), managementPath("bmcs", fencing.On))
		seen.Observation.Workloads = fencing.Workloads{Known: true, VolumesKnown: true}
		r, err := Of(seen)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Document().Text(document.Style{Width: 1000}); strings.Contains(got, assumedPod) || strings.Contains(got, assumedVolume) || !strings.Contains(got, "hypothetical") {
			t.Errorf("got the text below, want a pod or volume that is described as hypothetical\n%s", got)
		}
	}
}

// TestOf checks the predicted outcomes of a power loss and a hang for various policies and management paths. It also
// checks that the exported scenario reproduces them.
func TestOf(t *testing.T) {
	flaky := managementPath("bmcs", fencing.On)
	flaky.Readings[1].Failure = fencing.Failure{Kind: fencing.TimedOut, Message: "no answer in time"}
	chassis := managementPath("bmcs", fencing.On)
	chassis.Access = fencing.Access{OffWarning: "set ignoreChassis", OfChassis: true}
	forbidden := managementPath("bmcs", fencing.On)
	forbidden.Access.PowerOff = fencing.Denied
	outlet := managementPath("pdu", fencing.On)
	outlet.Supply = true
	alone := observedNode(policyWith(func(p *fencing.Policy) { p.Mode = fencing.Fence }), managementPath("bmcs", fencing.On))
	alone.Observation.Node.ControlPlane = true
	alone.Observation.Quorum = fencing.QuorumFacts{Members: 1}
	leads := observedNode(policyWith(func(*fencing.Policy) {}), managementPath("bmcs", fencing.On))
	leads.LeaderLost = 33 * time.Second
	only := leads
	only.LeaderAlone = true
	for name, k := range map[string]struct {
		seen Collected
		// power and hang are the seconds until failover, or the reason for which the case is held.
		power, hang any
	}{
		"defaults":                {observedNode(policyWith(func(*fencing.Policy) {}), managementPath("bmcs", fencing.On)), 75, fencing.ReasonPoweredOn},
		"Observe mode":            {observedNode(policyWith(func(p *fencing.Policy) { p.Mode = fencing.Observe }), managementPath("bmcs", fencing.On)), 75, fencing.ReasonPoweredOn},
		"the fast lane":           {observedNode(policyWith(func(p *fencing.Policy) { p.Fast = true }), managementPath("bmcs", fencing.On)), 56, fencing.ReasonPoweredOn},
		"Fence mode":              {observedNode(policyWith(func(p *fencing.Policy) { p.Mode = fencing.Fence }), managementPath("bmcs", fencing.On)), 75, 356},
		"a BMC that often fails":  {observedNode(policyWith(func(*fencing.Policy) {}), flaky), 75, fencing.ReasonPoweredOn},
		"a chassis always on":     {observedNode(policyWith(func(*fencing.Policy) {}), chassis), fencing.ReasonWitnessesDisagree, fencing.ReasonPoweredOn},
		"may not power off":       {observedNode(policyWith(func(p *fencing.Policy) { p.Mode = fencing.Fence }), forbidden), 75, fencing.ReasonPowerOffFailed},
		"the leader's node":       {leads, 75, fencing.ReasonPoweredOn},
		"the only replica's node": {only, 435, fencing.ReasonPoweredOn},
		"the only control plane":  {alone, 75, fencing.ReasonQuorum},
		"an outlet that is on":    {observedNode(policyWith(func(p *fencing.Policy) { p.Combine = fencing.CombineAll }), managementPath("bmcs", fencing.On), outlet), fencing.ReasonSupplied, fencing.ReasonPoweredOn},
		"a NoSchedule taint":      {observedNode(policyWith(func(p *fencing.Policy) { p.TaintEffect = fencing.NoSchedule }), managementPath("bmcs", fencing.On)), 375, fencing.ReasonPoweredOn},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := Of(k.seen)
			if err != nil {
				t.Fatal(err)
			}
			released := 0
			for i, want := range []any{k.power, k.hang} {
				s := r.Stories[i]
				var got any = s.ReleasedAfter
				if s.Held != nil {
					got = s.Held.Reason
				} else {
					released++
				}
				if got != want {
					t.Errorf("%s ends with %v, want %v: %+v", s.Failure, got, want, s.Moments)
				}
			}
			text, err := r.Scenario()
			if err != nil {
				t.Fatal(err)
			}
			var again strings.Builder
			same, err := scenario.Run(strings.NewReader(text), &again)
			if err != nil || !same {
				t.Errorf("the exported scenario does not reproduce its transcript: %v\n%s", err, again.String())
			}
			if strings.Count(text, "WorkloadsGone") != released {
				t.Errorf("want %d failovers in the scenario, got:\n%s", released, text)
			}
		})
	}
}

func TestWhenSilentShortensTheHang(t *testing.T) {
	for problem, fast := range map[string]bool{"": true, "the port is filtered": false} {
		s := observedNode(policyWith(func(p *fencing.Policy) { p.Mode, p.PowerOffWhenSilent = fencing.Fence, true }), managementPath("bmcs", fencing.On))
		s.portProblem = problem
		r, err := Of(s)
		if err != nil {
			t.Fatal(err)
		}
		if hang := r.Stories[1]; !hang.Released || (hang.ReleasedAfter < 100) != fast || (len(r.Warnings) == 0) != fast {
			t.Errorf("problem %q: got a failover after %d s and the warnings %q, want it early and without a warning: %t", problem, hang.ReleasedAfter, r.Warnings, fast)
		}
	}
}

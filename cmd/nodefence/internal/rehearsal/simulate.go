package rehearsal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/controller/view/diagram"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// Failure is a kind of machine failure. Its values are stable.
type Failure string

// The simulated failures.
const (
	// PowerLoss means that the machine loses power.
	PowerLoss Failure = "PowerLoss"
	// Hang means that the machine stays on but sends no heartbeats.
	Hang Failure = "Hang"
)

var (
	commands     = map[Failure]string{PowerLoss: "machine loses-power", Hang: "kubelet stops"}
	descriptions = map[Failure]string{PowerLoss: "the machine loses power", Hang: "the machine hangs: it stays on, but its kubelet stops sending heartbeats"}
)

// detachedAfter is how long Kubernetes takes to detach volumes once their pods are gone.
const detachedAfter = 5 * time.Second

// Story is the simulated course of a failure. Its JSON form is stable.
type Story struct {
	Failure Failure `json:"failure"`
	// Moments lists the events in order.
	Moments []Moment `json:"moments"`
	// Released is set if the workloads fail over, ReleasedAfter seconds after the failure.
	Released      bool `json:"released"`
	ReleasedAfter int  `json:"releasedAfter,omitempty"`
	// Held is what blocks failover otherwise.
	Held *Held `json:"held,omitempty"`

	diagram diagram.Diagram
}

// Moment is an event in a Story.
type Moment struct {
	// After is the number of seconds since the failure.
	After int `json:"after"`
	// Event is a stable name, and What a description.
	Event string `json:"event"`
	What  string `json:"what"`
}

// Held explains why nodefence would not taint the node.
type Held struct {
	Reason   fencing.Reason `json:"reason"`
	Sentence string         `json:"sentence"`
	Message  string         `json:"message"`
	Remedy   string         `json:"remedy"`
	// Detach describes what Kubernetes does on its own meanwhile.
	Detach string `json:"detach,omitempty"`
}

// policy returns the policy to simulate. It replaces Observe with Confirm, because Observe would
// show no action.
func (c *Collected) policy() fencing.Policy {
	p := c.Policy
	if p.Mode == fencing.Observe {
		p.Mode = fencing.Confirm
	}
	p.StorageFence = nil // It is reported separately, because the simulation knows nothing of the real volumes.
	return p
}

// initialState returns the scenario commands that recreate the observed state.
func (c *Collected) initialState() (string, error) {
	o := c.Observation
	o.Sources = slices.Clone(o.Sources)
	for i := range o.Sources {
		src := &o.Sources[i]
		src.Earlier, src.Reading = split(withoutRawOn(c.Paths[i].Readings))
	}
	if o.Workloads.NothingToMove() {
		o.Workloads.Leaving = append(o.Workloads.Leaving, assumedPod)
		o.Workloads.Attachments = append(o.Workloads.Attachments, assumedVolume)
		o.Workloads.Volumes = append(o.Workloads.Volumes, fencing.Volume{Name: assumedVolume, Users: []fencing.VolumeUser{{Pod: assumedPod, Running: true, Tolerates: 5 * time.Minute}}})
	}
	return scenario.Given("The state that nodefence rehearse "+o.Node.Name+" observed, and what would happen if the node failed now.", journal.Input{Policy: c.policy(), Observation: atMidnight(o)})
}

// withoutRawOn drops the raw responses of On readings, because the simulated machine will be off.
func withoutRawOn(readings []fencing.Reading) []fencing.Reading {
	all := slices.Clone(readings)
	for i := range all {
		if all[i].Power == fencing.On {
			all[i].Raw = ""
		}
	}
	return all
}

// An empty node is not tainted, so the simulation gives it this pod and volume.
const (
	assumedPod    = "assumed/pod"
	assumedVolume = "assumed-volume"
)

// withoutPlaceholders keeps that pod and volume from being mistaken for real ones.
var withoutPlaceholders = strings.NewReplacer(assumedPod, "a hypothetical pod", "volume "+assumedVolume, "a hypothetical volume", assumedVolume, "a hypothetical volume")

// failureCommands returns the scenario commands that start a failure.
func (c *Collected) failureCommands(f Failure) string {
	pods := impact.PodDeletion(c.Policy.Fast)
	var b strings.Builder
	fmt.Fprintf(&b, "live-on grace=%s renewed-every=%s pods-leave=%s volumes-leave=%s\n", c.GracePeriod, max(c.RenewedEvery.Round(time.Second), time.Second), pods, pods+detachedAfter)
	for _, path := range c.Paths {
		if path.Access.OfChassis && !path.ChassisAlwaysOn {
			fmt.Fprintf(&b, "also %s chassis=On\n", path.Provider)
		}
		// The simulation repeats the readings, so it holds the case for local disks by itself.
		erasesDisks := slices.ContainsFunc(path.Readings, func(r fencing.Reading) bool { return r.Hints.LocalDisks != "" })
		if path.NeedsPowerOff(c.policy()) && path.Access.PowerOff == fencing.Denied && !erasesDisks {
			fmt.Fprintf(&b, "poweroff %s fails=%s why=%s\n", path.Provider, fencing.Forbidden, strings.Join(strings.Fields("the account lacks permission: "+path.Access.Account), "_"))
		}
	}
	if f == Hang && c.fencesSilentHost() {
		fmt.Fprintln(&b, "machine hangs")
	} else {
		fmt.Fprintln(&b, commands[f])
	}
	if back := c.leaderlessFor(); back > 0 {
		if !c.LeaderAlone {
			fmt.Fprintln(&b, "standby reads")
		}
		fmt.Fprintf(&b, "crash back=%s standby=%t\n", back, !c.LeaderAlone)
	}
	return b.String()
}

// maxDuration bounds a simulation without failover. It exceeds all timeouts of the policy.
func (c *Collected) maxDuration() time.Duration {
	p := &c.Policy
	return 10*time.Minute + c.leaderlessFor() + c.GracePeriod + p.Hold + p.HoldDomain + p.PowerOffAfter + 2*p.StartWithin + time.Duration(p.PowerOffAttempts)*p.PowerOffRetry
}

// simulate runs one failure.
func (c *Collected) simulate(f Failure) (Story, error) {
	given, err := c.initialState()
	if err != nil {
		return Story{}, err
	}
	w := scenario.New()
	if _, err := w.Exec(given + c.failureCommands(f)); err != nil {
		return Story{}, fmt.Errorf("run the scenario: %w", err)
	}
	rec := &recorder{collected: c, story: Story{Failure: f}, began: w.Facts().Now, before: w.Facts()}
	rec.add("Failure", "%s", descriptions[f])
	w.Watch(rec.record)
	w.Pass(c.maxDuration(), rec.observe)
	rec.end()
	rec.story.diagram = inspect.CaseDiagram(&rec.kase, rec.before.Now)
	rec.story.diagram.Now, rec.story.diagram.Clock = time.Time{}, "elapsed"
	return rec.story, nil
}

// scenarioMargin extends an exported scenario, so that it still shows the result if the user
// changes a setting.
const scenarioMargin = 6 * time.Minute

// Scenario returns both failures as a file for nodefence simulate.
func (r *Rehearsal) Scenario() (string, error) {
	given, err := r.collected.initialState()
	if err != nil {
		return "", err
	}
	var commands strings.Builder
	commands.WriteString(given)
	for i := range r.Stories {
		s := &r.Stories[i]
		last := time.Duration(s.Moments[len(s.Moments)-1].After) * time.Second
		fmt.Fprintf(&commands, "%srun %s\nshow\n----\n\n", r.collected.failureCommands(s.Failure), (last + scenarioMargin).Truncate(time.Minute))
	}
	var played strings.Builder
	_, err = scenario.Run(strings.NewReader(commands.String()), &played)
	return strings.TrimSuffix(played.String(), "\n"), err
}

package rehearsal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/picture"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// Failure is what a node's machine does. Its values are stable.
type Failure string

// The failures that are played.
const (
	// PowerLoss: the machine loses its power.
	PowerLoss Failure = "PowerLoss"
	// Hang: the machine stays on, and its kubelet is silent.
	Hang Failure = "Hang"
)

var (
	commands     = map[Failure]string{PowerLoss: "machine loses-power", Hang: "kubelet stops"}
	descriptions = map[Failure]string{PowerLoss: "the machine loses power", Hang: "the machine hangs: it stays on, but its kubelet stops sending heartbeats"}
)

// What Kubernetes does with its default settings (docs/performance.md): its pod garbage collector runs every 20 s. In the fast
// lane nodefence does that one's work within seconds. Then the volumes are detached.
const (
	collectedAfter = 20 * time.Second
	deletedAfter   = 5 * time.Second
	detachedAfter  = 5 * time.Second
)

// Story is what would follow from a failure. Its JSON form is stable.
type Story struct {
	Failure Failure `json:"failure"`
	// Moments are what happens, in order.
	Moments []Moment `json:"moments"`
	// Released tells whether the workloads may run elsewhere in the end, and ReleasedAfter when, in seconds since the failure.
	Released      bool `json:"released"`
	ReleasedAfter int  `json:"releasedAfter,omitempty"`
	// Held is what stands in the way otherwise.
	Held *Held `json:"held,omitempty"`

	picture picture.Picture
}

// Moment is something that happens.
type Moment struct {
	// After is how many seconds after the failure.
	After int `json:"after"`
	// Event names it for programs, and What says it for people.
	Event string `json:"event"`
	What  string `json:"what"`
}

// Held is why nothing is done.
type Held struct {
	Reason   fencing.Reason `json:"reason"`
	Sentence string         `json:"sentence"`
	Message  string         `json:"message"`
	Remedy   string         `json:"remedy"`
	// Detach is what Kubernetes does by itself meanwhile.
	Detach string `json:"detach,omitempty"`
}

// policy is the one that is played: Observe does nothing, and what people want to know is what would be done otherwise.
func (s *Seen) policy() fencing.Policy {
	p := s.Policy
	if p.Mode == fencing.Observe {
		p.Mode = fencing.Confirm
	}
	return p
}

// given is what stories begin with, as a scenario has it.
func (s *Seen) initialState() (string, error) {
	o := s.Observation
	o.Sources = slices.Clone(o.Sources)
	for i := range o.Sources {
		src := &o.Sources[i]
		src.Earlier, src.Reading = split(withoutRawOn(s.Ways[i].Readings))
	}
	if o.Workloads.NothingToMove() {
		o.Workloads.Leaving = append(o.Workloads.Leaving, assumedPod)
		o.Workloads.Attachments = append(o.Workloads.Attachments, assumedVolume)
		o.Workloads.Volumes = append(o.Workloads.Volumes, fencing.Volume{Name: assumedVolume, Users: []fencing.VolumeUser{{Pod: assumedPod, Running: true, Tolerates: 5 * time.Minute}}})
	}
	return scenario.Given("The state that nodefence rehearse "+o.Node.Name+" observed, and what would happen if the node failed now.", journal.Input{Policy: s.policy(), Observation: atMidnight(o)})
}

// short leaves out the raw answers of machines that are on: in a story they are off.
func withoutRawOn(readings []fencing.Reading) []fencing.Reading {
	all := slices.Clone(readings)
	for i := range all {
		if all[i].Power == fencing.On {
			all[i].Raw = ""
		}
	}
	return all
}

// A node on which nothing has to move is not tainted. So that there is something to see, it has these.
const (
	assumedPod    = "assumed/pod"
	assumedVolume = "assumed-volume"
)

// begin gives the commands that begin a story.
func (s *Seen) failureCommands(f Failure) string {
	pods := s.podsLeave()
	var b strings.Builder
	fmt.Fprintf(&b, "live-on grace=%s renewed-every=%s pods-leave=%s volumes-leave=%s\n", s.GracePeriod, max(s.RenewedEvery.Round(time.Second), time.Second), pods, pods+detachedAfter)
	for _, w := range s.Ways {
		if w.Access.OfChassis && !w.ChassisOn {
			fmt.Fprintf(&b, "also %s chassis=On\n", w.Provider)
		}
		if w.NeedsPowerOff(s.policy()) && w.Access.PowerOff == fencing.Denied {
			fmt.Fprintf(&b, "poweroff %s fails=%s why=%s\n", w.Provider, fencing.Forbidden, strings.Join(strings.Fields("the account lacks permission: "+w.Access.Account), "_"))
		}
	}
	fmt.Fprintln(&b, commands[f])
	if back := s.leaderlessFor(); back > 0 {
		fmt.Fprintf(&b, "crash back=%s standby=%t\n", back, !s.LeaderAlone)
	}
	return b.String()
}

// longest is how long a story goes on in which nothing is released: by then all that the policy has is over.
func (s *Seen) maxDuration() time.Duration {
	p := &s.Policy
	return 10*time.Minute + s.leaderlessFor() + s.GracePeriod + p.Hold + p.HoldDomain + p.PowerOffAfter + 2*p.StartWithin + time.Duration(p.PowerOffAttempts)*p.PowerOffRetry
}

// play has the failure happen, and what follows.
func (s *Seen) simulate(f Failure) (Story, error) {
	given, err := s.initialState()
	if err != nil {
		return Story{}, err
	}
	w := scenario.New()
	if _, err := w.Exec(given + s.failureCommands(f)); err != nil {
		return Story{}, fmt.Errorf("run the scenario: %w", err)
	}
	rec := &recorder{seen: s, story: Story{Failure: f}, began: w.Facts().Now, before: w.Facts()}
	rec.add("Failure", "%s", descriptions[f])
	w.Watch(rec.record)
	w.Pass(s.maxDuration(), rec.observe)
	rec.end()
	rec.story.picture = inspect.Picture(&rec.kase, rec.before.Now)
	rec.story.picture.Now, rec.story.picture.Clock = time.Time{}, "elapsed"
	return rec.story, nil
}

// longer is how much longer a scenario goes on than its story, so that another setting shows what it does.
const scenarioMargin = 6 * time.Minute

// Scenario gives both stories as a file that nodefence simulate plays to the same end.
func (r *Rehearsal) Scenario() (string, error) {
	given, err := r.seen.initialState()
	if err != nil {
		return "", err
	}
	var commands strings.Builder
	commands.WriteString(given)
	for i := range r.Stories {
		s := &r.Stories[i]
		last := time.Duration(s.Moments[len(s.Moments)-1].After) * time.Second
		fmt.Fprintf(&commands, "%srun %s\nshow\n----\n\n", r.seen.failureCommands(s.Failure), (last + scenarioMargin).Truncate(time.Minute))
	}
	var played strings.Builder
	_, err = scenario.Run(strings.NewReader(commands.String()), &played)
	return strings.TrimSuffix(played.String(), "\n"), err
}

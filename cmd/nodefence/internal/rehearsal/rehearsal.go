package rehearsal

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/fencing"
)

// Rehearsal describes what would happen if a node failed now. Its JSON form is stable: fields are
// added, never renamed.
type Rehearsal struct {
	Node  string    `json:"node"`
	Group string    `json:"group"`
	Mode  string    `json:"mode"`
	At    time.Time `json:"at"`
	// Played is the simulated mode: the group's, or Confirm instead of Observe.
	Played string `json:"played"`
	// Good is set if the workloads would fail over after every failure that the mode covers.
	Good    bool      `json:"good"`
	Stories []Story   `json:"stories"`
	Machine []Machine `json:"machine"`
	// Warnings lists risks that Stories does not show.
	Warnings []string `json:"warnings,omitempty"`
	// LeaseRenewedEvery is the observed heartbeat interval, in seconds.
	LeaseRenewedEvery int `json:"leaseRenewedEvery"`
	// Assumed lists the assumptions.
	Assumed []string `json:"assumed"`
	// Loss is the impact of a power loss, if known.
	Loss *impact.Loss `json:"loss,omitempty"`
	// StorageFence says whether a storage fence covers the node, if its group fences storage.
	StorageFence *v1alpha1.MachineStorage `json:"storageFence,omitempty"`

	collected *Collected
}

// Machine summarises one provider's readings.
type Machine struct {
	Provider string `json:"provider"`
	Driver   string `json:"driver,omitempty"`
	Address  string `json:"address,omitempty"`
	// Readings counts the queries, and Failed those that failed.
	Readings int    `json:"readings"`
	Failed   int    `json:"failed"`
	Power    string `json:"power,omitempty"`
	Identity string `json:"identity,omitempty"`
	// Milliseconds is the duration of the slowest reading.
	Milliseconds int64 `json:"milliseconds,omitempty"`
	// PowerOff is the account's permission to power off, if needed and known.
	PowerOff string `json:"powerOff,omitempty"`
	// TrustedUntil is when the provider's certificate expires, if expiry is checked.
	TrustedUntil *time.Time `json:"trustedUntil,omitempty"`
	// Reason and Message describe a current or upcoming problem.
	Reason  fencing.Reason `json:"reason,omitempty"`
	Message string         `json:"message,omitempty"`

	// onlyRecordDiffers is that of the fencing.Fenceability.
	onlyRecordDiffers bool
}

// Of simulates both failures from the collected data.
func Of(collected Collected) (*Rehearsal, error) {
	p := collected.policy()
	r := &Rehearsal{
		Node: collected.Observation.Node.Name, Group: p.Group, Mode: collected.Policy.Mode.String(), Played: p.Mode.String(), At: collected.Observation.Now,
		LeaseRenewedEvery: int(collected.RenewedEvery.Round(time.Second).Seconds()), Assumed: collected.assumed(), StorageFence: collected.storage, collected: &collected,
	}
	for _, f := range []Failure{PowerLoss, Hang} {
		s, err := collected.simulate(f)
		if err != nil {
			return nil, err
		}
		r.Stories = append(r.Stories, s)
	}
	r.Good = r.Stories[0].Released && (p.Mode != fencing.Fence || r.Stories[1].Released)
	for _, path := range collected.Paths {
		r.Machine = append(r.Machine, path.machine(p))
		if _, newest := split(path.Readings); newest != nil {
			if why := config.WhyLongWindow(p, path.Source, path.driver, *newest); why != "" {
				r.Warnings = append(r.Warnings, "The "+why+".")
			}
		}
	}
	if p.PowerOffWhenSilent && collected.portProblem != "" {
		r.Warnings = append(r.Warnings, "powerOff.whenSilent has no effect on this node, because "+collected.portProblem+".")
	}
	if collected.LeaderAlone {
		r.Warnings = append(r.Warnings, "The only nodefence replica runs on this node. If the node fails, nothing is fenced until Kubernetes restarts that replica elsewhere. Run a second replica on another node.")
	}
	return r, nil
}

// EstimateLoss sets Loss from a snapshot of the cluster.
func (r *Rehearsal) EstimateLoss(s *impact.Snapshot) error {
	if power := &r.Stories[0]; power.Released {
		s.SetRecovery(r.Node, impact.Recovery{Seconds: power.ReleasedAfter, Basis: impact.Policy})
	}
	loss, err := s.Lose(r.Node)
	if err != nil {
		return err
	}
	r.Loss = &loss
	return nil
}

func (path *PathReadings) machine(p fencing.Policy) Machine {
	m := Machine{Provider: path.Provider, Readings: len(path.Readings), PowerOff: path.Access.PowerOff.String()}
	if !path.Access.TrustedUntil.IsZero() {
		m.TrustedUntil = &path.Access.TrustedUntil
	}
	shown := fencing.Reading{}
	for _, r := range path.Readings {
		m.Driver, m.Address = r.Driver, r.Address
		m.Milliseconds = max(m.Milliseconds, r.AnsweredAt.Sub(r.AskedAt).Milliseconds(), 1)
		if r.Failed() {
			m.Failed++
		}
		if !shown.Failed() { // show the first failure, or else the last reading
			shown = r
		}
	}
	match, _ := path.Expected.Match(shown.Identity)
	if len(path.Readings) > m.Failed {
		m.Power, m.Identity = shown.Summary(), match.String()
	}
	judged := fencing.JudgeFenceability(p, path.Source, shown, path.Access)
	m.Reason, m.Message = judged.Reason, judged.Message
	m.onlyRecordDiffers = judged.OnlyRecordDiffers
	return m
}

// assumed lists the simulation's assumptions.
func (c *Collected) assumed() []string {
	all := []string{
		"The nodefence leader uses this configuration.",
		"The machine fails just after the kubelet renews its Lease. This is the worst case, and failover is usually a few seconds faster.",
		"The provider keeps responding as it did in this rehearsal, and reports Off as soon as the machine is off. A BMC that loses power together with its machine does neither.",
		fmt.Sprintf("Kubernetes deletes the pods of a tainted node within %d s, and detaches their volumes within another %d s.", int(impact.PodDeletion(c.Policy.Fast).Seconds()), int(detachedAfter.Seconds())),
	}
	if c.fencesSilentHost() {
		all = append(all, "The leader can reach the kubelets' ports, and the hang silences this one (powerOff.whenSilent). If only the kubelet stops, the usual waits apply.")
	}
	if c.policy().Mode == fencing.Fence {
		all = append(all, "A power-off takes 3 s. Add the rest to the time after a hang if your platform is slower; OpenStack waits 60 s for a hung guest.")
	}
	if !c.GraceKnown {
		all = append(all, fmt.Sprintf("Kubernetes marks an unresponsive node NotReady after %s, the default of this version. If your kube-controller-manager uses another value, pass it with --grace-period.", c.GracePeriod))
	}
	if c.Observation.Workloads.NothingToMove() {
		all = append(all, "A pod with a volume runs on the node. At present the node has nothing to fail over, so nodefence would take no action.")
	}
	for _, path := range c.Paths {
		if path.Access.OfChassis && !path.ChassisAlwaysOn {
			all = append(all, path.Provider+": the chassis still reports On when the machine is off, which is known behavior for this vendor.")
		}
		if path.NeedsPowerOff(c.policy()) && path.Access.PowerOff == fencing.PermissionUnknown {
			all = append(all, path.Provider+": the account has permission to power the machine off. This cannot be verified without powering it off.")
		}
	}
	if c.MachineStoreError != "" {
		all = append(all, "nodefence has no earlier record of the machine. The FencingMachines could not be read: "+c.MachineStoreError)
	}
	return all
}

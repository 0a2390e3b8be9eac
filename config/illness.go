package config

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/nodefence/nodefence/fencing"
)

// Illness configures the handling of degraded nodes, which are running but have a problem.
type Illness struct {
	// Signs are the Node conditions that mark a node as degraded. Any one of them is enough. Default: none.
	Signs []Sign `json:"signs,omitempty"`
	// Drain cordons a degraded node and evicts its pods. It requires the permissions in `config/rbac/drain`. Default:
	// false.
	Drain bool `json:"drain"`
	// PowerOff applies `powerOff.whenBroken` to a `Ready` node that nodefence has cordoned, if its kubelet fails to stop a stateful
	// pod. It requires that setting and `drain`. See [A broken node that stays Ready](unattended-failover.md#a-broken-node-that-stays-ready).
	// Default: false.
	PowerOff bool `json:"powerOff"`
	// MaxNodes is the maximum number of nodes that nodefence keeps cordoned in the whole cluster. At least 1.
	// Default: 1.
	MaxNodes int `json:"maxNodes"`
	// WellFor is how long a node must be `Ready` and free of all signs to count as healthy again, 10s to 24h.
	// Default: 10m.
	WellFor metav1.Duration `json:"wellFor"`
}

// Sign is a Node condition that marks the node as degraded if it persists.
type Sign struct {
	// Condition is the condition type, such as `ReadonlyFilesystem`. `Ready` is not allowed. Required.
	Condition string `json:"condition"`
	// Status is the status to match: `"True"`, `"False"` or `"Unknown"`. Required.
	Status string `json:"status"`
	// For is how long the condition must have that status, 10s to 24h. Required.
	For metav1.Duration `json:"for"`
}

func defaultIllness() Illness {
	return Illness{MaxNodes: 1, WellFor: metav1.Duration{Duration: 10 * time.Minute}}
}

// DegradedPolicy returns the group's rules for degraded nodes.
func (g *Group) DegradedPolicy() fencing.DegradedPolicy {
	i := g.Illness
	rules := fencing.DegradedPolicy{Group: g.Name, Mode: g.Mode, IgnoreClaims: g.LeaveAlone.IgnoreClaims, Drain: i.Drain, PowerOff: i.PowerOff, MaxNodes: i.MaxNodes, WellFor: i.WellFor.Duration}
	for _, s := range i.Signs {
		rules.Signs = append(rules.Signs, fencing.Sign{Condition: s.Condition, Status: s.Status, For: s.For.Duration})
	}
	return rules
}

func validateIllness(g *Group, p *problems) {
	i, path := g.Illness, join(g.path, "illness")
	lasts := func(at string, d metav1.Duration) {
		if d.Duration < 10*time.Second || d.Duration > 24*time.Hour {
			p.add(at, "is %s, but must be between 10s and 24h", d.Duration)
		}
	}
	lasts(join(path, "wellFor"), i.WellFor)
	if i.MaxNodes < 1 {
		p.add(join(path, "maxNodes"), "is %d, but must be at least 1", i.MaxNodes)
	}
	if i.Drain && len(i.Signs) == 0 {
		p.add(join(path, "drain"), "is set, but there are no signs; add a condition under signs")
	}
	if i.PowerOff && (!i.Drain || !g.PowerOff.WhenBroken) {
		p.add(join(path, "powerOff"), "is set, but requires both illness.drain and powerOff.whenBroken")
	}
	for n, s := range i.Signs {
		at := index(join(path, "signs"), n)
		lasts(join(at, "for"), s.For)
		switch {
		case s.Condition == "Ready":
			p.add(join(at, "condition"), "is Ready, which nodefence always watches; use another condition")
		case len(validation.IsQualifiedName(s.Condition)) > 0:
			p.add(join(at, "condition"), "is %q, but must be a condition type, such as ReadonlyFilesystem", clip(s.Condition))
		case !slices.Contains([]string{"True", "False", "Unknown"}, s.Status):
			p.add(join(at, "status"), `is %q, but must be "True", "False" or "Unknown"`, clip(s.Status))
		case s.Status == "False" && slices.Contains([]string{"MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable"}, s.Condition):
			p.add(join(at, "status"), `is "False", which is the status of %s on every healthy node; use "True"`, s.Condition)
		}
	}
}

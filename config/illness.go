package config

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/nodefence/nodefence/fencing"
)

// Illness says what is done about nodes that run and are not well.
type Illness struct {
	// Signs make a node ill, each by itself. Default: none.
	Signs []Sign `json:"signs,omitempty"`
	// Drain cordons an ill node and evicts its pods. It needs the permissions of config/rbac/drain. Default: false.
	Drain bool `json:"drain"`
	// MaxNodes is how many nodes of the whole cluster nodefence may keep cordoned. At least 1. Default: 1.
	MaxNodes int `json:"maxNodes"`
	// WellFor is how long a node must be Ready and without a sign to be well again, 10s to 24h. Default: 10m.
	WellFor metav1.Duration `json:"wellFor"`
}

// Sign is a condition of a Node that lasts.
type Sign struct {
	// Condition is its type, other than Ready. Required.
	Condition string `json:"condition"`
	// Status is "True", "False" or "Unknown". Required.
	Status string `json:"status"`
	// For is how long, 10s to 24h. Required.
	For metav1.Duration `json:"for"`
}

func defaultIllness() Illness {
	return Illness{MaxNodes: 1, WellFor: metav1.Duration{Duration: 10 * time.Minute}}
}

// IllnessRules gives the group's illness as decisions need it.
func (g *Group) IllnessRules() fencing.Illness {
	i := g.Illness
	rules := fencing.Illness{Group: g.Name, Mode: g.Mode, IgnoreClaims: g.LeaveAlone.IgnoreClaims, Drain: i.Drain, MaxNodes: i.MaxNodes, WellFor: i.WellFor.Duration}
	for _, s := range i.Signs {
		rules.Signs = append(rules.Signs, fencing.Sign{Condition: s.Condition, Status: s.Status, For: s.For.Duration})
	}
	return rules
}

func validateIllness(i Illness, path string, p *problems) {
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
		p.add(join(path, "drain"), "is set, but there are no signs: name a condition")
	}
	for n, s := range i.Signs {
		at := index(join(path, "signs"), n)
		lasts(join(at, "for"), s.For)
		switch {
		case s.Condition == "Ready":
			p.add(join(at, "condition"), "is Ready, which nodefence watches in any case: name another")
		case len(validation.IsQualifiedName(s.Condition)) > 0:
			p.add(join(at, "condition"), "is %q, which is no type of a condition, such as KernelDeadlock", clip(s.Condition))
		case !slices.Contains([]string{"True", "False", "Unknown"}, s.Status):
			p.add(join(at, "status"), `is %q, but must be "True", "False" or "Unknown"`, clip(s.Status))
		case s.Status == "False" && slices.Contains([]string{"MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable"}, s.Condition):
			p.add(join(at, "status"), `is "False", as %s is on every healthy node: write "True"`, s.Condition)
		}
	}
}

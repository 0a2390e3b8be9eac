package fleet

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Configured is the Fleet that the configuration in force describes.
type Configured struct {
	// Store holds the configuration in force.
	Store *config.Store
	// Secrets reads Secrets on demand, so that a rotated one counts at once.
	Secrets config.SecretGetter
}

// View is the part of a Node that the configuration looks at.
func View(n *corev1.Node) config.NodeView {
	return config.NodeView{Name: n.Name, Labels: n.Labels, Annotations: n.Annotations, ProviderID: n.Spec.ProviderID, SystemUUID: n.Status.NodeInfo.SystemUUID}
}

// Assign says how the node is to be handled.
func (f Configured) Assign(n *corev1.Node) Assignment {
	view := View(n)
	group, err := f.Store.Load().Group(view)
	if err != nil {
		// Two groups claim it: neither's policy is taken, and people are told.
		p := fencing.DefaultPolicy()
		p.Mode = fencing.Observe
		return Assignment{Managed: true, Policy: p, Problem: err.Error()}
	}
	if group == nil {
		return Assignment{}
	}
	a := Assignment{Managed: true, Policy: group.Policy()}
	for _, w := range group.Ways() {
		way := f.way(w, view)
		// Two providers may reach one address by different means, such as two fence agents. Each needs its own record.
		if way.Path != "" && slices.ContainsFunc(a.Ways, func(other Way) bool { return other.Path == way.Path }) {
			way.Path += " " + way.Provider
		}
		a.Ways = append(a.Ways, way)
	}
	return a
}

// Illness gives what the node's group says of it. Nothing is changed on a node of two groups; one that is in none has no
// signs, so that a cordon of ours ends.
func (f Configured) Illness(n *corev1.Node) fencing.Illness {
	group, err := f.Store.Load().Group(View(n))
	switch {
	case err != nil:
		return fencing.Illness{Mode: fencing.Observe}
	case group == nil:
		return fencing.Illness{Mode: fencing.Confirm}
	}
	return group.IllnessRules()
}

// Budget gives the limits of the configuration in force.
func (f Configured) Budget() fencing.Budget { return f.Store.Load().Budget.Limits() }

// Records gives those of the configuration in force.
func (f Configured) Records() config.Records { return f.Store.Load().Records }

// HasGroup looks into the configuration in force.
func (f Configured) HasGroup(name string) bool {
	return slices.ContainsFunc(f.Store.Load().Groups, func(g config.Group) bool { return g.Name == name })
}

func (f Configured) way(w *config.Way, view config.NodeView) Way {
	out := Way{Source: w.Source()}
	m, err := w.Machine(view)
	if err != nil {
		out.Unaddressed = err.Error()
		return out
	}
	out.Expected, out.Driver, out.Address, out.Endpoint = m.Expected, w.Provider().Driver(), m.Address+m.System, m.Address
	address := config.SameAddress(out.Address)
	out.Path = w.Provider().DriverName + " " + strings.TrimSpace(address)
	if managed, ok := out.Driver.(providers.Managed); !out.Supply && !out.Watchdog && (!ok || managed.ManagedBy() == "") {
		out.Host, _, _ = strings.Cut(address, " ")
	}
	out.Machine = func(ctx context.Context) (providers.Machine, error) {
		var err error
		m := m
		m.Credentials, err = w.Provider().Credentials(ctx, f.Secrets)
		return m, err
	}
	return out
}

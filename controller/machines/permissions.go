package machines

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// An alert must not recommend a power-off that the account lacks. The periodic check tests that permission only in mode Fence,
// because a read-only account would leave a denied login or call in the provider's audit log each time. In mode Confirm, one
// reading tests it when a case finds the machine running. A request tests a denied permission again.

// permissions has the tests of the open cases, by node and provider.
type permissions struct {
	mu     sync.Mutex
	byNode map[string]map[string]*permission
}

// permission is the state of one path's test.
type permission struct {
	// caseName and request are the case and the last request for which a test was started.
	caseName, request string
	// due is set until a reading begins the test.
	due bool
	// deniedAt and deniedWhy are as in fencing.Source.
	deniedAt  time.Time
	deniedWhy string
}

// AddPermissions adds the denied power-offs to the observation's sources, and starts the tests that are due.
func (pr *Prober) AddPermissions(o *fencing.Observation, kase *fencing.Case, assignment fleet.Assignment) {
	for _, provider := range pr.updatePermissions(o, kase, assignment.Policy.Mode) {
		pr.Read(o.Node.Name, assignment, provider)
	}
}

func (pr *Prober) updatePermissions(o *fencing.Observation, kase *fencing.Case, mode fencing.Mode) (due []string) {
	node, all := o.Node.Name, pr.permissions
	all.mu.Lock()
	defer all.mu.Unlock()
	if kase.State != fencing.Suspected && kase.State != fencing.PoweringOffMachine {
		delete(all.byNode, node)
		return nil
	}
	if all.byNode[node] == nil {
		all.byNode[node] = map[string]*permission{}
	}
	request := slices.IndexFunc(o.Requests, func(r fencing.Request) bool { return r.Kind == fencing.RequestPowerOff })
	for i := range o.Sources {
		s := &o.Sources[i]
		if s.ReadOnly || s.Watchdog {
			continue
		}
		p := all.byNode[node][s.Provider]
		if p == nil {
			p = &permission{deniedAt: pr.deniedInSurvey(node, s)}
			all.byNode[node][s.Provider] = p
		}
		if mode == fencing.Confirm && p.caseName != kase.Name && mayAdvisePowerOff(kase) {
			p.caseName, p.due = kase.Name, true
		}
		if request >= 0 && p.request != o.Requests[request].ID && !p.deniedAt.IsZero() {
			p.request, p.due = o.Requests[request].ID, true
		}
		if p.due {
			due = append(due, s.Provider)
		}
		s.DeniedAt, s.DeniedWhy = p.deniedAt, p.deniedWhy
	}
	return due
}

// mayAdvisePowerOff reports whether the case is heading for an alert that recommends a power-off.
func mayAdvisePowerOff(c *fencing.Case) bool {
	on := c.Verdict.Kind == fencing.Running || c.Verdict.Reason == fencing.ReasonTransitional
	failed := c.Live || !c.NotReadySince.IsZero()
	return (on && failed || c.Verdict.Kind == fencing.VerdictSuspended) && c.Hold.Reason != fencing.ReasonStorm
}

// deniedInSurvey returns the time of the last periodic check if that found the power-off denied, or zero.
func (pr *Prober) deniedInSurvey(node string, s *fencing.Source) time.Time {
	known, _ := pr.Memory.Machines.Get(node)
	if known.CheckedAt == nil || known.ForSource(*s).PowerOff != fencing.Denied.String() {
		return time.Time{}
	}
	return known.CheckedAt.UTC()
}

// askAndTest takes a reading, which also tests the permission to power off if that is due.
func (pr *Prober) askAndTest(ctx context.Context, node string, path fleet.ManagementPath) fencing.Reading {
	p := pr.permissions.begin(node, path.Provider)
	if p == nil {
		return pr.TakeReading(ctx, path, path.Driver.Read)
	}
	var access fencing.Access
	r := pr.TakeReading(ctx, path, func(ctx context.Context, m providers.Machine) (r fencing.Reading) {
		r, access = providers.Inspect(ctx, path.Driver, m, true)
		return r
	})
	pr.permissions.mu.Lock()
	defer pr.permissions.mu.Unlock()
	if access.PowerOff == fencing.Denied {
		p.deniedAt, p.deniedWhy = pr.Clock.Now(), providers.Sanitize(access.Account)
	} else if !r.Failed() {
		p.deniedAt, p.deniedWhy = time.Time{}, ""
	}
	return r
}

// begin returns the path's test if it is due, or nil.
func (all *permissions) begin(node, provider string) *permission {
	all.mu.Lock()
	defer all.mu.Unlock()
	p := all.byNode[node][provider]
	if p == nil || !p.due {
		return nil
	}
	p.due = false
	return p
}

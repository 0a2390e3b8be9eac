package simulation

import (
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab"
)

// fencesOnRequest allows for the node's grace period, the request and the proof.
var fencesOnRequest = expectation{powersOff, 2 * time.Minute, mayPage}

// fenceRows are hangs that an operator ends with nodefence fence. If a watchdog has reset the machine and the BMC reports that, nodefence
// refuses the request, and the node returns after its boot.
var fenceRows = []faultRow{{
	name: "fence", title: "The machine hangs, and you run `fence`",
	inject: func(p *product) { p.hangKernel(); p.fenceOnceNotReady(false, nil) }, lasts: minutes(2, 3),
	confirm: fencesOnRequest, withReportedWatchdog: byMode{confirm: waitsForBoot, guide: fencesOnRequest},
}, {
	name: "fence-power-on", title: "The machine hangs, and you run `fence --power-on`",
	inject: func(p *product) { p.hangKernel(); p.fenceOnceNotReady(true, nil) }, lasts: minutes(2, 3),
	confirm: fencesOnRequest, withReportedWatchdog: byMode{confirm: waitsForBoot, guide: fencesOnRequest},
}, {
	name: "fence-power-on-handover", title: "The machine hangs, you run `fence --power-on`, and the leader then changes",
	inject: func(p *product) { p.hangKernel(); p.fenceOnceNotReady(true, (*product).stopLeader) }, lasts: minutes(2, 3),
	confirm: fencesDespiteHandover, withReportedWatchdog: byMode{confirm: waitsForBoot, guide: fencesDespiteHandover},
}}

// fencesDespiteHandover allows for a lost result of the power-off, after which the long proof window can apply.
var fencesDespiteHandover = expectation{powersOff, fencesOnRequest.deadline + 3*time.Minute, mayPage}

// requestRows are the requests alone, which the histories add to other faults.
var requestRows = []faultRow{
	{name: "request-power-off", inject: func(p *product) { p.fenceOnceNotReady(false, nil) }, repair: func(*product) {}},
	{name: "request-power-on", inject: func(p *product) { p.fenceOnceNotReady(true, nil) }, repair: func(*product) {}},
}

// fenceRequest is an operator's request to power a machine off.
type fenceRequest struct {
	name    string
	powerOn bool
	// at is the time of the request, and boot the machine's boot then.
	at   time.Time
	boot int
	// cancelled is set by a pause, or by a heartbeat after the request.
	cancelled bool
	// obeyedAt is the time of nodefence's first power-off after the request, or zero. restarted is set if the machine booted before that.
	obeyedAt  time.Time
	restarted bool
}

// fenceOnceNotReady requests a power-off if the target becomes unresponsive within 3 minutes while its machine is on. then, if set,
// follows within 25 seconds of the request.
func (p *product) fenceOnceNotReady(powerOn bool, then func(*product)) {
	node, ends := p.target(), time.Now().Add(3*time.Minute)
	delay := p.between(time.Second, 25*time.Second)
	p.repeat(5*time.Second, func() bool {
		s, n := p.servers[node], p.node(node)
		unresponsive := n != nil && ready(n) == corev1.ConditionUnknown && !p.kubelets[node].running
		if !unresponsive || !s.hasPower() || p.outOfService(node) || p.apiState() != apiUp {
			return time.Now().Before(ends)
		}
		spec := v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: node, PowerOn: powerOn}
		if lease, err := p.api.get(leasesResource, corev1.NamespaceNodeLease, node); err == nil { // The CLI sets it too, so that no clocks are compared.
			spec.LeaseRenewedAt = lease.(*coordinationv1.Lease).Spec.RenewTime
		}
		name := p.createRequest(spec)
		s.fenceRequests = append(s.fenceRequests, &fenceRequest{name: name, powerOn: powerOn, at: time.Now(), boot: s.boot()})
		if then != nil {
			p.scheduleIn(delay, func() { then(p) })
		}
		return false
	})
}

func (s *server) hasPower() bool { return s.State().Power != lab.Off }

// fencesOf returns the requests about the node's current failure whose answer is among those given.
func (p *product) fencesOf(node string, answers ...string) []*fenceRequest {
	return slices.DeleteFunc(slices.Clone(p.servers[node].fenceRequests), func(r *fenceRequest) bool {
		return !slices.Contains(answers, p.requestStatus(r.name).Answer)
	})
}

// wantsPowerOn reports whether the operator wants the machine started after nodefence's power-off.
func (p *product) wantsPowerOn(node string) bool {
	granted := p.fencesOf(node, v1alpha1.RequestGranted)
	if len(granted) == 0 {
		return p.powersOn(node)
	}
	plain := slices.ContainsFunc(granted, func(r *fenceRequest) bool { return !r.powerOn })
	return !plain && !granted[len(granted)-1].cancelled
}

// requestLapsed reports whether the newest granted request had expired before the power-off, or the machine had restarted. nodefence
// then owes no power-on. It may still send one, because it cannot see every restart.
func (p *product) requestLapsed(node string) bool {
	granted := p.fencesOf(node, v1alpha1.RequestGranted)
	if len(granted) == 0 {
		return false
	}
	newest := granted[len(granted)-1]
	return newest.restarted || newest.obeyedAt.Sub(newest.at) > fencing.RequestLasts
}

package simulation

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/fenceagent"
)

// These tests run the real fenceagent driver. They are not parallel, because a program cannot be started while a process that
// another test is forking still has it open for writing.

// outletAgent reports a plug as off if its directory has a file of that name.
const outletAgent = `#!/bin/sh
while IFS='=' read -r key value; do case $key in action) action=$value;; plug) plug=$value;; esac; done
if [ "$action" = metadata ]; then
echo '<resource-agent name="fence_lab"><parameters><parameter name="action"/><parameter name="ip"/><parameter name="plug"/>
<parameter name="username"/><parameter name="password"/></parameters>
<actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/></actions></resource-agent>'
exit 0
fi
if [ "$action" = off ]; then : > "${0%/*}/$plug"; exit 0; fi
if [ "$action" = on ]; then exec /bin/rm -f "${0%/*}/$plug"; fi
if [ -e "${0%/*}/$plug" ]; then echo Status: OFF; exit 2; fi
echo Status: ON
`

// switchedPDU has a plug for each node.
type switchedPDU struct {
	p *product
	// dir contains the agent.
	dir string
	// latency is the time per run. The agent's process takes no simulated time, so the driver's own queue never fills.
	// sessions stands in for it, but serves in order of arrival.
	latency  time.Duration
	sessions chan struct{}
	runs     atomic.Int64
	// starting counts the readings that began in the last 200 ms, and bursts those that began as the fifth or later of them.
	starting, bursts atomic.Int64
}

func newSwitchedPDU(p *product, latency time.Duration) *switchedPDU {
	u := &switchedPDU{p: p, dir: p.t.TempDir(), latency: latency, sessions: make(chan struct{}, 8)}
	p.must(os.WriteFile(filepath.Join(u.dir, "fence_lab"), []byte(outletAgent), 0o700))
	return u
}

// pduDriver adds the PDU's latency to the real driver.
type pduDriver struct {
	providers.Driver
	providers.Costly
	pdu *switchedPDU
}

func (d pduDriver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	if d.pdu.starting.Add(1) > 4 {
		d.pdu.bursts.Add(1)
	}
	time.AfterFunc(200*time.Millisecond, func() { d.pdu.starting.Add(-1) })
	d.pdu.serve(ctx)
	askedAt := time.Now().Add(-d.pdu.latency)
	if _, err := os.Stat(filepath.Join(d.pdu.dir, m.System)); err == nil {
		d.pdu.serve(ctx) // With an SNMP agent, an Off also needs the list of outlets.
	}
	r := d.Driver.Read(ctx, m)
	r.AskedAt = r.AskedAt.Add(-time.Since(askedAt)) // A reading dates from the start of its first run.
	return r
}

// serve takes the time of one run.
func (u *switchedPDU) serve(ctx context.Context) {
	select {
	case u.sessions <- struct{}{}:
		u.runs.Add(1)
		time.Sleep(u.latency)
		<-u.sessions
	case <-ctx.Done():
	}
}

// configure gives the running replicas a configuration, to which it adds the provider "pdu".
func (u *switchedPDU) configure(text string) {
	p := u.p
	text = strings.Replace(text, "\nproviders:\n", "\nproviders:\n- {name: pdu, driver: fenceagent, credentials: {secret: {namespace: nodefence, name: bmc}}, "+
		"options: {agent: fence_lab, directory: '"+u.dir+"'}}\n", 1)
	for _, r := range p.runningReplicas() {
		drivers := p.drivers(r.process)
		drivers["fenceagent"] = func(s providers.Settings) (providers.Driver, error) {
			s.Now = r.process.now
			d, err := fenceagent.New(s)
			if err != nil {
				return nil, err
			}
			return pduDriver{d, d.(providers.Costly), u}, nil
		}
		c, err := config.Parse([]byte(text), drivers)
		p.must(err)
		r.process.config.Set(c)
		r.process.ctl.Requeue()
	}
	p.run(2 * time.Minute)
}

func (u *switchedPDU) machine() string {
	var nodes []string
	for _, node := range u.p.nodes {
		nodes = append(nodes, fmt.Sprintf("%s: {address: 127.0.3.1, system: '%d'}", node, numberOf(node)))
	}
	return "{nodes: {" + strings.Join(nodes, ", ") + "}}"
}

// addSupplyPath adds outlets to the configuration from init, as the production checklist advises.
func addSupplyPath(p *product, latency time.Duration) *switchedPDU {
	u := newSwitchedPDU(p, latency)
	u.configure(strings.Replace(p.config, "\n  proof:\n", "\n  also: [{provider: pdu, supply: true, machine: "+u.machine()+"}]\n  proof:\n", 1))
	return u
}

// runsPerPlugAndHour measures the agent's runs for some time.
func (u *switchedPDU) runsPerPlugAndHour(d time.Duration) float64 {
	before := u.runs.Load()
	u.p.run(d)
	return float64(u.runs.Load()-before) / float64(len(u.p.nodes)) / d.Hours()
}

// reportOff makes the outlet of node-1 read Off.
func (u *switchedPDU) reportOff() { u.p.must(os.WriteFile(filepath.Join(u.dir, "1"), nil, 0o600)) }

// timePulledPlug cuts the power of node-1 and its BMC, and returns the time until the node is tainted.
func (u *switchedPDU) timePulledPlug(limit time.Duration) time.Duration {
	u.p.t.Helper()
	began := time.Now()
	u.reportOff()
	u.p.unplug()
	u.p.await(limit, "node-1 tainted", func() bool { return u.p.tainted("node-1") })
	return time.Since(began)
}

// Each run of an agent is an interpreter and a login to the PDU, so only the periodic check reads a healthy node's outlet.
func TestIdleOutletsRunFewAgents(t *testing.T) {
	withProduct(t, site{}, func(p *product) {
		u := addSupplyPath(p, 0)
		if got := u.runsPerPlugAndHour(5 * time.Minute); got > 12 {
			p.t.Errorf("got %.0f runs an hour for each plug, want at most one in these 5 minutes", got)
		}
		u.timePulledPlug(70 * time.Second)
	})
}

// Watching these outlets every 5 seconds would need more agents than a provider may run.
func TestPulledPlugFailsOverBehindASlowPDU(t *testing.T) {
	withProduct(t, site{size: 24}, func(p *product) {
		u := addSupplyPath(p, 2*time.Second)
		runs := u.runsPerPlugAndHour(15 * time.Minute)
		if runs < 1 || runs > 5 {
			p.t.Errorf("got %.1f runs an hour for each plug, want about 4", runs)
		}
		if n := u.bursts.Load(); n > 0 {
			p.t.Errorf("got %d readings in bursts, want the periodic check to pace them", n)
		}
		for _, node := range p.nodes {
			if got := p.fenceable(node); got != "True Ready" {
				p.t.Errorf("%s: got Fenceable %q, want True Ready", node, got)
			}
		}
		p.t.Logf("%.1f runs per plug and hour; tainted after %v", runs, u.timePulledPlug(70*time.Second))
	})
}

// An outlet that reads Off while its node runs is found without the power watch, and then proves nothing (S11).
func TestPeriodicCheckFindsAnOutletsFalseOff(t *testing.T) {
	withProduct(t, site{}, func(p *product) {
		addSupplyPath(p, 0).reportOff()
		p.await(25*time.Minute, "OffWhileReady", func() bool { return strings.Contains(p.fenceable("node-1"), "OffWhileReady") })
		p.isolateWithBMC()
		if p.until(4*time.Minute, func() bool { return p.tainted("node-1") }) {
			p.t.Error("a running node was tainted")
		}
	})
}

// If an agent is a group's primary path, proof.watch was set for it.
func TestPrimaryAgentIsWatched(t *testing.T) {
	withProduct(t, site{}, func(p *product) {
		u := newSwitchedPDU(p, 0)
		u.configure("apiVersion: nodefence.io/v1alpha1\nkind: Configuration\nproviders:\ngroups:\n- {name: redfish, selector: {}, provider: pdu, " +
			"mode: Confirm, identity: {allowUnproved: true}, proof: {watch: 1m, hold: 30s}, machine: " + u.machine() + "}\n")
		if got := u.runsPerPlugAndHour(5 * time.Minute); got < 48 {
			p.t.Errorf("got %.0f runs an hour for each plug, want about 60", got)
		}
	})
}

// A takeover leaves a missed reading on an unwatched path too, which requires the long proof window (S1). The new leader's first
// periodic check clears it.
func TestTakeoverIsTroubleForAnUnwatchedOutlet(t *testing.T) {
	for name, c := range map[string]struct{ after, shortest, longest time.Duration }{
		"before the takeover": {20 * time.Second, 2 * time.Minute, 3 * time.Minute},
		"after the check":     {2 * time.Minute, 30 * time.Second, 70 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{}, func(p *product) {
				u := addSupplyPath(p, 0)
				leader := p.replicaOn(p.leaderNode())
				p.killReplica(leader)
				leader.restartsAt = time.Now().Add(time.Hour)
				p.run(c.after)
				if took := u.timePulledPlug(c.longest); took < c.shortest {
					p.t.Errorf("got the taint after %v, want at least %v", took, c.shortest)
				}
			})
		})
	}
}

// The BMC's account may only read, so the outlet stops and starts the machine.
func TestRequestedPowerOnThroughAnOutlet(t *testing.T) {
	withProduct(t, site{readOnly: true}, func(p *product) {
		u := addSupplyPath(p, 0)
		p.hangKernel()
		p.await(3*time.Minute, "held", func() bool { return p.heldFor("node-1") != "" })
		p.createRequest(v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: "node-1", PowerOn: true})
		outletOff := func() bool { _, err := os.Stat(filepath.Join(u.dir, "1")); return err == nil }
		p.await(time.Minute, "the outlet off", outletOff)
		p.unplug()
		p.await(5*time.Minute, "the outlet on", func() bool { return !outletOff() })
		if !p.tainted("node-1") || p.leftOn("node-1") > 0 {
			p.t.Errorf("got a start with %d pods and volumes on the node, want it tainted and empty", p.leftOn("node-1"))
		}
		p.repairAll()
		p.await(10*time.Minute, "back in service", func() bool { return p.schedulable("node-1") })
	})
}

package fencing_test

import (
	"time"

	"pgregory.net/rapid"

	"github.com/nodefence/nodefence/fencing"
)

var lingering = fencing.Workloads{Known: true, Leaving: []string{"db-0"}, Terminating: 1, Lingering: 1}

func (s *stream) changeWorld() {
	o := &s.o
	if s.seldom("renew") {
		o.Lease = o.Lease.Next(fencing.LeaseFacts{Exists: o.Lease.Exists, RenewedAt: o.Now}, o.Now.Add(pick(s, "seen", 0, -2*time.Second)))
	}
	if s.seldom("lease") {
		o.Lease.Exists = !o.Lease.Exists
	}
	if s.seldom("ready") {
		o.Node.Ready = pick(s, "status", fencing.ReadyMissing, fencing.ReadyTrue, fencing.ReadyFalse, fencing.ReadyUnknown, fencing.ReadyUnknown)
	}
	if s.seldom("boot") {
		o.Node.BootID = pick(s, "boot ID", "boot-1", "boot-2", "boot-3", "")
	}
	if s.seldom("another leader") {
		o.Node.NotReadySeenAt = o.Now
	}
	if s.seldom("host") {
		o.Node.HostsController = pick(s, "runs on it", false, true)
	}
	if s.seldom("object") {
		o.Node.Exists = !o.Node.Exists
	}
	if s.seldom("uid") {
		o.Node.UID = pick(s, "UID", "uid-1", "uid-2")
	}
	if s.seldom("paused") {
		o.Node.Paused = pick(s, "why", "", "", "by me")
	}
	if s.seldom("taint") {
		o.Node.Taint = pick(s, "whose", fencing.TaintFacts{}, fencing.TaintFacts{Present: true}, fencing.TaintFacts{Present: true, Case: "n1-other"})
	}
	if s.seldom("claims") {
		o.Node.Claims = pick(s, "claim", nil, []fencing.Claim{{By: "karpenter", Sign: "its taint"}}, []fencing.Claim{{By: "dell-podmon", Sign: "its taint"}})
		o.Node.Cordoned = pick(s, "cordoned", false, true)
		s.p.IgnoreClaims, s.p.HoldCordoned = pick(s, "ignored", nil, []string{"karpenter"}), pick(s, "hold cordoned", false, true)
	}
	if s.seldom("dump") {
		o.Node.DumpSeenAt = o.Now
	}
	if s.seldom("mode") {
		s.p.Mode = pick(s, "new mode", fencing.Observe, fencing.Confirm, fencing.Fence)
	}
	if d := o.Sources[0].Neighbours; d.Off > 0 && d.Healthy > 0 && rapid.IntRange(0, 4).Draw(s.t, "answered") == 4 {
		o.Sources[0].Neighbours.AskedAt = o.Now
	}
	if s.seldom("cluster") {
		o.Cluster.NotReady, o.Cluster.InAction = pick(s, "not Ready", 1, 1, 9), pick(s, "in action", 0, 0, 1)
		o.Cluster.StormSeenAt, s.p.Budget.Cooldown = pick(s, "storm", time.Time{}, o.Now), 10*time.Second
	}
	if s.seldom("blind") {
		o.Cluster.RegainedAt, o.Cluster.Unnoticed = pick(s, "regained", time.Time{}, o.Now), pick(s, "unnoticed", 0, 0, 9)
	}
	if s.seldom("domain") {
		o.Cluster.Domain = pick(s, "in", fencing.DomainFacts{}, fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 2, NotReady: 2}})
	}
	if s.seldom("neighbours") {
		s.drawNeighbours()
	}
	if s.seldom("wrong") {
		o.Sources[0].ContradictedSince = pick(s, "since", time.Time{}, o.Now)
	}
	if s.seldom("expected") {
		x := &o.Sources[pick(s, "whose", 0, len(o.Sources)-1)].Expected
		x.SharedUUID = pick(s, "shared", false, false, true)
		x.UUID = pick(s, "UUID", ourUUID, ourUUID, otherUUID, "")
	}
	if s.seldom("chassis") {
		o.Sources[0].ChassisAlwaysOn = pick(s, "known", false, true)
	}
	if s.seldom("unaddressed") {
		o.Unaddressed = pick(s, "address", "", "", "no group")
	}
	if s.seldom("workloads") {
		o.Workloads = pick(s, "work", fencing.Workloads{}, fencing.Workloads{Known: true}, lingering)
	}
	s.drawRequest()
	if s.apart && rapid.IntRange(0, 9).Draw(s.t, "changes") == 9 {
		s.other = pick(s, "sees", fencing.Off, fencing.On, fencing.Suspended, fencing.Unknown)
	}
	if s.seldom("power") {
		s.power = pick(s, "state", fencing.Off, fencing.Off, fencing.On, fencing.On, fencing.PoweringOff, fencing.Suspended, fencing.Unknown)
		s.reset = pick(s, "reset", time.Time{}, o.Now, at(-9999))
	}
}

// drawNeighbours draws the state of the other machines on the same management path.
func (s *stream) drawNeighbours() {
	asked := pick(s, "asked", time.Time{}, s.o.Now)
	s.o.Sources[0].Neighbours = pick(s, "neighbours", fencing.Neighbours{},
		fencing.Neighbours{SharedPath: "a network", Off: 2, Healthy: 3, AskedAt: asked, On: 2}, fencing.Neighbours{SharedPath: "a network", Off: 2, Healthy: 3, AskedAt: asked, On: 1, FalseOff: 2},
		fencing.Neighbours{SharedPath: "a network", Off: 2, Healthy: 3, AskedAt: asked}, fencing.Neighbours{SharedPath: "a network", Off: 2, Healthy: 1, AskedAt: asked, Pending: 1},
		fencing.Neighbours{SharedPath: "a network", Off: 4}, fencing.Neighbours{SharedPath: "a cloud", Server: true, Off: 4})
}

func (s *stream) read(provider string) *fencing.Reading {
	r := reading(0, s.power)
	r.Provider = provider
	if s.apart && provider == "pdu" {
		r.Power = s.other
	}
	r.AnsweredAt = s.o.Now
	r.AskedAt = s.o.Now.Add(-pick(s, "latency", 0, 100*time.Millisecond, 100*time.Millisecond, 2*time.Second, 9*time.Second))
	r.Hints.LastReset = s.reset
	if s.seldom("failure") {
		r.Failure = fencing.Failure{Kind: pick(s, "kind", fencing.TimedOut, fencing.Unauthorized, fencing.WrongMachine), Message: "because"}
	}
	if s.seldom("conflict") {
		r.Hints.Conflict = "the chassis is On"
	}
	if s.chassis && provider == "bmc" && r.Power == fencing.Off {
		r.Hints.Conflict, r.Hints.ChassisOn = "the chassis is On", true
		r.Hints.Uptime = pick(s, "awake", 0, 0, time.Minute, time.Hour)
	}
	if s.seldom("identity") {
		r.Identity.UUID = pick(s, "answers", "", otherUUID)
	}
	if s.seldom("provider") {
		r.Provider = "somebody"
	}
	if s.seldom("address") {
		r.Address = "https://bmc-2"
	}
	return &r
}

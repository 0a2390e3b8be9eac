package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// storage simulates Ceph's blocklist entry for the node, csi-addons and ceph-csi's own fencing.
type storage struct {
	fences []fencing.StorageFence
	// unmet is a condition that the workloads do not meet, or "".
	unmet string
	// down is set while csi-addons makes no calls.
	down bool
	// refuses is set while the API server rejects the controller's writes of NetworkFences.
	refuses bool
	// driverFences is set if ceph-csi blocklists the node when the taint detaches a volume.
	driverFences bool
	attached     int

	// blocked is set while the entry exists. byDriver is when ceph-csi wrote it, or zero if a NetworkFence did.
	blocked  bool
	byDriver time.Time
	// exposed is set while the machine generation exposedIn has workloads that were failed over on a storage fence.
	exposed   bool
	exposedIn int
	// tampered is set once an operator has changed a NetworkFence.
	tampered bool
	// survivedTaint is the time of the last taint under which the kubelet renewed its Lease behind a storage fence.
	survivedTaint time.Time
}

var storageTarget = fencing.StorageTarget{Class: "rbd", CIDRs: []string{"192.0.2.1/32"}}

const (
	// addonsDelay is how long csi-addons takes to act on a NetworkFence.
	addonsDelay = 2 * time.Second
	// driverCooldown is how long ceph-csi keeps its own entry.
	driverCooldown = 5 * time.Minute
)

// cmdStorage changes the storage system, or acts on the NetworkFences as an operator could.
func (w *World) cmdStorage(a *args) {
	s := &w.storage
	a.string("unmet", &s.unmet)
	a.boolean("driver-fences", &s.driverFences)
	a.boolean("down", &s.down)
	a.boolean("refuses", &s.refuses)
	switch what := a.word(); what {
	case "":
	case "unfenced":
		s.exposed, s.tampered = false, true // nodefence cannot prevent this.
		for i := range s.fences {
			s.fences[i].Lifting, s.fences[i].Done = true, false
		}
	case "deleted":
		s.fences, s.tampered = nil, true
	default:
		a.fail(fmt.Errorf("storage takes unfenced or deleted, not %q", what))
	}
	w.runAddons()
	w.reconcile()
}

// storageFacts returns the controller's view of the storage.
func (w *World) storageFacts() fencing.StorageFacts {
	s := &w.storage
	facts := fencing.StorageFacts{DriverFences: s.driverFences}
	if len(w.policy.StorageFence)+len(w.ctl.stored.Storage.Fences) == 0 {
		return facts
	}
	facts.Known, facts.Fences, facts.StormSeenAt = true, slices.Clone(s.fences), w.all[0].storms.storm.SeenFor("")
	facts.Coverage = &fencing.StorageCoverage{Targets: []fencing.StorageTarget{storageTarget}}
	if s.unmet != "" {
		facts.Coverage.Unmet = []string{s.unmet}
	}
	for _, n := range w.all {
		if n != w && len(n.storage.fences) > 0 && n.now.Sub(n.lease.RenewedAt) < fencing.UnresponsiveAfter {
			facts.Uncounted++
		}
	}
	return facts
}

// writeFences creates the case's fences, or sets them to Unfenced.
func (w *World) writeFences(c fencing.Case, lifting bool) {
	s := &w.storage
	if s.refuses {
		return
	}
	if !lifting && len(s.fences) == 0 {
		w.checkStorageFence(c)
	}
	for _, intended := range c.Storage.Fences {
		f := fencing.StorageFence{Name: intended.Name, StorageTarget: intended.StorageTarget, Case: c.Name, NodeUID: c.Storage.NodeUID, BootID: c.Storage.BootID, SystemUUID: c.Storage.SystemUUID, Lifting: lifting}
		switch i := slices.IndexFunc(s.fences, func(old fencing.StorageFence) bool { return old.Name == f.Name }); {
		case i < 0 && (lifting || !intended.Seen):
			s.fences = append(s.fences, f)
		case i >= 0 && lifting && !s.fences[i].Lifting:
			s.fences[i].Lifting, s.fences[i].Done = true, false
		}
	}
	if rebooted := w.node.BootID != c.Storage.BootID; lifting && !rebooted && w.undetectable(c) && c.Verdict.Kind == fencing.VerdictOff {
		s.exposed = false
	}
	w.runAddons()
	w.reconcileSoon()
}

// runAddons schedules csi-addons' calls for the fences that have no result.
func (w *World) runAddons() {
	if !slices.ContainsFunc(w.storage.fences, func(f fencing.StorageFence) bool { return !f.Done }) {
		return
	}
	w.at(w.now.Add(addonsDelay), "csi-addons", nil, func(w *World) {
		s := &w.storage
		for i := range s.fences {
			if f := &s.fences[i]; !f.Done && !s.down {
				f.Done = true
				w.setBlocked(!f.Lifting, time.Time{})
			}
		}
		w.reconcile()
	})
}

func (w *World) setBlocked(blocked bool, byDriver time.Time) {
	s := &w.storage
	if blocked != s.blocked {
		w.printf("storage %s", map[bool]string{true: "blocks the node", false: "accepts the node"}[blocked])
	}
	if !blocked || !s.blocked { // Ceph keeps the expiry of an existing entry.
		s.blocked, s.byDriver = blocked, byDriver
	}
	if !blocked && s.exposed && w.machine.generation == s.exposedIn {
		w.violation("S19", "the storage accepts writes from a boot whose workloads have failed over")
	}
}

// runStorage does what ceph-csi and the controller do in the background. The driver's pod tolerates the taint, which is
// the worst case.
func (w *World) runStorage() {
	s := &w.storage
	if s.driverFences && w.node.Taint.Present && len(w.work.Attachments) < s.attached {
		w.setBlocked(true, w.now)
	}
	s.attached = len(w.work.Attachments)
	if !s.byDriver.IsZero() && w.now.Sub(s.byDriver) >= driverCooldown && w.machine.alive && !s.down {
		s.exposed = false // A fence on top of an earlier entry of ceph-csi's is a documented limit.
		w.setBlocked(false, time.Time{})
	}
	r := &w.ctl.stored.Storage
	if len(s.fences) > 0 && !r.LiftedAt.IsZero() && !w.ctl.down && !s.refuses {
		s.fences = slices.DeleteFunc(s.fences, func(f fencing.StorageFence) bool { return f.Lifting && f.Done })
	}
}

// checkStorageFence checks that a node loses its storage only if it is unresponsive, and within the budget (S19).
func (w *World) checkStorageFence(c fencing.Case) {
	w.checkExempt(c, "cut off from its storage")
	if w.heartbeating() {
		w.violation("S19", "the node is cut off from its storage while its kubelet is sending heartbeats")
	}
	fenced := 1
	for _, n := range w.all {
		if n != w && n.storage.blocked && n.storage.byDriver.IsZero() && n.ctl.stored.Storage.LiftIntendedAt.IsZero() {
			fenced++
		}
	}
	if limit := w.policy.Budget.Limit(w.clusterFacts().Nodes); fenced > limit {
		w.violation("S6", "%d nodes are cut off from their storage, and the budget allows %d", fenced, limit)
	}
}

// checkStorageProof checks that the blocklist makes a taint safe, and records that it must then stay (S19).
func (w *World) checkStorageProof() {
	s := &w.storage
	if !s.blocked || s.unmet != "" {
		w.violation("S19", "the node is tainted on a storage fence that is not in effect, or does not cover its workloads")
	}
	s.exposed, s.exposedIn = w.sameBootRunning(), w.machine.generation
}

// checkStorageUsable checks that the taint stays for as long as the node is certain to be blocklisted (S10).
func (w *World) checkStorageUsable(c fencing.Case) {
	s := &w.storage
	switch {
	case !s.blocked:
	case s.byDriver.IsZero():
		if len(s.fences)+len(c.Storage.Fences) > 0 { // Otherwise an operator has deleted every trace.
			w.violation("S19", "the taint is removed before the storage fence is lifted")
		}
	case len(c.Requests) > 0:
	case w.now.Sub(s.byDriver) < driverCooldown, w.node.BootID == c.BootID:
		w.violation("S10", "the taint is removed while ceph-csi blocklists the node, or before the node has restarted")
	}
}

func (k *keyMaker) ofStorage(w *World) {
	s, r := &w.storage, &w.ctl.stored.Storage
	k.booleans(s.blocked, s.down, s.refuses, s.driverFences, s.unmet != "", s.exposed && s.exposedIn == w.machine.generation, r.LiftedAt.IsZero(), r.BootID == w.node.BootID)
	k.numbers(len(r.Fences), r.Attached)
	k.times(s.byDriver, r.LiftIntendedAt, r.DetachedAt)
	k.booleans(r.NodeUID == w.node.UID, r.DriverFences)
	for _, f := range r.Fences {
		k.booleans(f.Seen)
		k.times(f.IntendedAt)
	}
	for _, f := range s.fences {
		k.booleans(f.Lifting, f.Done)
	}
}

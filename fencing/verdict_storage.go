package fencing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// withStorageFence lets a storage fence replace a proof that the boot has ended (S19). The verdict's kind stays what the
// providers say about the machine, so that nothing that needs the machine to be off can rest on a fence.
func (c Case) withStorageFence(p Policy, o Observation, v Verdict) Verdict {
	if v.Reason == ReasonStorageFenced { // The stored verdict, for lack of a current reading.
		v = Verdict{Kind: Unverifiable, Reason: ReasonNoReading, Message: "the machine's provider has not responded yet"}
	}
	if v.Kind == VerdictOff && c.State == Tainted && c.Taint.Proof == ProofStorageFenced {
		// A tainted node's machine normally needs no new proof, but this one has never had any.
		untainted := c
		untainted.State = Suspected
		v = untainted.judgeBy(p, o, func(r proofRules) bool { return r.reason != ReasonStorageFenced })
	}
	if v.Kind == VerdictOff || !c.storageFenced(p, &o) {
		return v
	}
	fenced := Verdict{Kind: Unverifiable, Reason: ReasonStorageFenced, Message: c.Storage.describe() + "; " + v.Message}
	if v.Kind.alive() {
		fenced.Kind, fenced.Provider = v.Kind, v.Provider
	}
	return fenced
}

// storageFenced reports whether the case's fences keep the node's current boot from writing to the volumes that move.
func (c Case) storageFenced(p Policy, o *Observation) bool {
	r := &c.Storage
	switch {
	case !r.MayBeInEffect(), !r.LiftIntendedAt.IsZero(), r.NodeUID != o.Node.UID, r.BootID != o.Node.BootID:
		return false
	case c.Taint.on():
		return true // The volumes are moving. fenceLost watches over the fences from here on.
	}
	resumed := !o.Lease.RenewedAt.Equal(c.LeaseRenewedAt) && !o.Lease.Late(o.Now, p.SuspectAfter)
	covers := o.Storage.Coverage
	coverable := o.Storage.Known && covers != nil && len(covers.Unmet) == 0 && len(covers.Targets) > 0
	if resumed || c.Exposure.splitBrain() || !coverable {
		return false
	}
	return !slices.ContainsFunc(covers.Targets, func(t StorageTarget) bool { return !r.has(t) }) &&
		!slices.ContainsFunc(r.Fences, func(f IntendedFence) bool { return c.whyNotInEffect(&o.Storage, f) != "" })
}

// whyNotInEffect says why an intended fence cannot be relied on, or returns "".
func (c Case) whyNotInEffect(s *StorageFacts, intended IntendedFence) string {
	f, exists := s.fence(intended.Name)
	why := ""
	switch {
	case !exists && intended.Seen:
		why = "was deleted"
	case !exists:
		why = "has not been created; see nodefence's log"
	case f.Case != c.Name || !f.equal(intended.StorageTarget):
		why = "was not created for this case, or has been changed"
	case f.Lifting:
		why = "was set to Unfenced"
	case f.Undone != "":
		why = f.Undone
	case !f.Done:
		why = "has not succeeded: " + cmp.Or(f.Message, "csi-addons has reported no result") +
			"; if the node ran the csi-addons controller or the CSI driver's leader, the fence waits for its replacement"
	default:
		return ""
	}
	return "NetworkFence " + intended.Name + " " + why
}

// describe says what the fences prove, and what they do not.
func (r *StorageRecord) describe() string {
	var targets []string
	for _, f := range r.Fences {
		targets = append(targets, f.Class+" at "+strings.Join(f.CIDRs, ", "))
	}
	return fmt.Sprintf("the node's volumes accept no more writes from it (%s), but its machine is not proved off", strings.Join(unique(targets), "; "))
}

// fencedSince returns when the first fence was intended.
func (d *decider) fencedSince() time.Time {
	if len(d.c.Storage.Fences) == 0 {
		return d.c.Taint.OffSince
	}
	return d.c.Storage.Fences[0].IntendedAt
}

// fenceLost describes a fence that someone else has lifted, changed or deleted while the boot may be running (S11). A
// fence that merely reports a failure is still in effect, because csi-addons repeats its call when it restarts. So
// is a deleted one, which an operator can therefore accept by restoring trust.
func (d *decider) fenceLost() string {
	r, s := &d.c.Storage, &d.o.Storage
	if !s.Known || !r.LiftIntendedAt.IsZero() || d.fencedBootEnded() {
		return ""
	}
	trust, _ := d.c.granted(RequestTrust)
	accepted := trust.GrantedAt.After(d.c.Taint.AppliedAt)
	for _, intended := range r.Fences {
		f, exists := s.fence(intended.Name)
		changed := f.Lifting || f.Undone != "" || !f.equal(intended.StorageTarget)
		altered := exists && changed
		missing := !exists && !accepted
		if intended.Seen && (altered || missing) {
			return d.c.whyNotInEffect(s, intended) + " although the machine has not restarted, so it may be writing to volumes that have failed over"
		}
	}
	return ""
}

// fencedBootEnded reports whether the node has reported another boot of the fenced machine. Another Node of the same name
// may be another machine, and shows nothing.
func (d *decider) fencedBootEnded() bool {
	n, r := d.o.Node, &d.c.Storage
	return !d.nodeGone(r.NodeUID) && n.BootID != "" && n.BootID != r.BootID && !n.otherThan(r.SystemUUID)
}

// nodeGone reports whether the Node with that UID was deleted or replaced.
func (d *decider) nodeGone(uid string) bool { return !d.o.Node.Exists || d.o.Node.UID != uid }

// fence returns the observed fence of that name.
func (s *StorageFacts) fence(name string) (StorageFence, bool) {
	i := slices.IndexFunc(s.Fences, func(f StorageFence) bool { return f.Name == name })
	if i < 0 {
		return StorageFence{}, false
	}
	return s.Fences[i], true
}

// MayBeInEffect reports whether a fence of nodefence's may be in effect.
func (r *StorageRecord) MayBeInEffect() bool { return len(r.Fences) > 0 && r.LiftedAt.IsZero() }

// blockedByDriver reports whether the taint has made a CSI driver block the node, or is about to.
func (r *StorageRecord) blockedByDriver() bool {
	return r.DriverFences && (r.Attached > 0 || !r.DetachedAt.IsZero())
}

// has reports whether one of the fences is for the target.
func (r *StorageRecord) has(t StorageTarget) bool {
	return slices.ContainsFunc(r.Fences, func(f IntendedFence) bool { return f.equal(t) })
}

func (r *StorageRecord) names() []string {
	names := make([]string, len(r.Fences))
	for i, f := range r.Fences {
		names[i] = f.Name
	}
	return names
}

// maxStorageClasses bounds Policy.StorageFence.
const maxStorageClasses = 8

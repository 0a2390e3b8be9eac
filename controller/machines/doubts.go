package machines

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// Each of a path's fencing.Doubts forbids a taint that the next leader would otherwise apply. They are therefore stored in the
// FencingMachine as soon as they are known, without waiting for the periodic check (S1, S2, S11).

const (
	// doubtsEvery is how often an unsettled record is examined. Heartbeats and time settle it, without a reading.
	doubtsEvery = time.Second
	// troubleKeptFor is how long trouble stays stored at least, which bounds the writes for a flapping BMC.
	troubleKeptFor = time.Minute
	// maxDoubtsBackoff bounds the pause after failed writes.
	maxDoubtsBackoff = 16 * time.Second
)

// hasPassingDoubt reports whether the entry has a doubt that a reading of On would end.
func hasPassingDoubt(p v1alpha1.MachineProvider) bool { return p.Doubts() != p.Doubts().Lasting() }

// NoteCase updates the paths' records after a decision. Only a case finds that a watchdog agent contradicts a path, or that
// an operator trusts it again.
func (pr *Prober) NoteCase(before, after *fencing.Case) {
	found := slices.ContainsFunc(after.Histories, func(history fencing.PathHistory) bool {
		old := before.History(history.Provider)
		return old != nil && old.ContradictedSince.IsZero() && !history.ContradictedSince.IsZero()
	})
	trusted := before.State == fencing.Distrusted && after.State != fencing.Distrusted
	if found && !trusted {
		pr.Memory.Paths.Resume(*after)
	}
	if found || trusted {
		pr.Store.syncDoubts(after.Node)
	}
}

// syncDoubts brings the stored doubts of a node's paths up to date, in the background.
func (st *Store) syncDoubts(node string) {
	if st.prober.Background == nil {
		return // A rehearsal has no term, and stores nothing.
	}
	st.mu.Lock()
	_, running := st.syncing[node]
	st.syncing[node] = true
	st.mu.Unlock()
	if !running {
		st.prober.Background(func(ctx context.Context) { st.followDoubts(ctx, node) })
	}
}

// followDoubts stores the node's records until they are settled or the term ends.
func (st *Store) followDoubts(ctx context.Context, node string) {
	var added time.Time
	for wait := doubtsEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		keep := time.Since(added) < troubleKeptFor
		pass := st.storeDoubts(ctx, node, keep)
		if pass.added {
			added = time.Now()
		}
		if pass.failed {
			wait = min(2*wait, maxDoubtsBackoff)
			continue
		}
		wait = doubtsEvery
		if !keep && !pass.added && !pass.unsettled && st.endSync(node) {
			return
		}
	}
}

// endSync reports whether followDoubts may end, because no record has changed since the last call.
func (st *Store) endSync(node string) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.syncing[node] {
		st.syncing[node] = false
		return false
	}
	delete(st.syncing, node)
	return true
}

// doubtPass is the result of comparing a node's records with its FencingMachine.
type doubtPass struct{ added, cleared, unsettled, failed bool }

// set updates one stored entry, if it has other kinds of doubt than current. With keep, its trouble stays. A contradiction never
// does, because an outdated one would block the next leader's failover.
func (d *doubtPass) set(entry *v1alpha1.MachineProvider, current fencing.Doubts, keep bool) {
	stored := entry.Doubts()
	if keep {
		current.TroubleAt = cmp.Or(stored.TroubleAt, current.TroubleAt)
	}
	added, cleared := current.Adds(stored), stored.Adds(current)
	if added || cleared {
		entry.SetDoubts(current)
	}
	d.added, d.cleared = d.added || added, d.cleared || cleared
}

// storeDoubts writes the entries that the FencingMachine lacks, and clears the outdated ones. With keep, trouble stays.
func (st *Store) storeDoubts(ctx context.Context, node string, keep bool) doubtPass {
	defer st.lock(node)()
	n, there := st.prober.Kube.Node(node)
	known, stored := st.prober.Memory.Machines.Get(node)
	if !there || st.suspended() {
		return doubtPass{}
	}
	var written v1alpha1.FencingMachineStatus
	if stored != nil {
		written = stored.Status
	}
	_, pass := st.withDoubts(n, written, keep)
	if pass.added || pass.cleared {
		status, _ := st.withDoubts(n, known, keep)
		st.put(ctx, n, status)
		_, stored = st.prober.Memory.Machines.Get(node)
		pass.failed = stored == nil || !sameMachine(stored.Status, status)
	}
	return pass
}

// withDoubts returns status with the current doubts of the node's paths.
func (st *Store) withDoubts(n *corev1.Node, status v1alpha1.FencingMachineStatus, keep bool) (_ v1alpha1.FencingMachineStatus, pass doubtPass) {
	a := st.prober.Fleet.Assign(n)
	if status.NodeUID != string(n.UID) {
		status = v1alpha1.FencingMachineStatus{NodeUID: string(n.UID), Group: a.Policy.Group, Mode: a.Policy.Mode.String()}
	}
	status.Providers = slices.Clone(status.Providers)
	now, lease := st.prober.Clock.Now(), st.prober.Memory.Renewals.Get(n.Name)
	for _, path := range a.Paths {
		if path.Watchdog || !path.Usable() {
			continue
		}
		state := st.prober.Memory.Paths.Of(n.Name, path.Source)
		doubts := state.CurrentDoubts(kube.NodeFacts(n), lease)
		doubts.TroubleAt = cmp.Or(doubts.TroubleAt, st.overdueRetry(n.Name, a.Sources(), path.Source))
		retrying := !now.After(state.Retry.Until)
		awaitsHeartbeats := !state.OffSince.IsZero() && !doubts.Contradicted() && !lease.Late(now, fencing.UnresponsiveAfter)
		pass.unsettled = pass.unsettled || retrying || awaitsHeartbeats

		p := status.ForSource(path.Source)
		i := slices.IndexFunc(status.Providers, func(other v1alpha1.MachineProvider) bool { return other.Provider == p.Provider })
		if i < 0 || p.Path != "" && p.Path != path.Path { // Of another path's record, only the identity still applies.
			p = v1alpha1.MachineProvider{Provider: path.Provider, Address: path.Address, Path: path.Path, UUID: p.UUID, Serial: p.Serial, InstanceID: p.InstanceID, LearnedAt: p.LearnedAt}
		}
		pass.set(&p, doubts, keep)
		if i >= 0 {
			status.Providers[i] = p
		} else if p.Doubts() != (fencing.Doubts{}) {
			status.Providers = append(status.Providers, p)
		}
	}
	return status, pass
}

// withTroubleOf returns status with the trouble that current has for the same paths.
func withTroubleOf(current, status v1alpha1.FencingMachineStatus) v1alpha1.FencingMachineStatus {
	status.Providers = slices.Clone(status.Providers)
	for i, p := range status.Providers {
		if known := current.Provider(p.Provider); current.NodeUID == status.NodeUID && known.Path == p.Path {
			status.Providers[i].TroubleSince = known.TroubleSince
		}
	}
	return status
}

// overdueRetry returns when a request to the source's BMC failed that can no longer be excused, or zero.
func (st *Store) overdueRetry(node string, sources []fencing.Source, s fencing.Source) time.Time {
	for _, other := range sources {
		retry := st.prober.Memory.Paths.Of(node, other).Retry
		if (other.Provider == s.Provider || s.SameBMC(other)) && retry.Overdue(st.prober.Clock.Now()) {
			return retry.Since
		}
	}
	return time.Time{}
}

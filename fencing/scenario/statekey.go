package scenario

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Key returns a hash that is equal for worlds that will probably behave alike. It ignores messages,
// and uses the age of each timestamp, rounded more coarsely the older it is. Keys are comparable
// only within one process.
func (w *World) Key() uint64 {
	keys := make([]uint64, len(w.all))
	for i, n := range w.all {
		keys[i] = n.keyAlone()
	}
	slices.Sort(keys) // The order of the nodes is irrelevant.
	key := keys[0]
	for _, next := range keys[1:] {
		key = key*1099511628211 ^ next
	}
	return key
}

func (w *World) keyAlone() uint64 {
	k := keyMaker{now: w.now}
	k.h.SetSeed(seed)
	k.ofMachine(w)
	k.ofCluster(w)
	k.ofStorage(w)
	k.ofWatchdog(w)
	k.ofStandby(&w.standby)
	k.ofCase(&w.ctl.stored, w)
	for _, e := range w.events {
		if e.valid == nil || e.valid(w) {
			k.words(e.what)
			k.times(e.at)
		}
	}
	return k.h.Sum64()
}

var seed = maphash.MakeSeed()

// keyMaker hashes the parts of a key.
type keyMaker struct {
	now time.Time
	h   maphash.Hash
}

func (k *keyMaker) numbers(ns ...int) {
	for _, n := range ns {
		_ = k.h.WriteByte(byte(n)) //nolint:gosec // the values are small, and collisions are tolerated
	}
}

func (k *keyMaker) words(ws ...string) {
	for _, w := range ws {
		_, _ = k.h.WriteString(w)
		_ = k.h.WriteByte(0)
	}
}

func (k *keyMaker) refs(rs []fencing.Ref) {
	for _, r := range rs {
		k.words(string(r))
	}
}

func (k *keyMaker) booleans(ts ...bool) {
	for _, t := range ts {
		if t {
			k.numbers(1)
		} else {
			k.numbers(0)
		}
	}
}

// times hashes ages in steps of 5 s up to 1 minute, 15 s up to 4 minutes, and 2 minutes up to 15.
// Times more than a minute ahead use steps of 40 s.
func (k *keyMaker) times(ts ...time.Time) {
	for _, t := range ts {
		if t.IsZero() {
			k.numbers(255)
			continue
		}
		switch d := k.now.Sub(t); {
		case d <= -time.Minute:
			k.numbers(150 + min(100, int(-d/(40*time.Second))))
		case d < 0:
			k.numbers(130 + int(-d/(5*time.Second)))
		case d < time.Minute:
			k.numbers(int(d / (5 * time.Second)))
		case d < 4*time.Minute:
			k.numbers(20 + int(d/(15*time.Second)))
		case d < 15*time.Minute:
			k.numbers(50 + int(d/(2*time.Minute)))
		default:
			k.numbers(99)
		}
	}
}

func (k *keyMaker) ofMachine(w *World) {
	m := &w.machine
	k.numbers(int(m.power), int(m.ready), len(w.violations))
	k.booleans(m.alive, m.generation == m.heartbeatGeneration, w.node.BootID == bootOf(m.boots))
	k.times(m.reset, w.health.BrokenSince, w.health.ForceDeletedAt)
	k.numbers(w.health.Failures)
	k.times(w.health.Failovers...)
	if w.policy.PowerOffWhenSilent {
		k.booleans(m.hung, w.ctl.port.NotSilent == "", w.ctl.port.NotRefused == "")
		k.times(w.ctl.port.SilentSince, w.ctl.port.RefusedSince)
	}
	if slices.ContainsFunc(w.providers, func(b *bmc) bool { return b.isBMC || b.supply }) {
		k.booleans(m.hung, w.ctl.port.Answering, w.ctl.hostLeft, w.ctl.lease.Inherited, w.ctl.resumed.After(w.ctl.lease.SeenAt), w.ctl.wentOffWith.Equal(w.lease.RenewedAt))
		k.times(w.ctl.port.AnsweredAt)
	}
	for _, used := range w.closedShortcuts {
		k.times(used.silent, used.broken)
	}
	if w.policy.PowerOffWhenBroken {
		k.booleans(w.health.ReadyBootID == w.node.BootID)
		k.times(w.lastUnhealthy.EndedAt, w.liveStopAt)
	}
	for _, b := range w.providers {
		k.numbers(int(b.failure.Kind), len(b.forcedStates), int(b.powerOff.Kind), int(b.powerOn.Kind))
		if len(b.forcedStates) > 0 {
			k.numbers(int(b.forcedStates[0]))
		}
		k.booleans(b.readInFlight, b.reading != nil, b.identity != nil, b.conflict != "", b.chassis == truthful, b.chassis == alwaysOn, b.chassisAlwaysOn, b.off, b.ignores, b.ignoresOn, b.restarts.ReportsRestarts, b.restarts.Unsteady, b.restarts.ChangedAt.IsZero(), b.restarts.BootID == w.node.BootID)
		k.numbers(int(b.record.Power))
		k.booleans(b.record.Contradicted(), b.record.HasChassis, b.record.OffSince.IsZero(), b.record.TroubleAt.IsZero(), b.record.Retry.Since.IsZero())
		k.times(b.wakesUntil, b.upSince)
	}
}

func (k *keyMaker) ofCluster(w *World) {
	n := &w.node
	c := &w.ctl
	k.booleans(n.Exists, n.UID == c.stored.NodeUID, n.BootID == c.stored.BootID, n.Paused != "", n.Cordoned, n.ShuttingDown, len(n.Claims) > 0, len(w.detectorRequests) > 0,
		n.Taint.Present, n.Taint.Case == "", n.Taint.Case == c.stored.Name, n.Taint.Removed == "", w.lease.Exists, w.lease.RenewedAt.Equal(c.stored.LeaseRenewedAt),
		w.work.Known, w.stuck, w.refuses, w.taintContested, c.down, c.fencing, c.powerOff != nil, c.powerOn != nil, c.written)
	k.numbers(int(n.Ready), len(w.work.Leaving), len(w.work.Attachments), len(w.requests), int(c.crashOn), w.cluster.NotReady)
	if w.stateful {
		k.booleans(w.deletion.slow, w.deletion.terminating, w.deletion.beforeTaint)
		k.times(c.deletionDue)
	}
	if n.Taint.Deferred {
		k.times(c.deferral.Since, c.deferral.DoneAt)
	}
	k.words(c.crashAt, c.pause.at, c.pause.on.String())
	o := w.neighbourhood()
	k.numbers(o.Off, o.Healthy, o.On, o.FalseOff, o.Pending, w.cluster.Domain.NotReady, w.cluster.Late)
	k.times(o.AskedAt, w.neighbours.falselyOffSince)
	k.times(n.DumpSeenAt, c.lease.SeenAt, w.all[0].storms.regained, w.all[0].storms.storm.Since)
	for _, r := range w.requests {
		k.numbers(int(r.Kind))
	}
}

func (k *keyMaker) ofCase(c *fencing.Case, w *World) {
	k.booleans(c.Live)
	k.numbers(c.Failures)
	k.numbers(int(c.AfterPowerOff))
	k.times(c.LiveChangedAt, c.BrokenPowerOffAt, c.AutoPowerOffAt)
	k.numbers(int(c.State), int(c.Verdict.Kind), c.PowerOff.Attempts, c.PowerOn.Attempts, int(c.PowerOff.Failure.Kind), int(c.PowerOn.Failure.Kind))
	k.booleans(c.Early, c.Taint.BootID != "", c.DeletionAssessed, c.PodsStuck)
	if w.policy.Mode == fencing.Fence {
		k.booleans(c.Boot.Storm, c.Boot.Paused, c.Boot.Resumed, c.Boot.Drained, c.Boot.FullWait == "", c.Boot.NotBroken == "")
		k.times(w.ctl.reconnected, c.Boot.From, c.Boot.UnseenSince, k.now.Add(-c.Boot.Spent))
	}
	k.booleans(c.PowerOff.Doubt == "", c.Taint.Unplanned, c.Taint.EarlyDeletionAt.IsZero(), c.Boot.Limited, c.Boot.Detached)
	k.booleans(c.Taint.HadVolumes, c.Taint.VolumesTaken)
	k.words(string(c.Verdict.Reason), string(c.Hold.Reason), c.PowerOff.Provider)
	k.times(c.OpenedAt, c.MemberDownSince, c.NotReadySince, c.ReadySince, c.BackNotReadySince, c.ShutdownAt, c.RestartedAt, c.Verdict.Since, c.Hold.Since,
		c.PowerOff.IntendedAt, c.PowerOff.EndedAt, c.PowerOn.IntendedAt, c.PowerOn.EndedAt, c.DeletionIntendedAt,
		c.Taint.OffSince, c.Taint.IntendedAt, c.Taint.WithdrawnAt, c.Taint.AppliedAt, c.Taint.EvacuatedAt, c.Taint.StuckAt, c.Taint.UntaintIntendedAt, c.Taint.RemovedAt)
	k.words(c.Verdict.Provider, c.PowerOn.Provider, c.Taint.Provider)
	k.numbers(int(c.Taint.Proof))
	k.booleans(c.Hold.AlertedAt.IsZero(), c.Hold.Shared, c.Taint.LastReset.Equal(w.machine.reset), c.Detach.AlertedAt.IsZero())
	k.times(c.ProvedOffAt, c.Hold.AloneSince, c.Taint.RecoveringSince, c.Detach.At, c.Detach.UnusedSince)
	k.ofExposure(&c.Exposure, w)
	for i := range c.Histories {
		k.ofHistory(&c.Histories[i], w)
	}
	for _, r := range c.Requests {
		k.numbers(int(r.Kind))
		k.booleans(r.Void, r.Force, r.PowerOn, r.LiveBootID != "", r.LeaseRenewedAt.Equal(w.lease.RenewedAt))
		k.times(r.GrantedAt)
	}
}

func (k *keyMaker) ofExposure(x *fencing.Exposure, w *World) {
	k.refs(x.Running)
	k.booleans(x.LeaseRenewedAt.Equal(w.lease.RenewedAt), x.Restarted, x.ForceDeleted)
	k.refs(x.Released)
	k.times(x.ReleasedAt)
}

// ofHistory hashes only the newest reading, because the streak summarises the others.
func (k *keyMaker) ofHistory(v *fencing.PathHistory, w *World) {
	k.numbers(min(v.Streak.Count, w.policy.Readings), min(v.Refusals, 6))
	k.times(v.Streak.First, v.Streak.CountedFrom, v.ContradictedSince, v.ConflictSince, v.FirstOffAt, v.TroubleAt, v.Retry.Since, v.Retry.Until)
	k.booleans(v.DoubtfulReset.IsZero(), v.DoubtfulReset.Equal(w.machine.reset), v.OffSince.IsZero(), w.ctl.lease.Sent[0].After(v.OffSince), v.OffBootID == w.node.BootID, v.ChassisAlwaysOn,
		v.Streak.LeaseRenewedAt.Equal(w.lease.RenewedAt), v.Streak.LastReset.Equal(w.machine.reset))
	k.booleans(v.WatchedRenewal.Equal(w.lease.RenewedAt), v.AwaitsChassis)
	e, ok := v.Newest()
	if !ok {
		return
	}
	if e.Hints.ChassisOn {
		k.times(v.UpSince, v.ChassisOnSince)
	}
	k.numbers(int(e.Power), int(e.Failure.Kind), int(e.Match))
	k.booleans(e.Failure.Throttled, e.Failure.PortClosed, e.Failure.HostLost, e.Failure.RestartExpected, e.Watchdog.Uncovered != "", e.Watchdog.BootID == w.node.BootID)
	k.times(e.AskedAt, e.Watchdog.RenewedAt, e.Watchdog.EndedBy)
}

func (k *keyMaker) ofWatchdog(w *World) {
	d := &w.watchdog
	k.booleans(d.uncovered != "", d.outlivesKubelet, d.killed, d.broken, d.boot == w.node.BootID, d.seen.Equal(d.renewed), d.bound > 0 && d.generation == w.ctl.generation)
	k.times(d.renewed, d.since)
}

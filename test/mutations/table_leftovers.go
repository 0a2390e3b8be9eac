package main

const (
	abandonedFile    = "controller/kube/abandoned.go"
	unawaitedFile    = "controller/kube/unawaited.go"
	volumeClaimsFile = "controller/kube/volumeclaims.go"
	workloadsFile    = "controller/kube/workloads.go"
)

// ofLeftovers covers the limits of the rule that a failover need not restore what was broken before it.
var ofLeftovers = []mutation{
	{"S10", "a volume without an error is awaited", []edit{{unawaitedFile, "failed && unclaimed", "unclaimed"}}},
	{"S10", "a volume that cannot be read is awaited", []edit{{unawaitedFile, `err == nil && claim == ""`, `claim == ""`}}},
	{"S10", "a bound volume is awaited", []edit{{volumeClaimsFile, "if b.released {", "if true {"}}},
	{"S10", "a volume that is bound again is awaited", []edit{{volumeClaimsFile, "return r, now.Before(r.expires)", "return r, !r.expires.IsZero()"}}},
	{"S10", "the last result stands in for a failed read of a volume", []edit{{volumeClaimsFile, "case !r.failed():", "case true:"}}},
	{"S10", "a volume's last result stands in for at most 15 minutes", []edit{{volumeClaimsFile, "claimKeptFor = 15 * time.Minute", "claimKeptFor = 16 * time.Minute"}}},
	{"S10", "a volume that was never read has no last result", []edit{{volumeClaimsFile, "now.Before(last.keptUntil()):", "(last.readAt.IsZero() || now.Before(last.keptUntil())):"}}},
	{"S4", "the final safety check uses only its live read of a volume", []edit{{volumeClaimsFile, "k.volumeClaims.put(pv, live)", "live = k.volumeClaims.put(pv, live)"}}},
	{"S10", "a detach is timed from the last heartbeat", []edit{{unawaitedFile, "append(estimates, c.LastHeartbeatTime.Time)", "append(estimates, now)"}}},
	{"S10", "a kubelet's clock makes no detach look old", []edit{{unawaitedFile, "{now, unknownSince(n)}", "{now}"}}},
	{"S10", "the failover's own detach is awaited until the node is Ready", []edit{{unawaitedFile, "if !IsReady(n) {", "if false {"}}},
	{"S10", "a DaemonSet's volume is awaited without a drain", []edit{{workloadsFile, " || !NodeFacts(n).Draining() {", " {"}}},
	{"S10", "a DaemonSet's volume is awaited until the drain is complete", []edit{{workloadsFile, "if w.Idle < len(w.Leaving) || ", "if "}}},
	{"S10", "a replica counts until its deletion is a day overdue", []edit{{abandonedFile, "abandonedAfter = 24 * time.Hour", "abandonedAfter = time.Hour"}}},
	{"S10", "an old terminating replica with a shared volume counts", []edit{{abandonedFile, " && !hasSharedVolume(p)", ""}}},
	{"S10", "an old terminating pod of another owner counts", []edit{{abandonedFile, ` && ownedBy(p, "ReplicaSet")`, ""}}},
	{"S6", "a dead Node is forgotten when its replica stops counting", []edit{{abandonedFile, "changed(p.node)", "_ = p.node"}}},
	{"S14", "each working pod needs a working replacement", []edit{{"controller/kube/replicas.go", "if o.Unready || wasReady(pod) {", "if o.Unready || wasReady(pod) && names == nil {"}}},
	{"S16", "ignoring a volume is no forced detach", []edit{{detachFile, "!w.ignores(t.Volume) && ", ""}}},
	{"S16", "a forced detach after a drain counts although other volumes stay", []edit{{drainedFile, "allGone || d.forecastVolumeGone()", "allGone"}}},
	{"S16", "ignoring a drained node's volume is no forced detach", []edit{{drainedFile, " && !w.ignores(t.Volume)", ""}}},
	{"S19", "ignoring a volume is no detach that ceph-csi fences", []edit{{emptyFile, `entry.IsVolume()`, `entry.IsVolume() && false`}}},
	{"S5", "only a TLS alert replaces a kubelet's handshake", []edit{{"controller/machines/kubelet/handshake.go", "err != nil && !alerted(err)", "err != nil && !alerted(err) && ctx.Err() != nil"}}},
}

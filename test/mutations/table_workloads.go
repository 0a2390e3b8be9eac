package main

const (
	checkRenewalFile = "fencing/check_renewal.go"
	splitBrainFile   = "fencing/decide_splitbrain.go"
	claimsFile       = "fencing/guard_claims.go"
	emptyFile        = "fencing/decide_empty.go"
)

// ofWorkloads covers what happens to pods and volumes around the taint.
var ofWorkloads = []mutation{
	{"S4", "a deferred taint needs a proof that permits forced deletions", []edit{{statefulFile, "return d.mayForceDelete()", "return true"}}},
	{"S4", "a deferred taint is not completed on a new boot without heartbeats", []edit{{statefulFile, "return reachable &&", "return (reachable || true) &&"}}},
	{"S4", "the final safety check keeps a deferred taint on a new boot without heartbeats", []edit{{"fencing/check_fast.go", "k.require(renewing,", "k.require(renewing || true,"}}},
	{"S4", "a pending deletion extends the deferral", []edit{{statefulFile, "if f.Pending {", "if false {"}}},
	{"S4", "a pending deletion extends the deferral only while it is permitted", []edit{{statefulFile, "f.Pending && permitted", "f.Pending && true"}}},
	{"S4", "a pending deletion is cancelled if the final safety check fails", []edit{{"controller/internal/deferral/rounds.go", "case errors.Is(err, ErrForbidden):", "case errors.Is(err, ErrForbidden) && false:"}}},
	{"S9", "a deletion before the taint needs its stored intent", []edit{{"fencing/check_fast.go", " && k.c.deletesBeforeTaint()", ""}}},
	{"S4", "a deletion before the taint needs everything that the taint does", []edit{{"fencing/check_fast.go", "k.checkTaint()", ""}}},
	{"S4", "a deletion before the taint spares the pods that are not terminating", []edit{{"controller/internal/deferral/progress.go", "case p.Since.IsZero() && pod", "case false && pod"}}},
	{"S11", "a sign of life after a deletion before the taint is a contradiction", []edit{{"fencing/verdict_contradiction.go", "if d.c.deletesBeforeTaint() {", "if false {"}}},
	{"S18", "a deletion before the taint raises the alarm if its confirmation is refuted", []edit{{splitBrainFile, "case s == Tainting &&", "case false &&"}}},
	{"S11", "an On reading from before the proof does not refute a deletion before the taint", []edit{{contradictionFile, "cmp.Or(t.AppliedAt, t.OffSince)", "t.AppliedAt"}}},
	{"S11", "a deletion before the taint outlasts a second intent", []edit{{"fencing/decide_taint.go", ", EarlyDeletionAt: d.c.Taint.EarlyDeletionAt", ""}}},
	{"S11", "an earlier version's deletion before the taint counts", []edit{{decideFile, "c.upgrade()", ""}}},
	{"S9", "a withdrawn taint has no time of intent", []edit{{"fencing/decide_taint.go", "d.c.Taint.IntendedAt, d.c.Taint.WithdrawnAt = time.Time{},", "d.c.Taint.WithdrawnAt ="}}},
	{"S14", "a node that nodefence has emptied completes its failover", []edit{{emptyFile, "if d.c.deletesBeforeTaint() {", "if false {"}}},
	{"S14", "a page outlasts the eviction of a new boot under a deferred taint", []edit{{recoveryFile, "if d.o.Node.Taint.Deferred &&", "if false &&"}}},
	{"S14", "a full timeline keeps the taint", []edit{{"fencing/decide_timeline.go", "1 + leastImportant", "1 + 0*leastImportant"}}},
	{"S14", "an unfinished deletion is recorded once", []edit{{statefulFile, "DeletionIncomplete = true", "DeletionIncomplete = false"}}},
	{"S4", "finishing a half-done deletion needs no slot", []edit{{"controller/internal/deferral/requests.go", "if r.finishes {", "if false {"}}},
	{"S4", "the periodic marking of pods requires the cached version", []edit{{"controller/internal/podready/podready.go", `"resourceVersion":%q`, `"uid":%[1]q`}}},
	{"S4", "a late pod that tolerates a deferred taint is not deleted", []edit{{"controller/internal/deferral/progress.go", "case latecomers &&", "case false &&"}}},
	{"S4", "a half-deleted Failed pod is not patched", []edit{{"controller/internal/deferral/progress.go", " && x.pod.Status.Phase != corev1.PodFailed", ""}}},
	{"S4", "an eviction that becomes due stops a deletion", []edit{{"controller/internal/deferral/progress.go", "!slices.ContainsFunc(pods.Stateful, same) || ", ""}}},
	{"S4", "a deferred taint is completed a second after its stateful pods", []edit{{statefulFile, "limit).Add(evictionLag)", "limit)"}}},
	{"S5", "a deferred taint is not completed during a pause", []edit{{statefulFile, `Observe, n.Paused != "":`, "Observe:"}}},
	{"S11", "a deferred taint is not completed on a doubted proof", []edit{{statefulFile, "!running && !c.proofDoubted()", "!running"}}},
	{"S11", "the final safety check keeps a deferred taint on a node that is Ready without a reboot", []edit{{"fencing/check_fast.go", "k.require(n.NotReady(),", "k.require(true,"}}},
	{"S10", "the final safety check changes the effect only of a deferred taint", []edit{{"fencing/check_fast.go", "n.Taint.Deferred && ", ""}}},
	{"S10", "a leftover annotation makes no deferred taint", []edit{{"controller/kube/node.go", "== f.Since.Format(time.RFC3339)", `!= ""`}}},
	{"S4", "a reused name is freed only under a deferred taint", []edit{{"controller/kube/statefulpods.go", "NoSchedule || !reusesName(p)", "NoSchedule || true"}}},
	{"S10", "only the case's own taint is renewed", []edit{{"fencing/decide_renewal.go", " !d.ourTaint(),", ""}}},
	{"S10", "the final safety check refuses to renew a removed or foreign taint", []edit{{checkRenewalFile, "n.Taint.Present && n.Taint.Case == c.Name", "true"}}},
	{"S4", "the final safety check refuses a renewal on a Ready node", []edit{{checkRenewalFile, "k.require(n.NotReady(),", "k.require(true,"}}},
	{"S4", "the final safety check refuses a renewal without an undeleted pod", []edit{{checkRenewalFile, "k.require(overdue,", "k.require(overdue || true,"}}},
	{"S11", "a taint whose proof is in doubt is not renewed", []edit{{"fencing/model_verdict.go", "return disputed ||", "return false && disputed ||"}}},
	{"S18", "a pod or volume removed without a proof raises the alarm", []edit{{splitBrainFile, "return !slices.Contains(w.Exclusive, name)", "return false"}}},
	{"S18", "someone else's taint without a proof raises the alarm", []edit{{splitBrainFile, `t.Present && t.Case == ""`, `t.Present && false`}}},
	{"S18", "deleting the Node of a running machine raises the alarm", []edit{{decideFile, "if d.holdDeletedAlive() ||", "if false ||"}}},
	{"S18", "the split brain alarm survives a leader change", []edit{{"config/v1alpha1/exposure.go", "if x == nil {", "if true {"}}},
	{"S18", "a node that was emptied by force is still powered off", []edit{{emptyFile, " || d.c.Exposure.splitBrain() {", " {"}}},
	{"S18", "a possible split brain goes first in the power-off queue", []edit{{budgetFile, "compareTrue(v.SplitBrain, w.SplitBrain), ", ""}}},
	{"S18", "a refuted manual confirmation restores the alarm", []edit{{splitBrainFile, " && v.Reason != ReasonConfirmedOff", ""}}},
	{"S11", "a manual confirmation does not apply to the next boot", []edit{{"fencing/decide_tainted.go", "d.voidConfirmations()", ""}}},
	{"S6", "a node that was emptied by force counts towards a storm", []edit{{nodesFile, "s.paused) && s.empty && !s.forced", "s.paused) && s.empty"}}},
	{"S8", "a claim times out only after the proof", []edit{
		{claimsFile, "return !d.c.ProvedOffAt.IsZero() && off", "return off || true"},
		{checkBudgetFile, "timedOut := k.action == ActionTaint && proved && k.p.ClaimTimeout > 0", "timedOut := k.p.ClaimTimeout > 0"},
	}},
	{"S8", "a claim does not time out after a manual confirmation", []edit{
		{claimsFile, " && v.Reason != ReasonConfirmedOff", ""},
		{checkBudgetFile, "proved := k.c.Verdict.Reason != ReasonConfirmedOff && ", "proved := "},
	}},
	{"S10", "an in-tree volume must be detached before the taint is removed", []edit{{"controller/kube/workloads.go", "w.Attachments = append(w.Attachments, inTree...)", ""}}},
	{"S18", "workload owners are not told that the machine is off without evidence", []edit{{"fencing/message/workload.go", `return "the old pods were removed"`, `return "the machine is off"`}}},
	{"S14", "a case with a blocked workload is not pruned", []edit{{"controller/retention.go", " && !needed[s.Name]", " && len(needed) >= 0"}}},
	{"S14", "a stale claim is reported", []edit{{surveyFile, ", s.staleClaim(n, a.Policy)", ""}}},
}

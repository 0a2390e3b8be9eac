package simulation

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// checkCall checks a Node patch against the stored case (S9) and the machine's true state, just before it is
// applied. by is the case that intended it when it was sent, which an operator may have deleted since.
func (w *world) checkCall(c call, by types.UID) {
	if c.verb != "patch" || c.resource != "nodes" || c.onlyCordons() || c.revokes() || c.changesFinalizers() {
		return
	}
	if c.dryRun {
		if bytes.Contains(c.patch, []byte(kube.OutOfServiceTaint)) || !bytes.Contains(c.patch, []byte(corev1.TaintEffectPreferNoSchedule)) {
			w.violate("S4: got the dry run %s, want only a harmless taint", c.patch)
		}
		return
	}
	if c.completesTaint() {
		w.checkCompletion(c)
		return
	}
	if c.renewsTaint() {
		w.checkRenewal(c)
		return
	}
	if c.subresource == "status" {
		w.checkOff("the node is marked NotReady", c.name)
		return
	}
	w.countTaintPatch(c)
	if w.removesTaint(c) {
		w.checkUntaint(c.name, by)
		return
	}
	w.checkTaint(c.name, by)
}

// removesTaint reports whether a patch of a Node removes nodefence's taint.
func (w *world) removesTaint(c call) bool {
	var ops []struct {
		Op, Path string
	}
	if err := json.Unmarshal(c.patch, &ops); err != nil {
		w.violate("got an invalid patch of %s, want a JSON patch: %v", c.name, err)
	}
	for _, op := range ops {
		if op.Op == "remove" && op.Path == "/metadata/annotations/nodefence.io~1out-of-service-case" {
			return true
		}
	}
	return false
}

// intendedBy returns the stored case that intends a patch of its Node, if there is one.
func (w *world) intendedBy(c call) types.UID {
	if c.verb != "patch" || c.resource != "nodes" || c.dryRun || c.renewsTaint() || c.completesTaint() || c.revokes() || c.changesFinalizers() {
		return ""
	}
	fc := w.newestCase(c.name)
	if fc != nil && intendsPatch(fc) {
		return fc.UID
	}
	return w.deletedIntents.covering(c, c.subresource == "" && !c.onlyCordons() && w.removesTaint(c))
}

// intendsPatch reports whether a case intends to apply or remove the taint.
func intendsPatch(fc *v1alpha1.FencingCase) bool {
	return fc.Status.State == "Tainting" || fc.Status.State == "Untainting" || fc.Status.State == "Distrusted"
}

// checkLate checks a patch that arrives after its sender gave up. The intent at the time of sending counts,
// because a controller cannot recall a request.
func (w *world) checkLate(c call, by types.UID) {
	if by == "" {
		w.checkCall(c, by)
		return
	}
	if c.subresource == "" && !c.onlyCordons() {
		w.countTaintPatch(c)
	}
	if w.removesTaint(c) {
		return
	}
	w.checkOff("a taint arrives late", c.name)
}

// countTaintPatch counts a patch that applies or removes the taint.
func (w *world) countTaintPatch(c call) {
	removes := w.removesTaint(c)
	w.mu.Lock()
	defer w.mu.Unlock()
	if removes {
		w.untaints++
		return
	}
	w.taints++
}

func (w *world) checkTaint(node string, by types.UID) {
	fc := w.newestCase(node)
	deleted := by != "" && !slices.ContainsFunc(w.casesOf(node), func(fc *v1alpha1.FencingCase) bool { return fc.UID == by })
	if !deleted && (fc == nil || fc.Status.State != "Tainting" || fc.Status.Taint == nil || fc.Status.Taint.IntendedAt == nil) {
		w.violateFor(node, "S9: a taint is sent, and no stored case intends it:\n%s", w.describeNode(node))
	}
	w.checkOff("a taint is sent", node)
}

// checkOff checks that the boot that the node last reported has ended (S1). A machine that has just restarted
// passes.
func (w *world) checkOff(what, node string) {
	p, n := w.machine(node).state(), w.node(node)
	if p != fencing.Off && (w.taintExcused == nil || !w.taintExcused(node)) && (n == nil || n.Status.NodeInfo.BootID == bootID(node, w.kubelets[node].boots)) {
		w.violateFor(node, "S1: %s while the machine is %s and runs %s", what, p, bootID(node, w.kubelets[node].boots))
	}
}

func (w *world) checkUntaint(node string, by types.UID) {
	fc := cmp.Or(w.deletedIntents.get(by), w.newestCase(node))
	if fc == nil || fc.Status.State != "Untainting" && fc.Status.State != "Distrusted" || fc.Status.Taint == nil || fc.Status.Taint.UntaintIntendedAt == nil {
		w.violateFor(node, "S9: the removal of the taint is sent, and no stored case intends it:\n%s", w.describeNode(node))
		return
	}
	if fc.Status.State == "Distrusted" {
		return // The taint is withdrawn even if workloads remain (S11).
	}
	overdue := false
	for _, e := range fc.Status.Timeline {
		if e.Reason == "UntaintOverdue" || e.Reason == "UntaintIntended" {
			overdue = e.Reason == "UntaintOverdue"
		}
	}
	if left := w.leftOn(node); left > 0 && !overdue {
		w.violateFor(node, "S10: the removal of the taint is sent, and %d pods and volumes are left", left)
	}
}

// checkPowerOff checks a power-off against the stored case.
func (w *world) checkPowerOff(pm providers.Machine) {
	w.checkNoStorm("a power-off", pm.Node)
	fc := w.newestCase(pm.Node)
	done := 0 // for this case, by this provider
	for _, at := range w.machineAt(pm.Address).attemptedAt() {
		if fc != nil && at.After(fc.CreationTimestamp.Time) {
			done++
		}
	}
	if fc == nil || fc.Status.State != "PoweringOff" || fc.Status.PowerOff == nil || int(fc.Status.PowerOff.Attempts) <= done || fc.Status.PowerOff.EndedAt != nil {
		w.violateFor(pm.Node, "S9: power-off number %d is sent, and no stored case intends it:\n%s", done+1, w.describeNode(pm.Node))
	}
}

func (w *world) violate(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.violations = append(w.violations, time.Now().Format("15:04:05 ")+fmt.Sprintf(format, args...))
}

// violateFor records a violation that concerns a node.
func (w *world) violateFor(node, format string, args ...any) {
	w.mark(node)
	w.violate("%s: %s", node, fmt.Sprintf(format, args...))
}

// mark selects a node whose timeline is printed if the run fails.
func (w *world) mark(node string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Contains(w.marked, node) {
		w.marked = append(w.marked, node)
	}
}

func (w *world) describeNode(node string) string {
	var b strings.Builder
	for _, fc := range w.casesOf(node) {
		fmt.Fprintf(&b, "case %s is %s\n", fc.Name, fc.Status.State)
		for _, e := range fc.Status.Timeline {
			fmt.Fprintf(&b, "\t%s %s %s\n", e.At.Format("15:04:05"), e.Reason, e.Message)
		}
	}
	return b.String()
}

// taintAnnotations are the annotations that nodefence sets when it applies the taint.
var taintAnnotations = []string{kube.CaseAnnotation, kube.BootIDAnnotation, kube.SinceAnnotation, deferredMark}

// clean returns an error if the node has nodefence's taint or annotations, or has lost those of others.
func (w *world) clean(node string) error {
	n := w.node(node)
	switch {
	case n == nil:
		return fmt.Errorf("node %s is gone", node)
	case hasTaint(n, kube.OutOfServiceTaint):
		return fmt.Errorf("node %s carries the taint: %v", node, n.Spec.Taints)
	case !hasTaint(n, foreignTaint):
		return fmt.Errorf("node %s has lost its unrelated taint: %v", node, n.Spec.Taints)
	case n.Annotations[bmcKey] == "":
		return fmt.Errorf("node %s has lost its unrelated annotation: %v", node, n.Annotations)
	case slices.ContainsFunc(taintAnnotations, func(key string) bool { return n.Annotations[key] != "" }):
		return fmt.Errorf("node %s still has nodefence's annotations: %v", node, n.Annotations)
	}
	return nil
}

// deletedIntents are the cases that an operator deleted while they intended a patch of their Node. A
// deletion cannot be atomic with the patch, so such a case still covers the attempt in progress (S9).
type deletedIntents struct {
	mu    sync.Mutex
	cases []deletedIntent
	// pausedUntil is when the last paused controller resumes. It cannot see a deletion before then.
	pausedUntil time.Time
}

type deletedIntent struct {
	*v1alpha1.FencingCase
	expires time.Time
}

// notePause records that a controller is paused until the given time.
func (d *deletedIntents) notePause(until time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if until.After(d.pausedUntil) {
		d.pausedUntil = until
	}
}

// covering returns the UID of the deleted case that still covers a patch, or "".
func (d *deletedIntents) covering(c call, removesTaint bool) types.UID {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, fc := range d.cases {
		intended := removesTaint && fc.Spec.NodeName == c.name
		if fc.Status.State == "Tainting" {
			intended = bytes.Contains(c.patch, []byte(`"`+fc.Name+`"`))
		}
		if intended && time.Now().Before(fc.expires) {
			return fc.UID
		}
	}
	return ""
}

// get returns the deleted case with this UID, or nil.
func (d *deletedIntents) get(uid types.UID) *v1alpha1.FencingCase {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.cases, func(fc deletedIntent) bool { return fc.UID == uid }); i >= 0 {
		return d.cases[i].FencingCase
	}
	return nil
}

// checkPowerOn checks a power-on against the stored case and the true state. It may be repeated for a running
// machine, but must not start one that someone else has stopped.
func (w *world) checkPowerOn(pm providers.Machine) {
	fc := w.newestCase(pm.Node)
	if fc == nil || fc.Status.State != "Tainted" || fc.Status.PowerOn == nil || fc.Status.PowerOn.EndedAt != nil {
		w.violate("S9: a power-on of %s is sent, and no stored case intends it: %s", pm.Node, w.describe())
	}
	if left := w.leftOn(pm.Node); left > 0 {
		w.violate("S5: a power-on of %s is sent, and %d pods and volumes are left", pm.Node, left)
	}
	m := w.machineAt(pm.Address)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.power == fencing.Off && !m.ours && !w.unobservedPowerChanges {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.violations = append(w.violations, "S5: a power-on of "+pm.Node+" is sent, which nodefence has not powered off")
	}
}

// watchStorm records when too many running machines became unresponsive. From 2 s later, no power-off is allowed
// (S6). A kubelet that reports Ready=False is responsive.
func (w *world) watchStorm(percent int) {
	total, unresponsive := 0, 0
	for _, name := range w.nodes {
		if n := w.node(name); n != nil {
			total++
			drained := n.Spec.Unschedulable && w.leftOn(name) == 0
			if ready(n) == corev1.ConditionUnknown && w.visiblyRunning(name) && !drained {
				unresponsive++
			}
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stormPercent = percent
	switch storm := unresponsive > max(1, total*percent/100); {
	case !storm:
		w.stormSince = time.Time{}
	case w.stormSince.IsZero():
		w.stormSince = time.Now()
	}
}

func (w *world) checkNoStorm(what, node string) {
	w.mu.Lock()
	since, percent := w.stormSince, w.stormPercent
	w.mu.Unlock()
	if !since.IsZero() {
		w.watchStorm(percent) // The storm may have ended since the last step.
		w.mu.Lock()
		since = w.stormSince
		w.mu.Unlock()
	}
	if !since.IsZero() && time.Since(since) > 2*time.Second {
		w.violate("S6: %s of %s is sent in a storm that began at %s", what, node, since.Format("15:04:05"))
	}
}

// writers records which leader last wrote each object.
type writers struct {
	// terms numbers the processes in the order in which they became the leader.
	terms map[string]int
	count int
	last  map[types.UID]int
}

// checkWrite checks a write that the API server has accepted: it must not follow a later leader's write to the object (S8).
func (w *world) checkWrite(p *process, c call, written object) {
	guarded := c.resource == v1alpha1.FencingCases.Resource || c.resource == v1alpha1.FencingMachines.Resource || c.name == kube.StormLease
	if !c.writes() || written == nil || !guarded && !c.election() {
		return
	}
	leads := w.holder() == p.name
	w.mu.Lock()
	s := &w.writers
	if s.terms == nil {
		s.terms, s.last = map[string]int{}, map[types.UID]int{}
	}
	if leads && (s.count == 0 || s.terms[p.name] != s.count) {
		s.count++
		s.terms[p.name] = s.count
	}
	stale := guarded && s.terms[p.name] < s.last[written.GetUID()]
	s.last[written.GetUID()] = s.terms[p.name]
	w.mu.Unlock()
	if stale {
		w.violate("S8: the deposed %s has overwritten a later leader: %s", p.name, c)
	}
}

// checkReport checks an Event or a notification: a process that can know that it was deposed sends none (S8).
func (w *world) checkReport(p *process, what string) {
	if holder := w.holder(); holder != "" && holder != p.name && !p.isDead() && !p.unawareOfPause() {
		w.violate("S8: %s reports %s while %s is the leader", p.name, what, holder)
	}
}

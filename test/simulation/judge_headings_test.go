package simulation

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// These rules compare the numbers in the pages' headings with the world.

const (
	// noticedWithin is how long a change may go unnoticed: an overdue Lease, or the age at which a page is out of date.
	noticedWithin = 35 * time.Second
	// Each replica is judged every headingsEvery for unsettledFor after anything that its caches must catch up with.
	headingsEvery, unsettledFor = 3 * time.Second, 90 * time.Second
)

var vagueHeading = regexp.MustCompile(`^\d+ alerts? (is|are) open|^The current state is unknown|^Out of date|^Loading`)

// quantity is something that a heading can count. The namespace is empty for the overview.
type quantity struct{ what, namespace string }

// bounds has the values that a view may give a quantity. They differ while a node's state is unclear, or a pod is terminating.
type bounds struct{ least, most int }

type census map[quantity]bounds

func (c census) add(what, namespace string, surely, possibly bool) {
	b := c[quantity{what, namespace}]
	if surely {
		b.least++
	}
	if surely || possibly {
		b.most++
	}
	c[quantity{what, namespace}] = b
}

// headingNumbers finds each quantity in a heading. A quantity that occurs more than once is the sum.
var headingNumbers = map[string]*regexp.Regexp{
	"Ready nodes":             regexp.MustCompile(`(\d+) of \d+ nodes? \w+ Ready`),
	"nodes":                   regexp.MustCompile(`\d+ of (\d+) nodes? \w+ Ready`),
	"open cases":              regexp.MustCompile(`(no|\d+) cases? \w+ open`),
	"failed nodes":            regexp.MustCompile(`^(\d+) nodes? (?:unresponsive|\w+ NotReady)`),
	"nodes with a case":       regexp.MustCompile(`(?:handling|observing) (\d+)`),
	"unresolved nodes":        regexp.MustCompile(`(\d+) nodes? needs? attention`),
	"paused nodes":            regexp.MustCompile(`paused for (\d+) node`),
	"unfenceable nodes":       regexp.MustCompile(`^(\d+) nodes? cannot be fenced`),
	"machines with a warning": regexp.MustCompile(`^(\d+) machines? with a warning`),
	"affected workloads":      regexp.MustCompile(`(\d+) (?:workload|StatefulSet)s? (?:down|degraded|with lost pods|\w+ not restarted)`),
	"Ready pods":              regexp.MustCompile(`(\d+) of \d+ pods? \w+ Ready`),
	"pods":                    regexp.MustCompile(`(?:\d+ of |: )(no|\d+) pods? (?:\w+ Ready|found)`),
	"pods on failed nodes":    regexp.MustCompile(`^(\d+) pods? \w+ on (?:a )?failed`),
}

func numbersIn(heading string) map[string]int {
	found := map[string]int{}
	for what, pattern := range headingNumbers {
		for _, m := range pattern.FindAllStringSubmatch(heading, -1) {
			n, _ := strconv.Atoi(m[1]) // "no" is 0.
			found[what] += n
		}
	}
	return found
}

// isCalm reports whether a heading names no trouble: the overview only counts nodes and cases, or all pods of a namespace are Ready.
func isCalm(heading string) bool {
	n := numbersIn(heading)
	_, ofCases := n["open cases"]
	pods, ofPods := n["pods"]
	return ofCases || ofPods && n["Ready pods"] == pods
}

// headingsState is what judgeHeadings remembers.
type headingsState struct {
	// recent has the censuses of the last noticedWithin.
	recent map[time.Time]census
	// failedSince has each node whose pods do not serve, and affected the namespaces whose working pods have been on one for noticedWithin.
	failedSince map[string]time.Time
	affected    map[string]bool
	// mostPods has the most pods that each workload has had.
	mostPods map[fencing.Owner]int
	// viewers has a viewer for each running replica.
	viewers             map[*process]*viewer
	unsettledAt, readAt time.Time
}

// nodeHealth is what the census knows about a node. The zero value stands for a deleted one.
type nodeHealth struct {
	// works is set if the node is Ready and its host is running. surelyWorks is set if no view has a reason to doubt that.
	works, surelyWorks bool
}

// takeCensus counts the world's cases, nodes and pods.
func (v *viewJudge) takeCensus() {
	s, c := &v.headings, census{}
	if s.recent == nil {
		s.recent, s.mostPods = map[time.Time]census{}, map[fencing.Owner]int{}
	}
	nodes := v.countNodes(c, v.countCases(c))
	listed, _ := v.api.list(podsResource, "", "")
	pods := make([]*corev1.Pod, len(listed))
	for i, o := range listed {
		pods[i] = o.(*corev1.Pod)
	}
	s.countPods(c, pods, nodes)
	s.noteFailures(pods, nodes)
	maps.DeleteFunc(s.recent, func(at time.Time, _ census) bool { return time.Since(at) > noticedWithin })
	s.recent[time.Now()] = c
}

// countCases adds the cases to the census, and returns the nodes that have an open one.
func (v *viewJudge) countCases(c census) (inCase map[string]bool) {
	inCase, unresolved := map[string]bool{}, map[string]bool{}
	for _, fc := range v.cases() {
		node, open := fc.Spec.NodeName, fc.Status.State != "Closed"
		c.add("open cases", "", open, false)
		c.add("nodes with a case", "", false, open && !inCase[node])
		c.add("unresolved nodes", "", false, (open || fc.Status.Unresolved) && !unresolved[node])
		inCase[node], unresolved[node] = inCase[node] || open, unresolved[node] || open || fc.Status.Unresolved
	}
	return inCase
}

// countNodes adds the nodes and their machines to the census.
func (v *viewJudge) countNodes(c census, inCase map[string]bool) map[string]nodeHealth {
	requests, _ := v.api.list(v1alpha1.FencingRequests, "", "")
	allPaused := v.hasOwnPause("")
	anyPaused := slices.ContainsFunc(requests, func(o object) bool { return actionOf(o) == v1alpha1.Pause })
	health := map[string]nodeHealth{}
	nodes, _ := v.api.list(nodesResource, "", "")
	for _, o := range nodes {
		name, server := o.GetName(), v.servers[o.GetName()]
		gone := server != nil && !server.online() && !v.kubelets[name].running
		stored, _ := v.api.get(leasesResource, corev1.NamespaceNodeLease, name)
		l, _ := stored.(*coordinationv1.Lease)
		renews := l != nil && l.Spec.RenewTime != nil && time.Since(l.Spec.RenewTime.Time).Abs() < 15*time.Second
		h := nodeHealth{works: !gone && ready(o.(*corev1.Node)) == corev1.ConditionTrue}
		h.surelyWorks = h.works && renews && !inCase[name]
		health[name] = h
		c.add("nodes", "", true, true)
		c.add("Ready nodes", "", h.surelyWorks, h.works)
		c.add("failed nodes", "", false, !h.surelyWorks)
		_, annotated := o.GetAnnotations()[kube.PausedAnnotation]
		c.add("paused nodes", "", server != nil && v.certainlyPaused(name), annotated || allPaused || anyPaused && v.hasOwnPause(name))
		check := v.fenceable(name)
		c.add("unfenceable nodes", "", false, strings.HasPrefix(check, "False "))
		heldWithWarning := check != "" && v.fencingMachine(name).Status.WarningReason != ""
		c.add("machines with a warning", "", false, strings.HasPrefix(check, "True ") && check != "True Ready" || heldWithWarning)
	}
	return health
}

// countPods adds the pods to the census, and the workloads that have fewer Ready pods than they once had pods.
func (s *headingsState) countPods(c census, pods []*corev1.Pod, nodes map[string]nodeHealth) {
	wanted, serving := map[fencing.Owner]int{}, map[fencing.Owner]int{}
	for _, pod := range pods {
		scheduled, node, leaves := pod.Spec.NodeName != "", nodes[pod.Spec.NodeName], pod.DeletionTimestamp != nil
		active := !leaves && pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed
		serves := active && pod.Status.Phase != corev1.PodPending && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
		c.add("pods", pod.Namespace, active, leaves)
		c.add("Ready pods", pod.Namespace, serves && node.surelyWorks, serves && node.works)
		c.add("pods on failed nodes", "", scheduled && active && !node.works, scheduled && !node.surelyWorks)
		if owner := kube.OwnerOf(pod); owner.Kind != "DaemonSet" && owner.Kind != "Node" {
			if active || !node.surelyWorks {
				wanted[owner]++
			}
			if serves && node.surelyWorks {
				serving[owner]++
			}
		}
	}
	for owner, n := range wanted {
		s.mostPods[owner] = max(s.mostPods[owner], n)
	}
	for owner, most := range s.mostPods {
		namespace, _, _ := strings.Cut(owner.Name, "/")
		c.add("affected workloads", "", false, serving[owner] < most)
		c.add("affected workloads", namespace, false, serving[owner] < most)
	}
}

// noteFailures updates failedSince and affected. A node has failed if it is not Ready, if its host is gone, or if it was deleted.
func (s *headingsState) noteFailures(pods []*corev1.Pod, nodes map[string]nodeHealth) {
	failed := map[string]time.Time{}
	note := func(node string) {
		if failed[node] = s.failedSince[node]; failed[node].IsZero() {
			failed[node], s.unsettledAt = time.Now(), time.Now()
		}
	}
	for name, h := range nodes {
		if !h.works {
			note(name)
		}
	}
	s.affected = map[string]bool{}
	for _, pod := range pods {
		if node := pod.Spec.NodeName; node != "" && !nodes[node].works {
			note(node)
			if isWorkloadPod(pod) && time.Since(failed[node]) > noticedWithin {
				s.affected[""], s.affected[pod.Namespace] = true, true
			}
		}
	}
	s.failedSince = failed
}

// lately returns the widest bounds that a quantity has had within noticedWithin.
func (s *headingsState) lately(q quantity) bounds {
	b := s.recent[time.Now()][q]
	for _, c := range s.recent {
		b = bounds{min(b.least, c[q].least), max(b.most, c[q].most)}
	}
	return b
}

func pathOf(namespace string) string {
	if namespace == "" {
		return "/fleet"
	}
	return "/namespaces/" + namespace
}

// judgeHeadings rejects a heading that is better than the world. It applies to every replica, even without a leader or an API server,
// because a view can always say that it does not know.
func (v *viewJudge) judgeHeadings(blind bool) {
	s := &v.headings
	v.takeCensus()
	viewers := map[*process]*viewer{}
	for _, r := range v.runningReplicas() {
		if viewers[r.process] = s.viewers[r.process]; viewers[r.process] == nil {
			viewers[r.process], s.unsettledAt = v.viewer.of(r.process), time.Now()
		}
		if blind || !r.process.reachesAPI() {
			s.unsettledAt = time.Now()
		}
	}
	s.viewers = viewers
	every := 5 * *viewEvery
	if time.Since(s.unsettledAt) < unsettledFor {
		every = headingsEvery
	}
	if time.Since(s.readAt) < every {
		return
	}
	s.readAt = time.Now()
	namespaces := slices.Sorted(maps.Keys(s.affected))
	for _, r := range v.runningReplicas() {
		if p := r.process; !p.isFrozen() && !p.ended() {
			for _, namespace := range namespaces {
				heading := viewers[p].read(pathOf(namespace)).heading
				if isCalm(heading) {
					v.fail(unnoticedFailure, "", "got %q, although a pod has been on a failed node for over %s", heading, noticedWithin)
				}
				for what, n := range numbersIn(heading) {
					if most := s.lately(quantity{what, namespace}).most; strings.HasPrefix(what, "Ready") && n > most {
						v.fail(unnoticedFailure, "", "got %q, although there have been at most %d %s for %s", heading, most, what, noticedWithin)
					}
				}
			}
		}
	}
}

// judgeNumbers requires that each number is right while the leader is working, and that a warning is specific.
func (v *viewJudge) judgeNumbers() {
	namespaces := map[string]bool{"": true, "bystander": true}
	for q := range v.headings.recent[time.Now()] {
		namespaces[q.namespace] = true
	}
	for namespace := range namespaces {
		page := v.overview
		if namespace != "" {
			page = v.viewer.read(pathOf(namespace))
		}
		v.compareNumbers(namespace, page.heading)
		if namespace == "bystander" && (!isCalm(page.heading) || strings.Contains(page.text, "node failure")) {
			v.claims(needlessDoubt, "got %q or a warning for a namespace without pods, although the leader is working", page.heading)
		}
	}
	if vagueHeading.MatchString(v.overview.heading) {
		v.claims(needlessDoubt, "got %q, which does not say what is wrong, although the leader is working", v.overview.heading)
	}
}

// compareNumbers compares each number in the heading of a namespace's page, or of the overview for "", with the recent censuses.
func (v *viewJudge) compareNumbers(namespace, heading string) {
	for what, n := range numbersIn(heading) {
		if b := v.headings.lately(quantity{what, namespace}); n < b.least || n > b.most {
			v.claims(wrongNumber, "got %q, but the number of %s is from %d to %d", heading, what, b.least, b.most)
		}
	}
}

// Package illness looks after nodes that run and show a sign of illness: it tells people, cordons and drains. It works
// beside the loop of the cases, which never waits for it.
//
// What lives here: ward.go observes, treat.go acts and tells. What must not: judgement, which is fencing.Illness.Treat's.
package illness

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/election"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/people"
	"github.com/nodefence/nodefence/controller/requests"
	"github.com/nodefence/nodefence/fencing"
)

// roundEvery is how often all nodes are looked at, in the cache.
const checkEvery = 10 * time.Second

// Ward makes its rounds while the controller leads.
type Drainer struct {
	Clock    clock.Clock
	Kube     *kube.Cluster
	Election *election.Election
	Requests *requests.Book
	People   *people.Reporter
	// Rules and Budget are those in force. Without Rules no round is made.
	Rules  func(*corev1.Node) fencing.Illness
	Budget func() fencing.Budget
	// Storm, Lease and Orders are what the controller knows.
	Storm  func() bool
	Lease  func(node string) fencing.LeaseFacts
	Orders func(node string) []fencing.Order

	// charts are by node, from its first symptom until it is well.
	records map[string]*nodeRecord
	// watching is set after the first round.
	watching bool
}

// chart is what this leader has seen of a node, and said of it.
type nodeRecord struct {
	uid         types.UID
	group       string
	onsets      map[onset]time.Time
	unhealthyAt time.Time
	// sentFor is the resource version for which a cordon was sent. It can only arrive while the Node has that.
	sentFor    string
	reported   fencing.Entry
	reportedAt map[fencing.Reason]time.Time
}

// onset is one change of a condition: with another time of its transition it was gone between two rounds.
type onset struct {
	condition, status string
	transition        int64
}

// Run makes rounds until ctx ends; none before it can be known who is silent (S6).
func (d *Drainer) Run(ctx context.Context) {
	if d.Rules == nil {
		return
	}
	d.records = map[string]*nodeRecord{}
	begun := d.Clock.Now()
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		known := d.Clock.Now().Add(-fencing.LateAfter)
		if !begun.After(known) && !d.Clock.At(d.Election.Regained()).After(known) {
			d.checkNodes(ctx)
			d.watching = true
		}
	}
}

func (d *Drainer) checkNodes(ctx context.Context) {
	for name, c := range d.records {
		if n, there := d.Kube.Node(name); !there || n.UID != c.uid {
			d.report(name, fencing.Care{Reason: fencing.ReasonWell, Message: "the Node was deleted"})
		}
	}
	var all, tracked []*corev1.Node
	for _, o := range d.Kube.Nodes.GetStore().List() {
		if n, ok := o.(*corev1.Node); ok {
			all = append(all, n)
			if d.track(n) {
				tracked = append(tracked, n)
			}
		}
	}
	if len(tracked) == 0 {
		return
	}
	census := fencing.Census{Now: d.Clock.Now(), Budget: d.Budget(), Storm: d.Storm()}
	for _, n := range all {
		rules := d.Rules(n)
		census.Count(rules.Group, d.observe(n, rules))
	}
	slices.SortFunc(tracked, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range tracked {
		care := d.reconcile(ctx, n, &census)
		if ctx.Err() != nil {
			return // the end of the term is no news of the node
		}
		d.report(n.Name, care)
	}
}

// admit tells whether the node has a chart, and begins one at a symptom or a mark of ours.
func (d *Drainer) track(n *corev1.Node) bool {
	if d.records[n.Name] != nil {
		return true
	}
	cordon, _ := kube.CordonOf(n)
	if !cordon.Marked() && len(n.Status.Conditions) == 1 && n.Status.Conditions[0].Type == corev1.NodeReady {
		return false // Ready is no sign, and to find the group of thousands of nodes takes time
	}
	rules := d.Rules(n)
	if !cordon.Marked() && !slices.ContainsFunc(rules.Signs, func(s fencing.Sign) bool { return matchingCondition(n, s) != nil }) {
		return false
	}
	d.records[n.Name] = &nodeRecord{uid: n.UID, group: rules.Group, unhealthyAt: d.Clock.Now(), reportedAt: map[fencing.Reason]time.Time{}}
	return true
}

// showing gives the condition by which the node shows the sign, or nil.
func matchingCondition(n *corev1.Node, s fencing.Sign) *corev1.NodeCondition {
	for i := range n.Status.Conditions {
		if c := &n.Status.Conditions[i]; string(c.Type) == s.Condition && string(c.Status) == s.Status {
			return c
		}
	}
	return nil
}

// examine gives what the Node says of its health, and brings its chart up to date.
func (d *Drainer) observe(n *corev1.Node, rules fencing.Illness) fencing.Patient {
	p := fencing.Patient{Node: kube.NodeFacts(n), Lease: d.Lease(n.Name)}
	p.Cordon, _ = kube.CordonOf(n)
	c := d.records[n.Name]
	if c == nil {
		return p
	}
	now := d.Clock.Now()
	onsets := map[onset]time.Time{}
	for _, s := range rules.Signs {
		shown := matchingCondition(n, s)
		if shown == nil {
			continue
		}
		key := onset{s.Condition, s.Status, shown.LastTransitionTime.Unix()}
		since, known := c.onsets[key]
		if !known {
			since = d.symptomSince(shown.LastTransitionTime.Time, now)
		}
		onsets[key] = since
		p.Symptoms = append(p.Symptoms, fencing.Symptom{Sign: s, Since: since})
	}
	c.onsets = onsets
	if len(onsets) > 0 || !p.Up(now) {
		c.unhealthyAt = now
	}
	p.UnwellAt = c.unhealthyAt
	p.CordonSent = c.sentFor == n.ResourceVersion
	p.Orders = d.Orders(n.Name)
	return p
}

// began is since when a symptom counts that is seen for the first time. The node's own clock is believed only of what
// a new leader finds.
func (d *Drainer) symptomSince(transition, now time.Time) time.Time {
	if d.watching || transition.IsZero() || d.Clock.Ours(transition).After(now) {
		return now
	}
	return d.Clock.Ours(transition)
}

// Ward is the former name of Drainer.
//
// Deprecated: use Drainer.
type Ward = Drainer

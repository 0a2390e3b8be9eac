package memory

import (
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// Cases holds the open cases as they were last stored, and those that are provisional. The leader is the only
// writer, so that its own copies are newer than any watch; what others do to the
// objects (a person deletes one) comes in through forget.
type Cases struct {
	mu     sync.Mutex
	byNode map[string]*OpenCase
	// acting are the nodes of the cases in action: each decision asks for all others, and in an
	// outage there are many cases.
	acting map[string]bool
	// blocked are the nodes whose case cannot be read, with the object's UID.
	blocked map[string]string
	// doubtful are the decisions whose storing failed, by node: perhaps only the answer
	// was lost, of one of them.
	unconfirmed map[string][]unconfirmedWrite
}

// doubt is a decision whose storing failed at that time.
type unconfirmedWrite struct {
	fencing.Decision
	at time.Time
}

// OpenCase is one open case.
type OpenCase struct {
	// Stored is the object as the API server has it; nil while the case is provisional.
	Stored *v1alpha1.FencingCase
	// Case is the same as a value for decisions.
	Case fencing.Case
	// reserved is set from the decision to act until it is stored, so that two
	// nodes decided at the same moment cannot both take the budget's last place.
	reserved bool
	// saved is when the newest reading was asked for that has been stored.
	saved time.Time
	// tainted is when the API server has taken the taint that is intended, as long as nothing was stored since.
	tainted time.Time
}

// NewOpenCase gives a case as it is stored; without an object it is provisional.
func NewOpenCase(kase fencing.Case, stored *v1alpha1.FencingCase) *OpenCase {
	return &OpenCase{Stored: stored, Case: kase}
}

// setPage puts a page into the book in the place of the node's last one; nil for none. It is called, too,
// when a page has changed.
func (b *Cases) set(node string, p *OpenCase) {
	if p == nil {
		delete(b.byNode, node)
	} else {
		b.byNode[node] = p
	}
	if p != nil && (p.reserved || p.Case.InAction()) {
		b.acting[node] = true
	} else {
		delete(b.acting, node)
	}
}

// evidenceEvery is how often readings are stored that change nothing: for people who look at the case, as a new
// leader proves by its own readings. A case may be held for days and its machine read every few seconds, and in an
// outage there are hundreds of them.
const evidenceEvery = 2 * time.Minute

func newCases() *Cases {
	return &Cases{byNode: map[string]*OpenCase{}, acting: map[string]bool{}, blocked: map[string]string{}, unconfirmed: map[string][]unconfirmedWrite{}}
}

// Get gives the node's open case, or the zero values.
func (b *Cases) Get(node string) (fencing.Case, *v1alpha1.FencingCase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p := b.byNode[node]; p != nil {
		return p.Case, p.Stored
	}
	return fencing.Case{}, nil
}

// Decide calls decide with the nodes of the other cases in action, and reserves the
// node's place if the decision needs one.
func (b *Cases) Decide(node string, now time.Time, decide func(inAction []string) fencing.Decision) fencing.Decision {
	b.mu.Lock()
	defer b.mu.Unlock()
	dec := decide(b.othersInAction(node, now))
	p := b.byNode[node]
	if p == nil && dec.Case.InAction() {
		p = &OpenCase{}
	}
	if p != nil {
		p.reserved = dec.Case.InAction()
		b.set(node, p)
	}
	return dec
}

// InAction gives the nodes of the other cases in action.
func (b *Cases) InAction(node string, now time.Time) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.othersInAction(node, now)
}

func (b *Cases) othersInAction(node string, now time.Time) []string {
	var nodes []string
	for n := range b.acting {
		if n != node {
			nodes = append(nodes, n)
		}
	}
	// What was perhaps stored counts, also where the object itself is not known: another
	// may not take its place (S6).
	for n, writes := range b.unconfirmed {
		if n != node && perhapsInAction(writes, now) && !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Put records what was stored. A closed case leaves the book.
func (b *Cases) Put(kase fencing.Case, stored *v1alpha1.FencingCase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.unconfirmed, kase.Node)
	if !kase.Open() {
		b.set(kase.Node, nil)
		return
	}
	newest, _ := kase.Newest()
	p := NewOpenCase(kase, stored)
	p.saved = newest.AskedAt
	b.set(kase.Node, p)
}

// Created records the object of a new case whose first decision could not be stored with it.
// What was reserved for that decision stays so until notStored.
func (b *Cases) Created(begun fencing.Case, stored *v1alpha1.FencingCase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := NewOpenCase(begun, stored)
	if before := b.byNode[begun.Node]; before != nil {
		if before.Case.Open() && before.Case.Name == begun.Name {
			p = NewOpenCase(before.Case, stored) // it was provisional, and knows more
		}
		p.reserved = before.reserved
	}
	b.set(begun.Node, p)
}

// Keep takes in a case of which nothing has changed but its readings, and the words for
// them, without storing it, and tells whether it did. What is intended is stored always
// (S9), with the readings that it rests on.
func (b *Cases) Keep(kase fencing.Case) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.byNode[kase.Node]
	if _, doubted := b.unconfirmed[kase.Node]; doubted || p == nil || p.Stored == nil {
		return false
	}
	newest, _ := kase.Newest()
	if since := newest.AskedAt.Sub(p.saved); since < 0 || since >= evidenceEvery {
		return false
	}
	before := p.Case
	after := kase
	before.Witnesses = nil
	after.Witnesses = nil
	before.Verdict.Message = after.Verdict.Message
	before.Hold.Message = after.Hold.Message
	if before.Verdict.Kind == after.Verdict.Kind && before.Verdict.Reason == after.Verdict.Reason {
		before.Verdict = after.Verdict
	}
	if before.Hold.Reason == "" && after.Hold.Reason == "" {
		before.Hold = after.Hold // since when the case waits for a verdict that lasts
	}
	if !reflect.DeepEqual(before, after) {
		return false
	}
	p.Case = kase
	return true
}

// Provisional takes in a case on which nothing hangs yet, without storing it, and tells whether it
// did. One that ends so leaves nothing behind.
func (b *Cases) Provisional(dec fencing.Decision, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	node := dec.Case.Node
	p := b.byNode[dec.Case.Node]
	if _, doubted := b.unconfirmed[node]; doubted || p != nil && p.Stored != nil || !dec.Provisional(now) {
		return false
	}
	if dec.Case.Open() {
		b.set(node, NewOpenCase(dec.Case, nil))
	} else {
		b.set(node, nil)
	}
	return true
}

// watchTellsWithin is how long the watch is given to tell of our own taint.
const maxWatchLag = 2 * time.Second

// Tainted takes in that the API server has taken the taint of the node's case.
func (b *Cases) Tainted(node string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p := b.byNode[node]; p != nil {
		p.tainted = now
	}
}

// JustTainted tells whether that was so short a time ago that the caches may not have it yet.
func (b *Cases) JustTainted(node string, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.byNode[node]
	return p != nil && now.Sub(p.tainted) < maxWatchLag
}

// maxDoubts is how many decisions are kept of which it is not known whether they were
// stored.
const maxUnconfirmed = 30

// NotStored ends a decision whose storing failed: what decide reserved for it is given back.
// With perhaps set it is not known whether only the answer was lost, and the decision is
// kept. Both happen in one step: no other case may find the place free in between (S6).
func (b *Cases) NotStored(node string, dec fencing.Decision, perhaps bool, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if all := b.unconfirmed[node]; perhaps {
		b.unconfirmed[node] = append(all[:min(len(all), maxUnconfirmed-1)], unconfirmedWrite{dec, now})
	}
	p := b.byNode[node]
	if p == nil {
		return
	}
	p.reserved = false
	if p.Stored == nil && !p.Case.Open() {
		p = nil
	}
	b.set(node, p)
}

// Doubted finds the decision that has made a node's case what it is, among those of
// which it was not known whether they were stored.
func (b *Cases) Doubted(kase fencing.Case) (fencing.Decision, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, d := range b.unconfirmed[kase.Node] {
		if reflect.DeepEqual(d.Case, kase) {
			return d.Decision, true
		}
	}
	return fencing.Decision{}, false
}

// perhapsInAction tells whether a case may be in action although its storing failed: for as long as
// what was given up may arrive yet. One whose intent has not been stored for longer, again and again,
// keeps no place from others.
func perhapsInAction(writes []unconfirmedWrite, now time.Time) bool {
	first := slices.IndexFunc(writes, func(d unconfirmedWrite) bool { return d.Case.InAction() })
	return first >= 0 && now.Sub(writes[first].at) <= fencing.ArrivesWithin
}

// Forget drops the node's case when the object with that UID was deleted, and
// tells whether it did.
func (b *Cases) Forget(node, uid string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.blocked[node] == uid {
		delete(b.blocked, node)
		return true
	}
	p := b.byNode[node]
	if p == nil || p.Stored == nil || string(p.Stored.UID) != uid {
		return false
	}
	b.set(node, nil)
	delete(b.unconfirmed, node)
	return true
}

// Open lists the open cases by the names of their nodes.
func (b *Cases) Open() []fencing.Case {
	b.mu.Lock()
	defer b.mu.Unlock()
	cases := make([]fencing.Case, 0, len(b.byNode))
	for _, p := range b.byNode {
		if p.Stored != nil {
			cases = append(cases, p.Case)
		}
	}
	slices.SortFunc(cases, func(a, b fencing.Case) int { return strings.Compare(a.Node, b.Node) })
	return cases
}

// AddHeld adds to what is seen of the cluster the cases of which people are told together.
func (b *Cases) AddHeld(seen *fencing.ClusterView) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for node, p := range b.byNode {
		switch h := p.Case.Hold; { // of the messages, the same one each time
		case h.Reason == fencing.ReasonStorm:
			seen.Holding++
			seen.Why = max(seen.Why, h.Message)
		case h.ToldForAll():
			seen.Waiting = append(seen.Waiting, node)
			seen.WaitingFor = max(seen.WaitingFor, h.Message)
		}
	}
	slices.Sort(seen.Waiting)
}

// Reset replaces everything.
func (b *Cases) Reset(open map[string]*OpenCase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.byNode = open
	b.acting = map[string]bool{}
	for node, p := range open {
		b.set(node, p)
	}
}

// Block forbids everything about a node until its unreadable case is deleted.
func (b *Cases) Block(node, uid string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.set(node, nil)
	b.blocked[node] = uid
}

// All gives the open cases, and how many there are that cannot be read.
func (b *Cases) All() (open []fencing.Case, unusable int) {
	open = b.Open()
	b.mu.Lock()
	defer b.mu.Unlock()
	return open, len(b.blocked)
}

// IsBlocked tells whether the node's case cannot be read.
func (b *Cases) IsBlocked(node string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, blocked := b.blocked[node]
	return blocked
}

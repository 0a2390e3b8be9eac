package memory

import (
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Mailbox keeps, for each node, what its machine has answered until a decision
// that took it in has been stored, and knows which questions are under way.
type Mailbox struct {
	mu    sync.Mutex
	boxes map[string]*box
}

type box struct {
	inboxes  map[string]*inbox // by provider
	powerOff *fencing.PowerOffResult
	powerOn  *fencing.PowerOnResult
	// switching is set while a power-off or a power-on is under way.
	switching bool
}

// letter is what one provider has answered, oldest first, and whether it is being asked.
type inbox struct {
	readings []*fencing.Reading
	inFlight bool
}

// mostUnread bounds how many answers of a provider are kept while a case waits for the API server: at the
// usual interval as many as come in 40 s.
const maxUnread = 8

func newMailbox() *Mailbox { return &Mailbox{boxes: map[string]*box{}} }

func (m *Mailbox) box(node string) *box {
	b := m.boxes[node]
	if b == nil {
		b = &box{inboxes: map[string]*inbox{}}
		m.boxes[node] = b
	}
	return b
}

func (b *box) inbox(provider string) *inbox {
	l := b.inboxes[provider]
	if l == nil {
		l = &inbox{}
		b.inboxes[provider] = l
	}
	return l
}

// tidy drops what is empty.
func (m *Mailbox) dropEmpty(node string, b *box) {
	for provider, l := range b.inboxes {
		if !l.inFlight && len(l.readings) == 0 {
			delete(b.inboxes, provider)
		}
	}
	if len(b.inboxes) == 0 && b.powerOff == nil && b.powerOn == nil && !b.switching {
		delete(m.boxes, node)
	}
}

// BeginReading tells whether a reading may begin: one at a time for each machine
// and provider, and none while a power-off or power-on is under way, whose outcome it
// could mistake.
func (m *Mailbox) BeginReading(node, provider string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.box(node)
	l := b.inbox(provider)
	if l.inFlight || b.switching {
		m.dropEmpty(node, b)
		return false
	}
	l.inFlight = true
	return true
}

// EndReading ends a reading, and keeps its answer.
func (m *Mailbox) EndReading(node, provider string, r fencing.Reading) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.box(node).inbox(provider)
	l.inFlight = false
	l.readings = append(l.readings, &r)
	if len(l.readings) > maxUnread {
		l.readings = slices.Clone(l.readings[1:])
	}
}

// HasNewer tells whether an answer lies there that was asked for after the last one.
func (m *Mailbox) HasNewer(node, provider string, last time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.boxes[node]
	if b == nil || b.inboxes[provider] == nil {
		return false
	}
	all := b.inboxes[provider].readings
	return len(all) > 0 && all[len(all)-1].AskedAt.After(last)
}

// EndSurvey ends a reading that no case has asked for: it is kept only for a case
// that was opened meanwhile.
func (m *Mailbox) EndSurvey(node, provider string, r fencing.Reading, open func() bool) {
	if open() {
		m.EndReading(node, provider, r)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.box(node)
	b.inbox(provider).inFlight = false
	m.dropEmpty(node, b)
}

// BeginSwitching tells whether a power-off or power-on may begin: one at a time.
func (m *Mailbox) BeginSwitching(node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.box(node)
	if b.switching {
		return false
	}
	b.switching = true
	return true
}

// EndSwitching ends a power-off or a power-on, and keeps how it ended.
func (m *Mailbox) EndSwitching(node string, action fencing.ActionKind, r fencing.PowerOffResult) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.box(node)
	b.switching = false
	if on := fencing.PowerOnResult(r); action == fencing.ActionPowerOn {
		b.powerOn = &on
	} else {
		b.powerOff = &r
	}
}

// Peek puts into the observation what lies in the node's box, and leaves it there.
func (m *Mailbox) Peek(node string, o *fencing.Observation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.boxes[node]
	if b == nil {
		return
	}
	for i := range o.Sources {
		if l := b.inboxes[o.Sources[i].Provider]; l != nil && len(l.readings) > 0 {
			newest := len(l.readings) - 1
			o.Sources[i].Reading, o.Sources[i].Earlier = l.readings[newest], slices.Clone(l.readings[:newest])
		}
	}
	o.PowerOff = b.powerOff
	o.PowerOn = b.powerOn
}

// Take removes what a stored decision took in, unless something newer has come,
// and what has come by ways that the node has no more.
func (m *Mailbox) Take(node string, o *fencing.Observation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.boxes[node]
	if b == nil {
		return
	}
	known := map[string]bool{}
	for _, s := range o.Sources {
		known[s.Provider] = true
		if l := b.inboxes[s.Provider]; l != nil {
			l.readings = l.readings[slices.Index(l.readings, s.Reading)+1:]
		}
	}
	for provider, l := range b.inboxes {
		if !known[provider] {
			l.readings = nil
		}
	}
	if b.powerOff == o.PowerOff {
		b.powerOff = nil
	}
	if b.powerOn == o.PowerOn {
		b.powerOn = nil
	}
	m.dropEmpty(node, b)
}

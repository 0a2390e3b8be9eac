package redfishbmc

import (
	"sync/atomic"
	"time"
)

// Area is a part of the service; areas may be joined with |.
type Area uint

const (
	AreaRoot       Area = 1 << iota // the service root
	AreaSessions                    // SessionService and all beneath it
	AreaCollection                  // the collection of systems
	AreaSystem                      // a ComputerSystem
	AreaAction                      // its actions
	AreaChassis                     // Chassis, collection and member
	AreaManager                     // Managers, collection and member
	AreaOther                       // anything else

	// Everything is the whole service.
	Everything = AreaOther<<1 - 1
)

// Quirk is one misbehaviour of a BMC. It applies to the area in which real devices show it, unless
// At selects another.
type Quirk struct {
	Name string

	area Area
	// answer reports whether it handled the request in place of the service.
	answer func(*call) bool
	// edit changes or replaces a document.
	edit func(*call, any) any
	// body changes the encoded response.
	body func(*call, []byte) []byte
	// reset reports whether it handled a Reset command in place of the service.
	reset func(*call, string) bool
	// reapplies makes a BMC restart power on machines that are off.
	reapplies bool
	// handshakeDelay is added to each TLS handshake.
	handshakeDelay time.Duration
}

// At returns the same quirk for another area.
func (q Quirk) At(a Area) Quirk { q.area = a; return q }

// When returns the same quirk, limited to the requests for which applies returns true. Calls may be concurrent.
func (q Quirk) When(applies func() bool) Quirk {
	answer := q.answer
	q.answer = func(c *call) bool { return applies() && answer(c) }
	return q
}

// OfSystem returns the same quirk, limited to the requests for one system and its actions.
func (q Quirk) OfSystem(id string) Quirk {
	answer := q.answer
	q.answer = func(c *call) bool { return c.sys != nil && c.sys.ID == id && answer(c) }
	return q
}

// Times returns the same quirk, limited to n requests.
func (q Quirk) Times(n int64) Quirk {
	answer := q.answer
	left := new(atomic.Int64)
	left.Store(n)
	q.answer = func(c *call) bool { return left.Add(-1) >= 0 && answer(c) }
	return q
}

// onSystem returns a quirk that edits a ComputerSystem.
func onSystem(name string, change func(c *call, doc map[string]any)) Quirk {
	return Quirk{Name: name, area: AreaSystem, edit: func(c *call, v any) any {
		// Skip error responses.
		if doc, ok := v.(map[string]any); ok && c.sys != nil && doc["error"] == nil {
			change(c, doc)
		}
		return v
	}}
}

// setSystem returns a quirk that sets a property of a ComputerSystem.
func setSystem(name, property string, value any) Quirk {
	return onSystem(name, func(_ *call, doc map[string]any) { doc[property] = value })
}

// onMembers returns a quirk that edits the members of the Systems collection.
func onMembers(name string, change func(members []any) []any) Quirk {
	return Quirk{Name: name, area: AreaCollection, edit: func(_ *call, v any) any {
		if doc, ok := v.(map[string]any); ok {
			if members, ok := doc["Members"].([]any); ok {
				members = change(members)
				doc["Members"], doc["Members@odata.count"] = members, len(members)
			}
		}
		return v
	}}
}

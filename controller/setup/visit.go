package setup

import (
	"context"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Visitor reads machines. Each account goes to one machine after the other, and logs in once at each; when it is refused
// it goes to no more, so that no BMC locks it, and no directory that they all ask.
type Visitor struct {
	Registry providers.Registry
	// Timeout bounds one reading, and Pause is the time between two with the same account.
	Timeout, Pause time.Duration
	Accounts       map[string]providers.Credentials
	// Tell, if set, is told of each endpoint that was asked; from several goroutines.
	Tell func(*Endpoint)
}

// Machine is what was read at an endpoint.
type Machine struct {
	*Endpoint
	// By is the driver that read it.
	By       string
	Identity fencing.Identity
	Power    fencing.PowerState
	// Path is that of its ComputerSystem, where there are several behind the endpoint.
	Path string
	// Raw is what the driver cites of it, where there are several.
	Raw string
}

// Visit reads the machines at all endpoints. First those that are one machine each; then the Nodes that are still
// without a machine are looked for where there are several. What was not read says so in Unasked.
func (v Visitor) Visit(ctx context.Context, endpoints []*Endpoint, nodes []Node) []Machine {
	drivers, end := v.drivers(endpoints)
	defer end()
	var permitted []*Endpoint
	for _, e := range endpoints {
		switch {
		case e.Unasked != "":
		case e.Fingerprint == "" && (!e.IPMI || e.shared()):
			e.Unasked = "its certificate was not accepted"
		default:
			permitted = append(permitted, e)
		}
	}
	var mu sync.Mutex
	several := map[*Endpoint]bool{}
	found := v.forEachByAccount(ctx, permitted, func(e *Endpoint) []Machine {
		m, more := v.read(ctx, drivers, e)
		if more {
			mu.Lock()
			defer mu.Unlock()
			several[e] = true
		}
		return m
	})
	missing := unmatchedNodes(nodes, Match(nodes, found))
	shared := slices.DeleteFunc(slices.Clone(permitted), func(e *Endpoint) bool { return !several[e] })
	skipRejectedAccounts(permitted, shared)
	shared = slices.DeleteFunc(shared, func(e *Endpoint) bool { return e.Unasked != "" })
	found = append(found, v.forEachByAccount(ctx, shared, func(e *Endpoint) []Machine { return v.search(ctx, drivers, e, missing) })...)
	found = dropIdleDuplicates(found)
	order := map[*Endpoint]int{}
	for i, e := range endpoints {
		order[e] = i
	}
	slices.SortStableFunc(found, func(a, b Machine) int { return order[a.Endpoint] - order[b.Endpoint] })
	return found
}

// leaveRefused keeps accounts that were refused somewhere from where they have not logged in yet.
func skipRejectedAccounts(visited, next []*Endpoint) {
	at := map[string]string{}
	for _, e := range visited {
		if e.Unasked == rejection(e) {
			at[e.Account] = e.Address
		}
	}
	for _, e := range next {
		if at[e.Account] != "" && e.Unasked == "" {
			e.Unasked = skippedAfterRejection(e.Account, at[e.Account])
		}
	}
}

// each has each account go to its endpoints, one after the other; the accounts work side by side. After a refusal the
// account goes nowhere any more.
func (v Visitor) forEachByAccount(ctx context.Context, endpoints []*Endpoint, visit func(*Endpoint) []Machine) []Machine {
	accounts := map[string][]*Endpoint{}
	for _, e := range endpoints {
		accounts[e.Account] = append(accounts[e.Account], e)
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	var found []Machine
	for _, mine := range accounts {
		wg.Go(func() {
			for i, e := range mine {
				machines := visit(e)
				mu.Lock()
				found = append(found, machines...)
				mu.Unlock()
				if !v.pauseOrStop(ctx, e, mine[i+1:]) {
					return
				}
			}
		})
	}
	wg.Wait()
	return found
}

func skippedAfterRejection(account, at string) string {
	return fmt.Sprintf("skipped: the account %s was rejected at %s, and more failed logins may lock it", account, at)
}

// goOn waits before the next endpoint. After a refusal there is none, and those that are left say why.
func (v Visitor) pauseOrStop(ctx context.Context, last *Endpoint, next []*Endpoint) bool {
	if v.Tell != nil {
		v.Tell(last)
	}
	rejected := last.Unasked == rejection(last)
	if !rejected && len(next) > 0 {
		select {
		case <-time.After(v.Pause):
		case <-ctx.Done():
		}
	}
	why := ""
	switch {
	case rejected:
		why = skippedAfterRejection(last.Account, last.Address)
	case ctx.Err() != nil:
		why = "skipped: init was interrupted"
	default:
		return true
	}
	for _, e := range next {
		e.Unasked = why
	}
	return false
}

func rejection(e *Endpoint) string {
	return fmt.Sprintf("the account %s was rejected; correct its user name or password, then run this command again", e.Account)
}

// drivers makes one of each kind, and gives what ends them.
func (v Visitor) drivers(endpoints []*Endpoint) (map[string]providers.Driver, func()) {
	made := map[string]providers.Driver{}
	for _, name := range Drivers {
		s := providers.Settings{Name: name, Now: time.Now}
		if name == "libvirt" {
			s = pool(endpoints)
		}
		if d, err := v.Registry[name](s); err == nil {
			made[name] = d
		}
	}
	return made, func() {
		for _, d := range made {
			if c, ok := d.(io.Closer); ok {
				_ = c.Close() // sessions that are left open end by themselves
			}
		}
	}
}

// read asks for the one machine at an endpoint, by what answers best. It tells whether there are several.
func (v Visitor) read(ctx context.Context, drivers map[string]providers.Driver, e *Endpoint) (m []Machine, several bool) {
	if e.shared() {
		return nil, true
	}
	protocols := []string{"redfish", "ipmi"}
	switch {
	case e.Driver == "ipmi" || e.Fingerprint == "":
		protocols = protocols[1:]
	case !e.IPMI:
		protocols = protocols[:1]
	}
	for _, by := range protocols {
		r := v.query(ctx, drivers[by], e, providers.Machine{System: e.System})
		switch {
		case !r.Failed():
			e.Unasked = ""
			return []Machine{{Endpoint: e, By: by, Identity: r.Identity, Power: r.Power}}, false
		case r.Failure.Kind == fencing.Unauthorized:
			e.Unasked = rejection(e)
			return nil, false
		case r.Failure.Kind == fencing.Ambiguous && by == "redfish":
			return nil, true
		case e.Unasked == "": // of two ways, the better one's failure says more
			e.Unasked = by + ": " + r.Failure.Message
		}
		if !slices.Contains(fallbackFailures, r.Failure.Kind) {
			break
		}
	}
	return nil, false
}

// speaksNot are the failures after which another protocol may be tried: the account was not sent, or not looked at.
var fallbackFailures = []fencing.FailureKind{fencing.Unreachable, fencing.NotFound, fencing.Malformed, fencing.Failed}

// mostSearched bounds how many Nodes are looked for at one endpoint whose every answer takes a log-in.
const maxSearched = 64

// search looks for Nodes behind an endpoint that has several machines: first those that a list puts there.
func (v Visitor) search(ctx context.Context, drivers map[string]providers.Driver, e *Endpoint, nodes []Node) []Machine {
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b Node) int {
		switch {
		case e.listsNode(a) == e.listsNode(b):
			return 0
		case e.listsNode(a):
			return -1
		}
		return 1
	})
	by := e.Driver
	if !e.shared() {
		by = "redfish"
		nodes = nodes[:min(len(nodes), maxSearched)]
	}
	var found []Machine
	for n, r := range v.queryNodes(ctx, drivers[by], e, nodes) {
		elsewhere := r.Failure.Kind == fencing.NotFound || r.Failure.Kind == fencing.Ambiguous
		switch {
		case r.Failure.Kind == fencing.Unauthorized:
			e.Unasked = rejection(e)
			return found
		case !elsewhere && fencing.SameUUID(n.SystemUUID, r.Identity.UUID): // whose it is is known, even where its power is not
			found = append(found, Machine{Endpoint: e, By: by, Identity: r.Identity, Power: r.Power, Path: systemPathOf(r.Raw), Raw: r.Raw})
		case r.Failed() && !elsewhere:
			e.Unasked = by + ": " + r.Failure.Message
			return found // the next one would fare no better
		}
	}
	if len(found) == 0 {
		e.Unasked = noMatchingMachine
	}
	return found
}

// askFor gives what an endpoint says of the machine of each Node. The first is asked for alone: the account may be refused.
func (v Visitor) queryNodes(ctx context.Context, d providers.Driver, e *Endpoint, nodes []Node) iter.Seq2[Node, fencing.Reading] {
	return func(yield func(Node, fencing.Reading) bool) {
		left := slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !fencing.UsableUUID(n.SystemUUID) })
		for limit := 1; len(left) > 0 && ctx.Err() == nil; limit = max(1, concurrentReads[e.Driver]) {
			readings := make([]fencing.Reading, min(limit, len(left)))
			var wg sync.WaitGroup
			for i, n := range left[:len(readings)] {
				wanted := providers.Machine{Node: n.Name, Expected: fencing.Expectation{Identity: fencing.Identity{UUID: n.SystemUUID}}}
				if e.shared() {
					wanted.System = n.SystemUUID
				}
				wg.Go(func() { readings[i] = v.query(ctx, d, e, wanted) })
			}
			wg.Wait()
			for i, r := range readings {
				if !yield(left[i], r) {
					return
				}
			}
			left = left[len(readings):]
		}
	}
}

// together is how many machines those drivers read at once that keep no session.
var concurrentReads = map[string]int{"libvirt": 50, "nutanix": 20}

var systemPath = regexp.MustCompile(`^/redfish/v1/[\w./~-]+`)

// pathIn gives the path with which the driver redfish begins what it cites.
func systemPathOf(raw string) string { return systemPath.FindString(raw) }

func (v Visitor) query(ctx context.Context, d providers.Driver, e *Endpoint, m providers.Machine) fencing.Reading {
	ctx, cancel := context.WithTimeout(ctx, v.Timeout)
	defer cancel()
	m.Address = e.Address
	m.Fingerprint = e.certificate()
	m.Credentials = v.Accounts[e.Account]
	return d.Read(ctx, m)
}

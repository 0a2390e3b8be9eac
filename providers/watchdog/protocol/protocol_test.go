package protocol

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
)

func peers(names ...string) (all []Peer) {
	for _, n := range names {
		all = append(all, Peer{Node: n, Key: "key of " + n})
	}
	return all
}

func armed() Statement {
	return Statement{
		Version: Version, BootID: "boot", Self: peers("x")[0], Armed: true, Limit: 10, Timeout: 10, Settings: "as they are", Peers: peers("a", "b"),
		Test: Test{ID: "1", Settings: "as they are", Identity: "iTCO_wdt", ResetWithin: 11},
	}
}

func TestUncovered(t *testing.T) {
	for _, c := range []struct {
		want   string
		change func(*Statement)
	}{
		{"", func(*Statement) {}},
		{"disarmed", func(s *Statement) { s.Armed = false }},
		{"virtual", func(s *Statement) { s.Virtual = "QEMU" }},
		{"softdog", func(s *Statement) { s.Test.Identity = "Software Watchdog" }},
		{"BMC's timer", func(s *Statement) { s.Test.Identity = "IPMI" }},
		{"mei_wdt", func(s *Statement) { s.Test.Identity = "iamt_wdt" }},
		{"never tested", func(s *Statement) { s.Test = Test{} }},
		{"have changed", func(s *Statement) { s.Settings = "another kernel" }},
		{"is ignored", func(s *Statement) { s.Test.Failure = "it is ignored" }},
		{"being tested", func(s *Statement) { s.Test.ResetWithin = 0 }},
		{"implausible times", func(s *Statement) { s.Limit = -100 }},
		{"implausible times", func(s *Statement) { s.Timeout = 0 }},
		{"implausible times", func(s *Statement) { s.Test.ResetWithin = math.MaxFloat64 }},
		{"no boot", func(s *Statement) { s.BootID = "" }},
		{"fewer than 2", func(s *Statement) { s.Peers = peers("a") }},
		{"twice", func(s *Statement) { s.Peers = peers("a", "a") }},
		{"twice", func(s *Statement) { s.Peers = peers("a", "x") }},
		{"too many", func(s *Statement) { s.Peers = peers(strings.Split("abcdefghi", "")...) }},
	} {
		s := armed()
		c.change(&s)
		if got := s.Uncovered(false); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("want %q, got %q", c.want, got)
		}
	}
	for _, text := range []string{"", "null", "[]", `{"version":2}`, `{"version":1,"armed":"yes"}`} {
		if _, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) succeeded, want an error", text)
		}
	}
}

func TestBound(t *testing.T) {
	for measured, want := range map[Seconds]time.Duration{11: 46 * time.Second, 20.2: 74 * time.Second, 8: 43 * time.Second} {
		s := armed()
		s.Test.ResetWithin = measured
		if s.Bound() != want {
			t.Errorf("a timer of 10 s that takes %v: got %s, want %s", measured, s.Bound(), want)
		}
	}
}

func TestPermit(t *testing.T) {
	p := Permit{Limit: 10}
	want := func(what string, ok bool) {
		t.Helper()
		if !ok {
			t.Error("violated:", what)
		}
	}
	want("a new agent may do nothing", !p.Excused(peers("a"), 1) && !p.MayFeed(1) && !p.MayDisarm())
	p.Sending(false, peers("a", "b"))
	want("a statement counts only after the response", !p.MayDisarm())
	p.Answered(false, 100)
	want("a permit starts when the renewal was sent", p.MayDisarm() && p.MayFeed(109) && !p.MayFeed(110))
	p.Sending(true, peers("b", "c"))
	p.Sending(false, p.Peers(peers("d", "e")))
	want("an armed statement may still be stored", !p.MayDisarm())
	want("one change of peers at a time", len(p.PeersToAsk()) == 3)
	want("old and new peers must excuse", !p.Excused(peers("a", "z"), 200) && !p.Excused(peers("c"), 200) && !p.MayFeed(200))
	want("an excuse counts from the request", p.Excused(peers("a", "c"), 200) && p.MayFeed(209) && !p.MayFeed(210))
}

// TestProof checks when a proof completes. The prover reads every second, and the peers renew every 5 seconds.
func TestProof(t *testing.T) {
	const never = 0
	from := func(second int, node string, change func(*LeaseSnapshot)) func(int, *LeaseSnapshot) {
		return func(now int, s *LeaseSnapshot) {
			if now >= second && s.Statement.Self.Node == node {
				change(s)
			}
		}
	}
	excuses := func(s *LeaseSnapshot) { s.Statement.Excuse("x") }
	for name, c := range map[string]struct {
		world func(now int, s *LeaseSnapshot)
		at    int
	}{
		"the bound, and two renewals":  {func(int, *LeaseSnapshot) {}, 55},
		"a renewal":                    {from(50, "x", func(s *LeaseSnapshot) { s.ResourceVersion = "2" }), 105},
		"another Lease of that name":   {from(50, "x", func(s *LeaseSnapshot) { s.UID = "2" }), 105},
		"an excuse":                    {from(55, "a", excuses), 110},
		"an excuse for another node":   {from(20, "a", func(s *LeaseSnapshot) { s.Statement.Excuse("y") }), 55},
		"excuses for a minute":         {func(now int, s *LeaseSnapshot) { s.Statement.Excused = map[string]uint64{"x": uint64(min(now, 60))} }, 115},
		"a peer restarts":              {from(50, "a", func(s *LeaseSnapshot) { s.Statement.Run = "2" }), 105},
		"a peer's ledger was full":     {from(50, "a", func(s *LeaseSnapshot) { s.Statement.Page = 1 }), 105},
		"a peer renews only once more": {from(50, "a", func(s *LeaseSnapshot) { s.Statement.Sequence = 10 }), never},
		"a peer has another key":       {from(0, "a", func(s *LeaseSnapshot) { s.Statement.Self.Key = "new" }), never},
		"slow responses":               {func(_ int, s *LeaseSnapshot) { s.AnsweredAt = s.AskedAt.Add(5 * time.Second) }, 60},
		"peers cover different periods": {func(now int, s *LeaseSnapshot) {
			from(60, "a", func(s *LeaseSnapshot) { s.Statement.Sequence = 12 })(now, s)
			from(50, "b", excuses)(now, s)
		}, never},
	} {
		var p Proof
		at := never
		for now := 0; now < 300 && at == never; now++ {
			snapshot := func(self Peer) *LeaseSnapshot {
				s := &LeaseSnapshot{AskedAt: time.Unix(int64(now), 0), AnsweredAt: time.Unix(int64(now), 0), UID: "1", ResourceVersion: "1", Statement: armed()}
				s.Statement.Self, s.Statement.Sequence = self, uint64(now/5)
				c.world(now, s)
				return s
			}
			p.ObserveLease(snapshot(peers("x")[0]))
			for _, peer := range p.Wanted() {
				p.ObservePeer(peer, snapshot(peer))
			}
			if !p.EndedBy().IsZero() {
				at = now
			}
		}
		if at != c.at {
			t.Errorf("%s: proved after %d s, want %d: %s", name, at, c.at, &p)
		}
	}
}

func TestLedgerNeverLooksTheSameAgain(t *testing.T) {
	var l Ledger
	seen := map[[2]uint64]bool{}
	for i := range 1000 {
		seen[[2]uint64{l.Page, l.Excused["x"]}] = true
		l.Excuse("x")
		l.Excuse(fmt.Sprint(i))
		if seen[[2]uint64{l.Page, l.Excused["x"]}] || len(l.Excused) > pageSize {
			t.Fatalf("after %d excuses: got %+v, want a new state that fits one page", i, l)
		}
	}
}

// TestChoose checks the chosen peers against the loss of any one rack. Unless Choose returns a caution, that rack's
// machines can be proved to have stopped and cannot excuse each other, and all other machines can still be excused.
func TestChoose(t *testing.T) {
	for _, c := range []struct {
		racks   []int
		caution string
	}{
		{[]int{1, 1, 1}, ""}, {[]int{2, 2, 1}, ""}, {[]int{2, 2, 2}, ""}, {[]int{3, 3, 3}, ""}, {[]int{3, 40, 3}, ""}, {[]int{40, 3, 3}, ""}, {[]int{20, 20, 20, 20}, ""},
		{[]int{30}, "not be fenced"}, {[]int{20, 20}, "not be fenced"}, {[]int{2, 20}, "will be reset"},
	} {
		var all []Statement
		for rack, n := range c.racks {
			for i := range n {
				all = append(all, Statement{Self: Peer{Node: fmt.Sprint(rack, "-", i)}, Domain: fmt.Sprint(rack)})
			}
		}
		chosen, caution := Choose("0-0", "0", all[1:])
		in := map[string]int{}
		for _, p := range chosen {
			in[p.Node[:1]]++
		}
		n := len(chosen)
		good := in["0"] < neededToExcuse(n) && n-in["0"] >= neededToProve(n)
		for _, lost := range in {
			good = good && n-lost >= neededToExcuse(n)
		}
		if n != min(len(all)-1, MaxPeers) || good != (caution == "") || good != (c.caution == "") || !strings.Contains(caution, c.caution) {
			t.Errorf("racks %v: got peers in %v and the caution %q, want %d peers and %q", c.racks, in, caution, min(len(all)-1, MaxPeers), c.caution)
		}
	}
}

// TestWhyTooFewPeers has four peers, of which a proof needs three.
func TestWhyTooFewPeers(t *testing.T) {
	s := armed()
	s.Peers = peers("a", "b", "c", "d")
	own := Renewal{&s, time.Unix(1000, 0)}
	for name, invalidate := range map[string]func(map[string]Renewal, string){
		"no Lease":    func(all map[string]Renewal, node string) { delete(all, node) },
		"another key": func(all map[string]Renewal, node string) { all[node].Statement.Self.Key = "new" },
		"an old renewal": func(all map[string]Renewal, node string) {
			all[node] = Renewal{all[node].Statement, own.At.Add(-s.Bound() - time.Second)}
		},
	} {
		all := map[string]Renewal{}
		for _, p := range s.Peers {
			all[p.Node] = Renewal{&Statement{Self: p}, own.At.Add(-s.Bound())}
		}
		invalidate(all, "a")
		if got := own.WhyTooFewPeers(all); got != "" {
			t.Errorf("%s, one peer: got %q, want no problem", name, got)
		}
		invalidate(all, "c")
		if got := own.WhyTooFewPeers(all); !strings.HasSuffix(got, ": a, c") {
			t.Errorf("%s, two peers: got %q, want a problem that names a and c", name, got)
		}
	}
}

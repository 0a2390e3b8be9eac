package queue

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// laneByName returns TaintLane for the prefix "off-", ProgressLane for the prefix "on-", and otherwise DefaultLane.
func laneByName(node string) Lane {
	switch {
	case strings.HasPrefix(node, "off-"):
		return TaintLane
	case strings.HasPrefix(node, "on-"):
		return ProgressLane
	}
	return DefaultLane
}

// TestMostUrgentFirst checks that nodes that are ready to be tainted get a slot first, but that every fourth slot goes
// to the lowest lane.
func TestMostUrgentFirst(t *testing.T) {
	var woken []string
	p := NewSlots(1, func(node string) { woken = append(woken, node) })
	for range 2 {
		if !p.Enter("z", DefaultLane) {
			t.Fatal("the first node did not get or keep the slot")
		}
	}
	for _, node := range []string{"a", "on-1", "b", "off-1", "off-2", "off-3", "off-4", "off-5"} {
		if p.Enter(node, laneByName(node)) {
			t.Fatalf("%s got a slot, although none is free", node)
		}
	}
	for node := "z"; ; node = woken[len(woken)-1] {
		before := len(woken)
		if p.Leave(node); len(woken) == before {
			break
		}
	}
	if want := []string{"off-1", "off-2", "off-3", "a", "off-4", "off-5", "on-1", "b"}; !slices.Equal(woken, want) {
		t.Errorf("woke %v, want %v", woken, want)
	}
}

// TestOthersLeaveRoom checks that low-priority nodes cannot take the slots that urgent nodes need, and that a waiting
// low-priority node proceeds when another one finishes.
func TestOthersLeaveRoom(t *testing.T) {
	var woken []string
	p := NewSlots(2, func(node string) { woken = append(woken, node) })
	if !p.Enter("a", DefaultLane) || !p.Enter("b", DefaultLane) || p.Enter("c", DefaultLane) || !p.Enter("off-1", TaintLane) {
		t.Fatal("want slots for exactly two low-priority nodes and the urgent node")
	}
	if p.Leave("off-1"); len(woken) > 0 {
		t.Errorf("woke %v, want no third low-priority node", woken)
	}
	if p.Leave("a"); !slices.Equal(woken, []string{"c"}) {
		t.Errorf("woke %v, want [c]", woken)
	}
}

// TestWaitsInOrder checks that a waiting node keeps its position when it is reconciled again.
func TestWaitsInOrder(t *testing.T) {
	var woken []string
	p := NewSlots(1, func(node string) { woken = append(woken, node) })
	for _, node := range []string{"z", "a", "b", "a", "c", "a"} {
		p.Enter(node, DefaultLane)
	}
	p.Leave("z")
	p.Leave("a")
	if want := []string{"a", "b"}; !slices.Equal(woken, want) {
		t.Errorf("woke %v, want %v", woken, want)
	}
}

// TestWaitingNodeBecomesUrgent checks that a waiting node that becomes urgent moves to the urgent lane, and is woken only once.
func TestWaitingNodeBecomesUrgent(t *testing.T) {
	var woken []string
	p := NewSlots(1, func(node string) { woken = append(woken, node) })
	p.Enter("z", DefaultLane)
	p.Enter("on-1", ProgressLane)
	p.Enter("a", DefaultLane)
	p.Enter("a", TaintLane)
	p.Leave("z")
	p.Leave("a")
	p.Leave("on-1")
	if want := []string{"a", "on-1"}; !slices.Equal(woken, want) {
		t.Errorf("woke %v, want %v", woken, want)
	}
}

// TestSlowServerReducesSlots checks that a slow API server reduces the number of concurrent reconciles, and that waiting
// nodes proceed when it recovers.
func TestSlowServerReducesSlots(t *testing.T) { synctest.Test(t, slowServerReducesSlots) }

func slowServerReducesSlots(t *testing.T) {
	woken := 0
	p := NewSlots(9, func(string) { woken++ })
	for range 1000 {
		p.Answered(time.Minute)
		time.Sleep(15 * time.Millisecond)
	}
	has := 0
	for _, node := range []string{"off-1", "off-2", "off-3", "off-4", "off-5", "off-6"} {
		if p.Enter(node, TaintLane) {
			has++
		}
	}
	if has != minSlots {
		t.Errorf("%d nodes got a slot while the server was slow, want %d", has, minSlots)
	}
	for range 1000 {
		p.Answered(time.Millisecond)
	}
	if p.Leave("off-1"); woken != 2 {
		t.Errorf("woke %d nodes after the server recovered, want 2", woken)
	}
}

// TestTaintsDoNotWaitForOtherWork checks that a taint waits neither for other nodes' slots, nor because of responses
// that are slow but would not fail it. During the taints, only a few other nodes proceed.
func TestTaintsDoNotWaitForOtherWork(t *testing.T) {
	woken := 0
	p := NewSlots(32, func(string) { woken++ })
	var rest []string
	for i := range 500 {
		if node := fmt.Sprint("on-", i); p.Enter(node, ProgressLane) {
			rest = append(rest, node)
		}
	}
	for i := range 100 {
		p.Answered(2 * time.Second)
		if !p.Enter(fmt.Sprint("off-", i), TaintLane) {
			t.Fatalf("taint %d got no slot", i)
		}
	}
	for _, node := range rest {
		p.Answered(time.Millisecond)
		p.Leave(node)
	}
	if woken != maxDuringTaints {
		t.Errorf("woke %d other nodes during the taints, want %d", woken, maxDuringTaints)
	}
	for i := range 100 {
		p.Leave(fmt.Sprint("off-", i))
	}
	if woken != len(rest) {
		t.Errorf("woke %d other nodes after the taints, want %d", woken, len(rest))
	}
}

// TestStallRemovesFewSlots checks that many slow responses that arrive together count as one signal.
func TestStallRemovesFewSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewSlots(32, func(string) {})
		for range 100 {
			p.Answered(4 * time.Second)
		}
		for i := range 100 {
			if !p.Enter(fmt.Sprint("off-", i), TaintLane) {
				t.Fatalf("taint %d got no slot", i)
			}
		}
	})
}

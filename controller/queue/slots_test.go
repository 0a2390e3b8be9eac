package queue

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// laneByName has nodes called off- released, and those called on- are under way.
func laneByName(node string) Lane {
	switch {
	case strings.HasPrefix(node, "off-"):
		return Releases
	case strings.HasPrefix(node, "on-"):
		return UnderWay
	}
	return Others
}

// TestMostUrgentFirst: whose workloads wait for nothing but us has its place first; each fourth is one of the others.
func TestMostUrgentFirst(t *testing.T) {
	var woken []string
	p := NewPlaces(1, func(node string) { woken = append(woken, node) })
	for range 2 {
		if !p.Enter("z", Others) {
			t.Fatal("no place for the first one, or not for long")
		}
	}
	for _, node := range []string{"a", "on-1", "b", "off-1", "off-2", "off-3", "off-4", "off-5"} {
		if p.Enter(node, laneByName(node)) {
			t.Fatalf("%s has a place that is another's", node)
		}
	}
	for node := "z"; ; node = woken[len(woken)-1] {
		before := len(woken)
		if p.Leave(node); len(woken) == before {
			break
		}
	}
	if want := []string{"off-1", "off-2", "off-3", "a", "off-4", "off-5", "on-1", "b"}; !slices.Equal(woken, want) {
		t.Errorf("%v, want %v", woken, want)
	}
}

// TestOthersLeaveRoom: however many wait for the API server, whoever is urgent has a place; and the others go
// on as soon as one of them is done.
func TestOthersLeaveRoom(t *testing.T) {
	var woken []string
	p := NewPlaces(2, func(node string) { woken = append(woken, node) })
	if !p.Enter("a", Others) || !p.Enter("b", Others) || p.Enter("c", Others) || !p.Enter("off-1", Releases) {
		t.Fatal("two of the others and each that is urgent are to have a place")
	}
	if p.Leave("off-1"); len(woken) > 0 {
		t.Errorf("%v: a third one of the others has a place", woken)
	}
	if p.Leave("a"); !slices.Equal(woken, []string{"c"}) {
		t.Errorf("%v has the place that is free", woken)
	}
}

// TestWaitsInOrder: a node that is decided about again while it waits does not begin to wait anew.
func TestWaitsInOrder(t *testing.T) {
	var woken []string
	p := NewPlaces(1, func(node string) { woken = append(woken, node) })
	for _, node := range []string{"z", "a", "b", "a", "c", "a"} {
		p.Enter(node, Others)
	}
	p.Leave("z")
	p.Leave("a")
	if want := []string{"a", "b"}; !slices.Equal(woken, want) {
		t.Errorf("%v, want %v", woken, want)
	}
}

// TestUrgentMeanwhile: a node that waits for a place, and is more urgent when it is decided about again, waits among the
// urgent ones, once.
func TestUrgentMeanwhile(t *testing.T) {
	var woken []string
	p := NewPlaces(1, func(node string) { woken = append(woken, node) })
	p.Enter("z", Others)
	p.Enter("on-1", UnderWay)
	p.Enter("a", Others)
	p.Enter("a", Releases)
	p.Leave("z")
	p.Leave("a")
	p.Leave("on-1")
	if want := []string{"a", "on-1"}; !slices.Equal(woken, want) {
		t.Errorf("%v, want %v", woken, want)
	}
}

// TestSlowServerHasFewer: an API server that gets slow has fewer turns to serve, and those that wait go on when it is
// quick again.
func TestSlowServerHasFewer(t *testing.T) { synctest.Test(t, slowServerHasFewer) }

func slowServerHasFewer(t *testing.T) {
	woken := 0
	p := NewPlaces(9, func(string) { woken++ })
	for range 1000 {
		p.Answered(time.Minute)
		time.Sleep(15 * time.Millisecond)
	}
	has := 0
	for _, node := range []string{"off-1", "off-2", "off-3", "off-4", "off-5", "off-6"} {
		if p.Enter(node, Releases) {
			has++
		}
	}
	if has != minSlots {
		t.Errorf("%d have a place while it hardly answers", has)
	}
	for range 1000 {
		p.Answered(time.Millisecond)
	}
	if p.Leave("off-1"); woken != 2 {
		t.Errorf("%d go on when it is quick again", woken)
	}
}

// TestReleasesWaitForNobodyElse: not for those that have taken all other places, nor because answers were slow that
// would not have failed a taint. Meanwhile few of the rest go on, and never none.
func TestReleasesWaitForNobodyElse(t *testing.T) {
	woken := 0
	p := NewPlaces(32, func(string) { woken++ })
	var rest []string
	for i := range 500 {
		if node := fmt.Sprint("on-", i); p.Enter(node, UnderWay) {
			rest = append(rest, node)
		}
	}
	for i := range 100 {
		p.Answered(2 * time.Second)
		if !p.Enter(fmt.Sprint("off-", i), Releases) {
			t.Fatalf("release %d waits", i)
		}
	}
	for _, node := range rest {
		p.Answered(time.Millisecond)
		p.Leave(node)
	}
	if woken != maxDuringTaints {
		t.Errorf("%d of the rest go on beside the releases", woken)
	}
	for i := range 100 {
		p.Leave(fmt.Sprint("off-", i))
	}
	if woken != len(rest) {
		t.Errorf("%d of the rest go on after them, and %d did before", woken, len(rest))
	}
}

// TestStallTakesFewPlaces: many late answers that come together are one sign.
func TestStallTakesFewPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlaces(32, func(string) {})
		for range 100 {
			p.Answered(4 * time.Second)
		}
		for i := range 100 {
			if !p.Enter(fmt.Sprint("off-", i), Releases) {
				t.Fatalf("release %d waits", i)
			}
		}
	})
}

package memory

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestClaimedMachine checks that a provider ID is reported as contested for as long as two nodes have it.
func TestClaimedMachine(t *testing.T) {
	h := newNodeHealth()
	set := func(name, providerID string) {
		h.Set(fencing.NodeFacts{Name: name}, "", providerID, time.Time{})
	}
	want := func(claimed bool) {
		t.Helper()
		if h.SharesProviderID("aws:///z/i-1") != claimed || h.SharesProviderID("") || h.SharesProviderID("aws:///z/i-9") {
			t.Errorf("claimed twice is %t, want %t; %v", !claimed, claimed, h.byProvider)
		}
	}
	set("a", "aws:///z/i-1")
	set("a", "aws:///z/i-1")
	set("b", "")
	set("c", "")
	want(false)
	set("b", "aws:///z/i-1")
	want(true)
	h.Remove("a")
	want(false)
	h.Remove("b")
	if len(h.byProvider) != 0 {
		t.Errorf("got the index %v, want it empty", h.byProvider)
	}
}

//go:build nightly

package protocol

import (
	"strings"
	"testing"
)

// TestModelNeedsEachRule checks that breaking any one rule produces a counterexample, so the model can fail and no rule
// is redundant.
func TestModelNeedsEachRule(t *testing.T) {
	for name, r := range map[string]rules{
		"two timeouts":                    {peerSets: twoPeers, fewerTimeouts: true},
		"no margin for a slow clock":      {peerSets: twoPeers, noMargin: true},
		"one peer fewer":                  {peerSets: twoPeers, fewerPeers: true},
		"a peer's next statement counts":  {peerSets: twoPeers, fewerRenewals: true},
		"a permit counts from the answer": {peerSets: twoPeers, fromTheAnswer: true},
		"a peer's restart is not seen":    {peerSets: twoPeers, forgetsRun: true},
		"disarmed before the answer":      {peerSets: twoPeers, disarmsEarly: true},
		"opened before a renewal":         {peerSets: twoPeers, opensEarly: true},
		"the old peers excuse alone":      {peerSets: changing, oldPeersSuffice: true},
		"an error response is a permit":   {peerSets: onePeer, retries: true, errorPermits: true},
		"an error means not stored":       {peerSets: onePeer, retries: true, errorMeansNotStored: true},
		"an excuse is not recorded":       {peerSets: onePeer, unrecordedExcuse: true},
	} {
		trace, _, _ := r.search()
		t.Logf("%s: %s", name, strings.Join(trace, "; "))
		if trace == nil {
			t.Errorf("%s: got no counterexample, want one", name)
		}
	}
}

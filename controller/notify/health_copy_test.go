package notify

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing/message"
)

// A new leader reads the previous leader's record without the lock, while its workers already update their health.
func TestHealthSharesNoOutageWithItsCallers(t *testing.T) {
	var h health
	failing, partial := &outage{}, &outage{}
	h.set(failing, partial)
	gotFailing, gotPartial := h.get()

	attempt := message.ChannelOutage{Tried: time.Unix(1, 0), Answer: "500"}
	h.fail(attempt, 0)
	updateOutage(&h.partial, attempt)

	for name, o := range map[string]*outage{
		"failing, passed to set": failing, "partial, passed to set": partial,
		"failing, returned by get": gotFailing, "partial, returned by get": gotPartial,
	} {
		if *o != (outage{}) {
			t.Errorf("%s: got %+v, want it unchanged", name, *o)
		}
	}
}

package tinkerbell

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// TestForced: what was forced off is off for as long as it is watched.
func TestForced(t *testing.T) {
	var f forced
	bmc, now := kubeapi.Name{Object: "a"}, time.Unix(1000, 0)
	f.note(bmc, "job", now)
	for range 10 {
		now = now.Add(time.Minute)
		if job, ok := f.last(bmc, now); !ok || job != "job" {
			t.Fatalf("watched: %q, %t", job, ok)
		}
	}
	now = now.Add(maxUnobserved + time.Second)
	if _, ok := f.last(bmc, now); ok {
		t.Error("nobody has seen it for minutes, in which it may have been started")
	}
	if _, ok := f.last(bmc, now); ok {
		t.Error("it was forgotten, and is back")
	}
	f.note(bmc, "next", now)
	f.forget(bmc)
	if _, ok := f.last(bmc, now); ok {
		t.Error("it was on in between")
	}
}

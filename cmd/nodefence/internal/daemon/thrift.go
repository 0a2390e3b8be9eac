package daemon

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"go.uber.org/zap"
)

const (
	// thriftEvery is how often it is seen how much garbage is made, and collectEvery how seldom the collector is to run.
	thriftEvery, collectEvery = 5 * time.Second, 15 * time.Second
	// The least and the most room for garbage, in percent of what lives (GOGC). The caches live long, and every node of a
	// small cluster has to be able to give the memory.
	leastHeadroom, mostHeadroom = 20, 40
	// busyGarbage is how many bytes of it in thriftEvery are a sign of work, at the least.
	busyGarbage = 16 << 20
	// calmLooks is after how many looks without such a sign the work is over.
	calmLooks = 3
)

// thrift keeps a controller small that has nothing to do, which is nearly always. It begins as one that has worked.
type thrift struct {
	allocated uint64
	calm      int
}

// look takes in the bytes that were ever allocated and those that live. It gives the headroom, and tells whether work
// has just come to its end: the start, or an outage.
func (t *thrift) look(allocated, live uint64) (headroom int, over bool) {
	garbage := allocated - t.allocated
	t.allocated = allocated
	t.calm++
	if garbage > max(busyGarbage, live/2) {
		t.calm = 0
	}
	needed := 100 * garbage * uint64(collectEvery/thriftEvery) / max(1, live)
	return int(min(max(needed, leastHeadroom), mostHeadroom)), t.calm == calmLooks
}

// beThrifty does so until ctx ends. Who sets GOGC has the last word on the headroom.
func beThrifty(ctx context.Context, log *zap.Logger) {
	var t thrift
	heap := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	tick := time.NewTicker(thriftEvery)
	defer tick.Stop()
	for first := true; ; first = false {
		metrics.Read(heap)
		headroom, over := t.look(heap[0].Value.Uint64(), heap[1].Value.Uint64())
		if os.Getenv("GOGC") == "" {
			debug.SetGCPercent(headroom)
		}
		if first || over {
			giveBack(log)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func giveBack(log *zap.Logger) {
	debug.FreeOSMemory()
	err := dropProgramPages()
	if err != nil {
		log.Debug("cannot free the memory pages of the executable", zap.Error(err))
	}
}

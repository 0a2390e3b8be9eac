package simulation

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

// In a large outage, each wave of failures changes the count of running pods in the cases of the earlier waves. Those writes must
// not delay a taint.
func TestCountingPodsDelaysNoTaint(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		const dead, replicas = 200, 4
		w.workers, w.config = 32, noBootWaitConfig+"budget: {maxConcurrent: 1000, maxUnhealthy: 100%}\n"
		w.addDomains(250, 0, "")
		failing := w.nodes[50:]
		for i := range dead / replicas { // Each Deployment loses one pod in each of four waves. Every second one keeps another.
			var nodes []string
			for r := range replicas {
				nodes = append(nodes, failing[i+r*dead/replicas])
			}
			w.placeDeployment("shop", fmt.Sprint("api", i), append(nodes, w.nodes[:i%2]...)...)
		}
		w.start()
		w.run(35 * time.Second)
		api := &overloadedServer{read: 2 * time.Millisecond, calls: map[string]int{}, patched: map[string]time.Time{}}
		w.intercept(api.serve)
		var lastLoss time.Time
		for wave := range slices.Chunk(failing, 25) {
			lastLoss = time.Now()
			for _, node := range wave {
				w.crash(node)
			}
			w.run(7 * time.Second)
		}
		writes := func() int {
			api.mu.Lock()
			defer api.mu.Unlock()
			return api.calls["update fencingcases"]
		}
		w.await(3*time.Minute, "every taint", func() bool { return !slices.ContainsFunc(failing, func(node string) bool { return !w.tainted(node) }) })
		untilLastTaint := writes()
		api.mu.Lock()
		took := slices.MaxFunc(slices.Collect(maps.Values(api.patched)), time.Time.Compare).Sub(lastLoss)
		api.mu.Unlock()
		w.run(time.Minute)
		t.Logf("the last taint came %s after the last loss; %d writes of cases until then, and %d a minute later", took, untilLastTaint, writes())
		if took > singleFailoverBound || writes() > 10*dead {
			t.Errorf("got the figures above, want the last taint within %s, and at most 10 writes per case", singleFailoverBound)
		}
	})
}

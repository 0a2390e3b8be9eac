package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// stateLog has one line for each change of the cluster's true state. It explains a failed history, and no rule depends on it.
type stateLog struct {
	lines  []string
	latest string
}

func (l stateLog) String() string {
	return "\nstate of the cluster:\n\t" + strings.Join(l.lines, "\n\t")
}

// recordState notes a change of the leader, the API server, a replica or a node.
func (j *judge) recordState() {
	state := fmt.Sprintf("leader %q, replicas on", j.leader)
	for _, r := range j.runningReplicas() {
		state += " " + r.node
	}
	state += trueFacts(map[string]bool{"no working leader": j.noLeader.holds, "API server down": j.apiDown.holds, "Alertmanager down": j.alertmanager.down})
	for _, node := range j.nodes {
		if r := j.records[node]; r.troubled.holds || r.failure.holds {
			state += fmt.Sprintf("; %s: boot %d%s", node, r.now.boot, r.describe())
		}
	}
	if l := &j.states; state != l.latest {
		l.latest, l.lines = state, append(l.lines, time.Now().Format(time.TimeOnly)+" "+state)
	}
}

func (r *nodeRecord) describe() string {
	return trueFacts(map[string]bool{
		"off": !r.on.holds, "offline": r.offline.holds, "silent": r.silent.holds, "broken": r.broken.holds, "NotReady": r.notReady.holds,
		"cordoned": r.cordoned.holds, "paused": r.paused.holds, "empty": !r.now.workload, "detached": !r.now.attached, "tainted": r.now.tainted,
	})
}

func trueFacts(facts map[string]bool) (text string) {
	for _, name := range slices.Sorted(maps.Keys(facts)) {
		if facts[name] {
			text += ", " + name
		}
	}
	return text
}

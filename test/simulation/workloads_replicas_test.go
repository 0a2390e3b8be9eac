package simulation

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// loseBoundReplica runs one pod on each of the first nodes, and cuts the power of node-1. It returns once a page would be due.
func (w *world) loseBoundReplica(replica func(int) boundReplica, pods int, wanted int64) *process {
	w.useDefaults("Confirm", "")
	if wanted > 0 {
		w.putOwner(statefulSetsResource, "search", map[string]any{"replicas": wanted}, nil)
	}
	for i := range pods {
		w.runReplica(replica(i), w.nodes[i])
	}
	p := w.startSettled()
	w.crash("node-1")
	w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod(replica(0).name) })
	w.placeReplica(replica(0), "")
	w.run(6 * time.Minute)
	return p
}

func TestWaitingReplicaPagesUnlessMostRun(t *testing.T) {
	t.Parallel()
	ofOperator := func(i int) boundReplica {
		return boundReplica{name: fmt.Sprint("pg-", i), ownerKind: "Cluster", owner: "pg"}
	}
	ofDeployment := func(i int) boundReplica {
		return boundReplica{name: fmt.Sprint("web-8cb4-rjpj", i+4), ownerKind: "ReplicaSet", owner: "web-8cb4", labels: map[string]string{"pod-template-hash": "8cb4"}}
	}
	unrelated := func(i int) boundReplica {
		r := storageDaemon(i)
		r.labels["app"] = "postgres"
		return r
	}
	named := func(names ...string) func(int) boundReplica {
		return func(i int) boundReplica {
			r := unrelated(i)
			delete(r.labels, "app.kubernetes.io/instance")
			r.owner = names[i] + "-" + r.labels["pod-template-hash"]
			r.name = r.owner + "-rjpjl"
			return r
		}
	}
	type workload struct {
		replica func(int) boundReplica
		pods    int
		wanted  int64
		pages   int
	}
	forEach(t, map[string]workload{
		"two of three":              {localReplica, 3, 3, 0},
		"one of two":                {localReplica, 2, 2, 1},
		"the only one":              {localReplica, 1, 1, 1},
		"two of five":               {localReplica, 3, 5, 1},
		"two of an unknown number":  {localReplica, 3, 0, 1},
		"an operator's pods":        {ofOperator, 3, 0, 0},
		"a Deployment":              {ofDeployment, 3, 0, 0},
		"two of three daemons":      {storageDaemon, 3, 0, 0},
		"one of two daemons":        {storageDaemon, 2, 0, 1},
		"three unrelated instances": {unrelated, 3, 0, 1},
		"three unrelated names":     {named("db-orders", "db-users", "db-billing"), 3, 0, 1},
		"named after their nodes":   {named("db-node-1", "db-node-2", "db-node-3"), 3, 0, 0},
		"named with an index":       {named("db-a", "db-b", "db-c"), 3, 0, 0},
	}, func(w *world, k workload) {
		w.loseBoundReplica(k.replica, k.pods, k.wanted)
		w.expectAlerts(stuckAlert, k.pages)
		for _, n := range w.receiver.stuckNotices() {
			if got := n.View("").Command; got != "nodefence explain node-1" {
				w.t.Errorf("got the command %q, want nodefence explain node-1", got)
			}
		}
	})
}

func TestWaitingReplicaIsFollowed(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world, *process){
		"a second replica stops under a new leader": func(w *world, leader *process) {
			leader.kill()
			w.start()
			w.run(2 * time.Minute)
			w.placeReplica(localReplica(1), "node-2")
		},
		"its peers cannot be counted": func(w *world, _ *process) {
			w.intercept(func(c call) error {
				if c.resource == "statefulsets" {
					return errors.New("the request timed out")
				}
				return nil
			})
			w.run(230 * time.Second)
		},
		"its node returns, but it never starts": func(w *world, _ *process) {
			w.boot("node-1")
			w.await(3*time.Minute, "untainted", func() bool { return !w.tainted("node-1") })
			w.placeReplica(localReplica(0), "node-1")
			w.run(290 * time.Second)
		},
	}, func(w *world, then func(*world, *process)) {
		then(w, w.loseBoundReplica(localReplica, 3, 3))
		w.expectWorkloadMessage("StatefulSet", "search", "WaitsForPlace", "node affinity")
		if active, ended := w.receiver.alerts(stuckAlert); active > 0 || w.operatorsWarned("node-1", fencing.Warning) {
			w.t.Errorf("got %d open and %d ended pages, want none yet", active, ended)
		}
		w.run(150 * time.Second)
		w.expectAlerts(stuckAlert, 1)
	})
}

func TestFlappingNodeLosesItsCurrentWorkloads(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		w.startSettled()
		for range 3 {
			w.crash("node-1")
			w.await(3*time.Minute, "evacuated", func() bool { return w.leftOn("node-1") == 0 })
			w.boot("node-1")
			w.await(3*time.Minute, "untainted", func() bool { return !w.tainted("node-1") })
			w.addWorkload("node-1")
			w.run(30 * time.Second)
		}
		w.await(time.Minute, "flapping", func() bool { return w.heldFor("node-1") == "NodeFlapping" })
		w.deletePods("node-1")
		w.addShop()
		w.crash("node-1")
		w.run(2 * time.Minute)
		if got := w.newestCase("node-1").Status.Workloads; w.workload("node-1", "shop") == nil || w.workload("node-1", "db-node-1") != nil {
			t.Errorf("got the outages %+v, want shop and not the deleted pod", got)
		}
	})
}

// Package stacked fails one machine of a three-machine cluster whose machines also run the control plane, and times the failover.
//
// Each machine is a network namespace with a real etcd member, API server, controller manager and scheduler, and a kubelet with a
// fake runtime, all with their default timers. Two machines also run the CSI attacher and nodefence, which has the settings from
// nodefence init. kube-proxy, DNS and the BMCs are simulated. Each trial has a new cluster, in a sandbox without a route out.
package stacked

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// trial is a set of conditions. Unless it has another fault, node-1 loses power.
type trial uint32

// What node-1 runs, in addition to the StatefulSet's pod. The acting replica is the one that has to do the failover.
const (
	mainServer     trial = 1 << iota // the API server of the acting replica's main connection
	leaseServer                      // the API server of its connection for Leases
	standbyServer                    // the API server of the standby
	attacherServer                   // the API server of the CSI attachers
	virtualIP                        // the API server of the kubelets, at an address that moves
	balancer                         // the same, behind a load balancer that resets no connection
	controlLeaders                   // the leaders of etcd, the controller manager and the scheduler
	attacherLeader                   // the leader of the CSI attachers
	ourLeader                        // nodefence's leader
	oneDNS                           // one of two DNS replicas
	bothDNS                          // both

	defaults      // nodefence has no taint.fast
	tunedAttacher // the CSI attachers notice a dead API server within 5 seconds
	powerBack     // node-1 returns after the failover
	apiOutage     // the other API servers stop responding for 25 seconds as node-1 loses power

	partition      // node-1 loses the cluster network, but still reaches the BMCs
	diskFailure    // its etcd member and kubelet freeze, and its API server keeps running
	rollingRestart // each API server restarts in turn, and no node fails

	// needsFenceMode are the faults that leave the machine on.
	needsFenceMode = partition | diskFailure | rollingRestart
	everythingElse = mainServer | leaseServer | standbyServer | attacherServer | virtualIP | controlLeaders | attacherLeader | bothDNS
)

var words = map[string]trial{
	"plain": 0, "main": mainServer, "lease": leaseServer, "api": mainServer | leaseServer, "standby-api": standbyServer,
	"attacher-api": attacherServer, "vip": virtualIP, "balancer": balancer, "leaders": controlLeaders, "attacher": attacherLeader,
	"leader": ourLeader, "dns1": oneDNS, "dns2": bothDNS, "all-but-leader": everythingElse, "all": everythingElse | ourLeader,
	"defaults": defaults, "tuned": tunedAttacher, "return": powerBack, "outage": apiOutage,
	"partition": partition, "disk": diskFailure, "rolling": rollingRestart,
}

// parseTrial parses words that are joined by "+".
func parseTrial(name string) (t trial, err error) {
	for word := range strings.SplitSeq(name, "+") {
		conditions, ok := words[word]
		if !ok {
			return 0, fmt.Errorf("unknown trial %q; join any of these with +: %s", word, strings.Join(slices.Sorted(maps.Keys(words)), ", "))
		}
		t |= conditions
	}
	return t, nil
}

// has reports whether the trial has any of the conditions.
func (t trial) has(conditions trial) bool { return t&conditions != 0 }

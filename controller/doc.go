// Package controller runs the reconcile loop. For each node it observes, decides, stores the
// decision, and then acts. Only package fencing decides what may be done.
//
// # Packages
//
//   - Used by the loop: kube (API server), machines (queries of machines), memory (the leader's
//     state), fleet (each node's policy and providers), election, queue, clock, internal/term,
//     internal/ownerkind (kinds of owners, by API group).
//   - Run alongside the loop: requests, detectors, survey (periodic check), workloads,
//     illness (degraded nodes), internal/deferral (deletion of stateful pods).
//   - Outputs: people (log, Events, notices), metrics, tracing, web, notify.
//   - Read-only views: inspect, cases, page, picture, impact, losses.
//   - Command line only: setup, rehearsal, trial.
//
// The loop does not import the last two groups. The one exception is kube/impact.go.
//
// # One power loss, file by file
//
//  1. watch_leases.go queues the node when its Lease is late, watch.go when its Node changes.
//  2. loop.go takes the node from the queue and runs the next three steps.
//  3. observe.go builds a fencing.Observation from the caches, for fencing.Decide.
//  4. store.go writes the decision to the FencingCase, before any action.
//  5. act.go runs the decision's actions. The first is to read the machine's power state.
//  6. machines/prober.go calls the driver, puts the reading in memory/mailbox.go and queues
//     the node. Steps 2 to 6 repeat until the proof is complete and the action is the taint.
//  7. act_taint.go applies the taint, through the next two files.
//  8. precheck.go reads the Node and Lease again from the API server, for fencing.Check.
//  9. kube/taint.go sends the patch, which fails if the Node has changed since.
//
// A machine that is still running may first be powered off, by act_power.go. A new leader continues
// the open cases in resume.go, with any readings that it took in internal/standby. That package also
// lets the standbys check the leader's own machine. selfcheck.go reports a leader that cannot work.
// The connection to a working API server is kept by cmd/nodefence/internal/daemon/apiconn.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package controller

// Package controller runs the reconcile loop. For each node it observes, decides, stores the
// decision, and then acts. Only package fencing decides what may be done.
//
// docs/development/architecture.md describes the folders below this one.
//
// # One power loss, file by file
//
//  1. watch_leases.go queues the node when its Lease is late, watch.go when its Node changes.
//  2. loop.go takes the node from the queue and runs the next three steps.
//  3. observe.go builds a fencing.Observation from the caches, for fencing.Decide.
//  4. store.go writes the decision to the FencingCase, before any action.
//  5. act.go runs the decision's actions. The first is to read the machine's power state.
//  6. machines.Prober calls the driver, leaves the reading in package memory and queues the node.
//     Steps 2 to 6 repeat until the proof is complete and the action is the taint.
//  7. act_taint.go applies the taint, through the next two files.
//  8. finalcheck.go reads the Node and Lease again from the API server, for fencing.Check.
//  9. kube/taint.go sends the patch, which fails if the Node has changed since.
//
// A machine that is still running may first be powered off, by act_power.go. A new leader continues
// the open cases in resume.go, with any readings that it took in leader/standby. selfcheck.go
// reports a leader that cannot work.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package controller

// Package story runs failure scenarios on a real control plane. A World has simulated machines with BMCs, kubelets and
// disks, nodefence as it would run in a cluster, and a timeline of events. The demo prints the timeline, and the
// end-to-end tests check each taint against the machine's true power state.
//
// NewEmbedded runs the main scenarios on a simulated cluster instead, which builds faster.
//
// Each scenario is a function that must verify what it shows, so that it can also serve as a test.
package story

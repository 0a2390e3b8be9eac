// Package drill implements the drill command, which follows a fault that the user causes, and judges the failover.
//
// drill.go has the steps in order. preflight.go refuses an unsuitable node, and forecast.go says what should happen.
// canary.go, taint.go and lock.go own what a drill creates. observe.go polls the cluster, and judge.go, which does no I/O,
// turns those observations into a result. expected.go has the one rule by which a drill passes.
//
// The controller fences a drilled node like any other, so a drill shows what a real failure would do.
package drill

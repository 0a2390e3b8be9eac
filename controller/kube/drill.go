package kube

// DrillTaint is the key of the taint that keeps pods off a node during nodefence drill.
const DrillTaint = "nodefence.io/drill"

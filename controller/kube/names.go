package kube

import corev1 "k8s.io/api/core/v1"

// These names appear on Nodes. They are API: documentation and admission policies refer to them.
const (
	// OutOfServiceTaint is defined by Kubernetes (KEP-2268).
	OutOfServiceTaint = corev1.TaintNodeOutOfService
	// OutOfServiceValue is the taint's value in the Kubernetes documentation.
	OutOfServiceValue = "nodeshutdown"
	// CaseAnnotation marks the taint as nodefence's and names its case (S10).
	CaseAnnotation = "nodefence.io/out-of-service-case"
	// BootIDAnnotation is the node's boot ID when it was tainted. It lets nodefence handle a taint
	// whose case was deleted.
	BootIDAnnotation = "nodefence.io/out-of-service-boot-id"
	// SinceAnnotation repeats the taint's timeAdded, so that leftover annotations cannot claim a
	// later taint.
	SinceAnnotation = "nodefence.io/out-of-service-since"
	// intendedAnnotation keeps the first timeAdded of a taint that has been renewed.
	intendedAnnotation = "nodefence.io/out-of-service-intended"
	// deferredAnnotation marks a NoSchedule taint whose configured effect is NoExecute. It repeats the taint's first timeAdded, so
	// that a leftover annotation cannot change a later taint.
	deferredAnnotation = "nodefence.io/out-of-service-deferred"
	// dryRunTaint is the key of the taint that tests admission. It is never stored.
	dryRunTaint = "nodefence.io/dry-run"
	// PausedAnnotation pauses fencing of a Node. Its value says who paused it and why.
	PausedAnnotation = "nodefence.io/paused"
	// PausedUntilAnnotation is when the pause ends (RFC 3339).
	PausedUntilAnnotation = "nodefence.io/paused-until"
	// Finalizer delays the deletion of a failed Node until its volumes have detached.
	Finalizer = "nodefence.io/failover"
)

// StormLease, in the leader's namespace, is held during a storm and its cooldown. It keeps a new
// leader from acting during a lull in the storm (S6).
const StormLease = "nodefence-storm"

package kube

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
)

// StormAlertSince returns the start of the outage whose Storm alert is open according to the holder of the leader's Lease, or zero.
func StormAlertSince(l *coordinationv1.Lease) time.Time { return recordOfHolder(l).StormSince }

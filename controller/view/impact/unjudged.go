package impact

import corev1 "k8s.io/api/core/v1"

// unjudged returns a reason for each thing that a pod's replacement depends on and the model lacks.
func (s *Snapshot) unjudged(p *pod) (reasons []Reason) {
	add := func(c Cause, detail string) {
		reasons = append(reasons, Reason{Cause: c, Estimated: true, detail: detail})
	}
	spec := &p.template.spec
	if len(spec.ResourceClaims) > 0 {
		add(unknownDevices, "")
	}
	if !s.attachLimitsKnown && len(s.csiVolumes(p)) > 0 {
		add(unknownAttachLimit, "")
	}
	switch {
	case spec.SchedulerName != "" && spec.SchedulerName != corev1.DefaultSchedulerName:
		add(unknownScheduler, "the scheduler "+spec.SchedulerName)
	case spec.SchedulingGroup != nil:
		add(unknownScheduler, "group scheduling")
	}
	switch w := p.workload; w.Kind {
	case "Deployment", "ReplicaSet", "ReplicationController", "StatefulSet":
	case kindVirtualMachine:
		if !w.restartKnown {
			add(unknownRestart, "")
		}
	default: // even a Job may count the pod as failed, or wait until it has terminated
		add(unknownController, w.Kind)
	}
	return reasons
}

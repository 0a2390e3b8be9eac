package fencing

// WhyLongWindow returns why a provider's current Off readings must span more than Policy.Hold, or "". It is only for reports.
//
//nolint:gocritic // by value on purpose, as Decide
func WhyLongWindow(p Policy, c Case, o Observation, provider string) string {
	for _, s := range o.Sources {
		ph := c.History(s.Provider)
		if s.Provider != provider || ph == nil || ph.Streak.Count == 0 || ph.window(p, c.PowerOff, o, s) <= p.window() {
			continue
		}
		switch {
		case !ph.TroubleAt.IsZero():
			return provider + " failed or restarted at " + clock(ph.TroubleAt) + ", and can report a running machine as off after a restart"
		case ph.offByUs(p, c.PowerOff):
			return ""
		case o.Cluster.Domain.allUnresponsive():
			return "all nodes in " + o.Cluster.Domain.Name + " were unresponsive, so the failure could have affected their management path too"
		case s.Neighbours.unverifiable(ph.Streak.CountedFrom):
			return "no healthy machine was available to verify the readings of " + provider
		case ph.mayHaveRestarted(p, o, s):
			return "nothing ruled out a restart of the BMC, which can then report a running machine as off"
		case o.failedUnseen():
			return "the node failed while the cluster was down, or before the cluster was restored, so its kubelet got more time to report"
		}
	}
	return ""
}

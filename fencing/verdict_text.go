package fencing

// Power returns what the verdict shows about the machine's power, in a few words for operators.
func (v Verdict) Power() string {
	switch {
	case v.Reason == ReasonEnded:
		return "stopped by its watchdog"
	case v.Reason == ReasonConfirmedOff:
		return "confirmed off"
	case v.Kind == VerdictOff:
		return "proved off"
	case v.Reason == ReasonOffNotProved:
		return "reported as off"
	case v.Reason == ReasonTransitional:
		return "powering on or off"
	case v.Kind == VerdictSuspended:
		return "suspended"
	case v.Kind.alive() && v.Reason != ReasonSupplied:
		return "powered on"
	}
	return "power state unknown"
}

// MessageStatesPower reports whether the verdict's message already says what Power returns.
func (v Verdict) MessageStatesPower() bool {
	return v.Reason == ReasonPoweredOn || v.Reason == ReasonRestarted || v.Reason == ReasonSuspended
}

package fencing

// startsByItself says that a machine that is off will not stay so for good: it starts
// when its mains power comes back, without anybody's doing. Off is Off all the same.
func (c Case) startsByItself() string {
	for i := range c.Witnesses {
		e, _ := c.Witnesses[i].Newest()
		switch e.Hints.RestorePolicy {
		case RestoreAlwaysOn:
			return "; the machine starts by itself when mains power returns (restore policy AlwaysOn)"
		case RestoreLastState:
			return "; the machine starts by itself when mains power returns, if it was on when the power failed (restore policy LastState)"
		}
	}
	return ""
}

// addRestorePolicy appends the restore policy to a newly reached verdict of Off. The change of verdict is already in the
// timeline, so the policy appears there only once, with the intent to taint.
func (c *Case) addRestorePolicy() {
	if c.Verdict.Kind == VerdictOff {
		c.Verdict.Message += c.startsByItself()
	}
}

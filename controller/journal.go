package controller

import (
	"go.uber.org/zap"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// appendJournal returns the case's journal, with the decision and its input added if they are worth
// keeping. A failure does not block the case, because the timeline still records what happened.
func (c *Controller) appendJournal(seen *observed, dec fencing.Decision) []byte {
	var before []byte
	if seen.stored != nil {
		before = seen.stored.Status.ZippedJournal
	}
	in := journal.Input{Policy: seen.assignment.Policy, Case: seen.kase, Observation: seen.Observation}
	if !journal.Worth(in.Case, dec) {
		return before
	}
	written, err := journal.Append(before, journal.Decision{Input: in, Outcome: journal.OutcomeOf(dec)})
	if err != nil {
		c.retryLog.Warn("failed to record a decision in the case's journal", zap.String("case", dec.Case.Name), zap.Error(err))
		return before
	}
	return written
}

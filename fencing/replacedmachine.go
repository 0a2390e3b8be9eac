package fencing

// A replaced or rebuilt machine agrees with its Node, and differs only from the recorded identity. So does another machine that a
// stolen kubelet credential has named, so only an operator may reset the record (S3).

// These sentences replace the first steps of the remedy for WrongMachine.
const (
	resetRecord = "Only if you have verified that the machine was replaced or rebuilt, run kubectl delete fencingmachine NODE to reset its recorded identity."
	checkRecord = "Otherwise check the machine's address, and find out who has changed the Node."
)

// onlyRecordDiffers reports whether the Node's own identifiers prove the machine, but the learned ones contradict that.
func (e Expectation) onlyRecordDiffers(got Identity) bool {
	withNode, _ := e.matchNode(got)
	withRecord, _ := e.Match(got)
	return withNode == IdentityProved && withRecord == IdentityMismatch
}

// onlyRecordDiffers reports whether resetting the record would end every mismatch in the case's latest readings.
func (d *decider) onlyRecordDiffers() (differs bool) {
	for _, s := range d.o.Sources {
		if e, read := d.c.History(s.Provider).lastPowerReading(); read && e.Match == IdentityMismatch {
			if !s.Expected.onlyRecordDiffers(e.Identity) {
				return false
			}
			differs = true
		}
	}
	return differs
}

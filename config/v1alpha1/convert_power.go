package v1alpha1

import "github.com/nodefence/nodefence/fencing"

// fromPower converts a record of power-offs or power-ons. It returns nil if there was no attempt.
func fromPower(p fencing.PowerOffRecord) *PowerOff {
	if p.Attempts == 0 {
		return nil
	}
	return &PowerOff{Provider: p.Provider, Attempts: int32(p.Attempts), IntendedAt: micro(p.IntendedAt), EndedAt: micro(p.EndedAt), Failure: fromFailure(p.Failure)}
}

func (r *reader) power(path string, p *PowerOff) fencing.PowerOffRecord {
	if p == nil {
		return fencing.PowerOffRecord{}
	}
	return fencing.PowerOffRecord{Provider: p.Provider, Attempts: int(p.Attempts), IntendedAt: timeOf(p.IntendedAt), EndedAt: timeOf(p.EndedAt), Failure: r.failure(path+".failure", p.Failure)}
}

package providers

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Surveyor is a driver that reports more about a management path during the periodic check.
type Surveyor interface {
	// Survey reads as Read does, with the same guarantees, and also describes the management path.
	// It checks the permission to power off only if powerOff is set, because that can need more
	// requests or a more privileged session. It sends no command. Facts that it cannot get in time
	// stay unknown, and do not fail the reading.
	Survey(ctx context.Context, m Machine, powerOff bool) (fencing.Reading, fencing.Access)
}

// BMCTrialEvery is how long the periodic check relies on a successful trial login at a BMC. A BMC records each login in a small
// event log, which a login for every check would overwrite within days.
const BMCTrialEvery = 6 * time.Hour

// LoginChecker is a driver that keeps connections, sessions or tokens between calls. These outlast a changed password or
// certificate, which would then surface only when a new leader takes over.
type LoginChecker interface {
	// CheckLogin returns an error if a new connection or login fails. Call it after a successful Survey of m. It closes what
	// it opens, keeps the working session, and obeys the pauses after a rejected password. It may rely on a recent login.
	CheckLogin(ctx context.Context, m Machine) error
}

// Survey reads a healthy node's machine with Inspect, and then calls CheckLogin in the time that remains.
func Survey(ctx context.Context, d Driver, m Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	r, a := Inspect(ctx, d, m, powerOff)
	checked, access := CheckLogin(ctx, d, m, r, a)
	if end, ok := ctx.Deadline(); ctx.Err() != nil || ok && !time.Now().Before(end) {
		return r, a
	}
	return checked, access
}

// CheckLogin returns the results of Inspect as a new leader would get them. The reading fails if a new connection or login
// does. An endpoint that has no free session causes only a warning, and a rate limit causes nothing.
func CheckLogin(ctx context.Context, d Driver, m Machine, r fencing.Reading, a fencing.Access) (fencing.Reading, fencing.Access) {
	checker, ok := d.(LoginChecker)
	if !ok || r.Failed() || ctx.Err() != nil {
		return r, a
	}
	err := checker.CheckLogin(ctx, m)
	if err == nil {
		return r, a
	}
	const op = "readings still work, but a new leader could not connect and log in"
	switch failure := (Adapter{}).Fail(m, op, err).Failure(); {
	case failure.Throttled:
	case failure.Kind == fencing.Busy:
		a.OffWarning, a.OfChassis = Sanitize(failure.Message+"; keep one session free for each replica"), false
	default:
		r.Power, r.Failure = fencing.Unknown, failure
	}
	return r, a
}

// Inspect reads a healthy node's machine, through Surveyor if the driver implements it.
func Inspect(ctx context.Context, d Driver, m Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	if s, ok := d.(Surveyor); ok {
		return s.Survey(ctx, m, powerOff)
	}
	return d.Read(ctx, m), fencing.Access{}
}

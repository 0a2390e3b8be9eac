package providers

import (
	"context"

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

// Survey reads a healthy node's machine, through Surveyor if the driver implements it.
func Survey(ctx context.Context, d Driver, m Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	if s, ok := d.(Surveyor); ok {
		return s.Survey(ctx, m, powerOff)
	}
	return d.Read(ctx, m), fencing.Access{}
}

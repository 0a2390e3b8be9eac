// Package obstacle converts a driver's error into a fencing.Access.Obstacle.
package obstacle

import (
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Of returns the obstacle that err describes. Unlike a failed reading, its message names no operation, so that an alert begins
// with the host, lock or copy. The result is zero for nil, and for a rate limit, which shows nothing about the machine.
func Of(err error) fencing.Failure {
	if err == nil {
		return fencing.Failure{}
	}
	p := providers.ProblemOf(err)
	if p.Throttled {
		return fencing.Failure{}
	}
	return fencing.Failure{Kind: p.Kind, Message: providers.Sanitize(p.Text), HostLost: p.HostLost}
}

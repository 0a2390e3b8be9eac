package v1alpha1

import (
	"fmt"
	"reflect"

	"github.com/nodefence/nodefence/fencing"
)

// recordFromCase adds what the case records of the node's surroundings.
//
//nolint:gocritic // a Case is a value
func recordFromCase(s *FencingCaseStatus, c fencing.Case) {
	s.Early = c.Early
	s.ShutdownAnnouncedAt, s.RestartedAt = micro(c.ShutdownAt), micro(c.RestartedAt)
	s.DeletionIntendedAt = micro(c.DeletionIntendedAt)
	for _, g := range c.Requests {
		s.Requests = append(s.Requests, fromGranted(g))
	}
	if d := fromDisruption(c.Disruption); !reflect.DeepEqual(*d, Disruption{}) {
		s.Disruption = d
	}
	if t := c.Detach; t != (fencing.Detach{}) {
		s.Detach = &Detach{At: micro(t.At), Volume: t.Volume, Message: t.Message, UnusedSince: micro(t.UnusedSince), AlertedAt: micro(t.AlertedAt)}
	}
}

// record reads the same.
func (r *reader) record(c *fencing.Case, s *FencingCaseStatus) {
	c.Early = s.Early
	c.ShutdownAt, c.RestartedAt = timeOf(s.ShutdownAnnouncedAt), timeOf(s.RestartedAt)
	c.DeletionIntendedAt = timeOf(s.DeletionIntendedAt)
	for i := range s.Requests {
		c.Requests = append(c.Requests, r.granted(fmt.Sprintf("status.requests[%d]", i), &s.Requests[i]))
	}
	if s.Disruption != nil {
		c.Disruption = s.Disruption.toDisruption()
	}
	if t := s.Detach; t != nil {
		c.Detach = fencing.Detach{At: timeOf(t.At), Volume: t.Volume, Message: t.Message, UnusedSince: timeOf(t.UnusedSince), AlertedAt: timeOf(t.AlertedAt)}
	}
}

package ui

import (
	"context"
	"slices"

	"github.com/nodefence/nodefence/controller/view/cases"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

// version identifies one revision of a case.
type version struct{ name, version string }

// namespace returns the outages in a namespace.
func (s *source) namespace(ctx context.Context, name string) (inspect.Outages, error) {
	rows, at, err := s.rows.get(ctx, s.now, s.listCases)
	if err != nil {
		return inspect.Outages{}, err
	}
	chosen, unread := cases.Affecting(rows, name)
	release, err := s.outageLock.acquire(ctx)
	if err != nil {
		return inspect.Outages{}, err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	var all []inspect.Outage
	changed := slices.DeleteFunc(chosen, func(r cases.Row) bool {
		known, ok := s.outageCache.Get(version{r.Name, r.Version})
		if ok {
			all = append(all, known.([]inspect.Outage)...) //nolint:forcetypeassert // nothing else is put there
		}
		return ok
	})
	read, err := s.GetEach(ctx, changed)
	if err != nil {
		return inspect.Outages{}, err
	}
	for i, fc := range read {
		var found []inspect.Outage
		if fc != nil {
			found = inspect.OutagesOf(fc)
		}
		s.outageCache.Add(version{changed[i].Name, changed[i].Version}, found, outageCacheTTL)
		all = append(all, found...)
	}
	in := inspect.OutagesIn(name, at, all)
	in.Unread = unread
	return in, nil
}

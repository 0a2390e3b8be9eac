package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestExpectedWindow(t *testing.T) {
	const short, long = 45 * time.Second, 2 * time.Minute
	upFor := func(d time.Duration) fencing.Source {
		return fencing.Source{BMC: true, Unwatched: true, Reading: &fencing.Reading{Hints: fencing.Hints{Uptime: d}}}
	}
	watched, unwatched := fencing.Source{BMC: true}, fencing.Source{BMC: true, Unwatched: true}
	for name, c := range map[string]struct {
		watch   time.Duration
		combine fencing.Combine
		sources []fencing.Source
		want    time.Duration
	}{
		"a watched BMC":          {5 * time.Second, fencing.CombineAny, []fencing.Source{watched}, short},
		"a slow watch":           {time.Minute, fencing.CombineAny, []fencing.Source{watched}, long},
		"no watch":               {0, fencing.CombineAny, []fencing.Source{watched}, long},
		"a hypervisor":           {0, fencing.CombineAny, []fencing.Source{{}}, short},
		"a long uptime":          {0, fencing.CombineAny, []fencing.Source{upFor(time.Hour)}, short},
		"a short uptime":         {0, fencing.CombineAny, []fencing.Source{upFor(time.Minute)}, long},
		"any path":               {5 * time.Second, fencing.CombineAny, []fencing.Source{unwatched, watched}, short},
		"all paths":              {5 * time.Second, fencing.CombineAll, []fencing.Source{watched, unwatched}, long},
		"the first power reader": {5 * time.Second, fencing.CombineLevels, []fencing.Source{{Watchdog: true}, unwatched, watched}, long},
		"only a watchdog":        {0, fencing.CombineAny, []fencing.Source{{Watchdog: true}}, 0},
	} {
		p := fencing.DefaultPolicy()
		p.Hold, p.HoldDomain, p.WatchEvery, p.Combine = short, long, c.watch, c.combine
		if got := fencing.ExpectedWindow(p, c.sources); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

package page

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/cases"
	"github.com/nodefence/nodefence/controller/impact"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// freshFor is how long one look at the cluster serves everybody who watches.
	freshFor = 3 * time.Second
	// lookDeadline bounds a look.
	readTimeout = 10 * time.Second
	// openInFull and closedInFull are how many cases are shown with their timelines.
	maxOpenInFull, maxClosedInFull = 20, 10
	// callsPerSecond and callsAtOnce are enough for the first look at a fleet and at a namespace.
	callsPerSecond, callBurst = 20, 150
	// mostRead and readFor bound what is remembered of cases that were read for the pages of namespaces.
	outageCacheSize, outageCacheTTL = 500, 10 * time.Minute
)

// look is what was seen of the cluster at one time.
type snapshot struct {
	// at is when the cases were listed.
	at       time.Time
	cases    []cases.Row
	machines map[string]cases.Row
	// full holds the cases that are shown with their timelines, by name.
	full map[string]*v1alpha1.FencingCase
	// coming is what nodefence does next about those that are open.
	coming map[string]inspect.Coming
	// views are the pages of cases that somebody has looked at: to draw one takes a while, and who else looks gets the same.
	views sync.Map
	// outages are the channels that do not reach people.
	outages []message.Outage
	// fragile are the workloads that would not survive the loss of one node.
	fragile impact.Fragile
}

// source reads what the pages show.
type source struct {
	*cases.Reader
	outages func(context.Context) ([]message.Outage, error)
	fragile func(context.Context) (impact.Fragile, error)
	now     func() time.Time

	fleet cached[*snapshot]
	rows  cached[[]cases.Row]
	// read has what a case was for workloads, by its name and version.
	outageCache *cache.LRUExpireCache
	// reading has a place for the one who reads: the others find it there.
	outageLock lock
}

// newSource makes a source with a client and a limit of its own: who looks at pages uses up
// none of the calls by which nodes are fenced.
func newSource(o Options) (*source, error) {
	cfg := rest.CopyConfig(o.Cluster)
	cfg.QPS = callsPerSecond
	cfg.Burst = callBurst
	cfg.RateLimiter = nil
	reader, err := cases.NewReader(cfg)
	if err != nil {
		return nil, err
	}
	return &source{
		Reader: reader, outages: o.Outages, fragile: o.Fragile, now: time.Now, fleet: cached[*snapshot]{lock: newLock()}, rows: cached[[]cases.Row]{lock: newLock()},
		outageCache: cache.NewLRUExpireCache(outageCacheSize), outageLock: newLock(),
	}, nil
}

// see gives a look at the cluster that is no older than freshFor.
func (s *source) snapshot(ctx context.Context) (*snapshot, error) {
	l, _, err := s.fleet.get(ctx, s.now, s.readSnapshot)
	return l, err
}

func (s *source) readSnapshot(ctx context.Context, last *snapshot) (*snapshot, error) {
	l := &snapshot{machines: map[string]cases.Row{}, full: map[string]*v1alpha1.FencingCase{}, coming: map[string]inspect.Coming{}}
	var g errgroup.Group // of a large cluster each half takes its time
	g.Go(func() error { return s.readFleet(ctx, l) })
	g.Go(func() (err error) {
		l.cases, l.at, err = s.rows.get(ctx, s.now, s.listCases)
		if err != nil {
			return err
		}
		return s.readFullCases(ctx, l, last)
	})
	return l, g.Wait()
}

// lookAtFleet adds all but the cases.
func (s *source) readFleet(ctx context.Context, l *snapshot) error {
	machines, err := s.Machines(ctx)
	if err != nil {
		return err
	}
	for _, m := range machines {
		l.machines[m.Name] = m
	}
	if s.outages != nil {
		l.outages, err = s.outages(ctx)
		if err != nil {
			return err
		}
	}
	if s.fragile != nil {
		l.fragile, err = s.fragile(ctx)
	}
	return err
}

func (s *source) listCases(ctx context.Context, _ []cases.Row) ([]cases.Row, error) {
	return s.Rows(ctx)
}

// fill adds the cases that are shown with their timelines. What has not changed is not read again.
func (s *source) readFullCases(ctx context.Context, l, last *snapshot) error {
	open := 0
	closed := 0
	var changed []cases.Row
	for _, c := range heldFirst(l.cases) {
		count := &open
		limit := maxOpenInFull
		if !c.Open() {
			count = &closed
			limit = maxClosedInFull
		}
		*count++
		if *count > limit {
			continue
		}
		if last != nil && last.full[c.Name] != nil && last.full[c.Name].ResourceVersion == c.Version {
			l.full[c.Name] = last.full[c.Name]
			l.coming[c.Name] = last.coming[c.Name]
			continue
		}
		changed = append(changed, c)
	}
	read, err := s.Each(ctx, changed)
	for _, fc := range read {
		if fc == nil {
			continue // only its row can be shown
		}
		l.full[fc.Name] = fc
		if fc.Status.State != fencing.Closed.String() {
			l.coming[fc.Name] = inspect.ComingOf(fc)
		}
	}
	return err
}

// view gives the page of a case, which is made once for everybody.
func (l *snapshot) view(fc *v1alpha1.FencingCase) caseView {
	made, _ := l.views.LoadOrStore(fc.Name, sync.OnceValue(func() caseView { return newCaseView(fc, l.at) }))
	return made.(func() caseView)() //nolint:forcetypeassert // nothing else is put there
}

// heldFirst puts the cases in front that cannot go on: if not all can be shown, people see those that wait for them.
func heldFirst(all []cases.Row) []cases.Row {
	held := func(r cases.Row) bool { return r.Open() && r.Columns["Held"] != "" }
	others := slices.DeleteFunc(slices.Clone(all), held)
	return append(slices.DeleteFunc(slices.Clone(all), func(r cases.Row) bool { return !held(r) }), others...)
}

// version is a case as it was at one time.
type version struct{ name, version string }

// namespace gives what losses of nodes did to the workloads of a namespace.
func (s *source) namespace(ctx context.Context, name string) (inspect.Outages, error) {
	rows, at, err := s.rows.get(ctx, s.now, s.listCases)
	if err != nil {
		return inspect.Outages{}, err
	}
	chosen, unread := cases.Hitting(rows, name)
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
	read, err := s.Each(ctx, changed)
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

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
	lookDeadline = 10 * time.Second
	// openInFull and closedInFull are how many cases are shown with their timelines.
	openInFull, closedInFull = 20, 10
	// callsPerSecond and callsAtOnce are enough for the first look at a fleet and at a namespace.
	callsPerSecond, callsAtOnce = 20, 150
	// mostRead and readFor bound what is remembered of cases that were read for the pages of namespaces.
	mostRead, readFor = 500, 10 * time.Minute
)

// look is what was seen of the cluster at one time.
type look struct {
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

	fleet shared[*look]
	rows  shared[[]cases.Row]
	// read has what a case was for workloads, by its name and version.
	read *cache.LRUExpireCache
	// reading has a place for the one who reads: the others find it there.
	reading place
}

// newSource makes a source with a client and a limit of its own: who looks at pages uses up
// none of the calls by which nodes are fenced.
func newSource(o Options) (*source, error) {
	cfg := rest.CopyConfig(o.Cluster)
	cfg.QPS = callsPerSecond
	cfg.Burst = callsAtOnce
	cfg.RateLimiter = nil
	reader, err := cases.NewReader(cfg)
	if err != nil {
		return nil, err
	}
	return &source{
		Reader: reader, outages: o.Outages, fragile: o.Fragile, now: time.Now, fleet: shared[*look]{place: newPlace()}, rows: shared[[]cases.Row]{place: newPlace()},
		read: cache.NewLRUExpireCache(mostRead), reading: newPlace(),
	}, nil
}

// see gives a look at the cluster that is no older than freshFor.
func (s *source) see(ctx context.Context) (*look, error) {
	l, _, err := s.fleet.see(ctx, s.now, s.lookAnew)
	return l, err
}

func (s *source) lookAnew(ctx context.Context, last *look) (*look, error) {
	l := &look{machines: map[string]cases.Row{}, full: map[string]*v1alpha1.FencingCase{}, coming: map[string]inspect.Coming{}}
	var g errgroup.Group // of a large cluster each half takes its time
	g.Go(func() error { return s.lookAtFleet(ctx, l) })
	g.Go(func() (err error) {
		l.cases, l.at, err = s.rows.see(ctx, s.now, s.listAnew)
		if err != nil {
			return err
		}
		return s.fill(ctx, l, last)
	})
	return l, g.Wait()
}

// lookAtFleet adds all but the cases.
func (s *source) lookAtFleet(ctx context.Context, l *look) error {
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

func (s *source) listAnew(ctx context.Context, _ []cases.Row) ([]cases.Row, error) {
	return s.Rows(ctx)
}

// fill adds the cases that are shown with their timelines. What has not changed is not read again.
func (s *source) fill(ctx context.Context, l, last *look) error {
	open := 0
	closed := 0
	var changed []cases.Row
	for _, c := range heldFirst(l.cases) {
		count := &open
		most := openInFull
		if !c.Open() {
			count = &closed
			most = closedInFull
		}
		*count++
		if *count > most {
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
func (l *look) view(fc *v1alpha1.FencingCase) caseView {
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
	rows, at, err := s.rows.see(ctx, s.now, s.listAnew)
	if err != nil {
		return inspect.Outages{}, err
	}
	chosen, unread := cases.Hitting(rows, name)
	release, err := s.reading.take(ctx)
	if err != nil {
		return inspect.Outages{}, err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, lookDeadline)
	defer cancel()
	var all []inspect.Outage
	changed := slices.DeleteFunc(chosen, func(r cases.Row) bool {
		known, ok := s.read.Get(version{r.Name, r.Version})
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
		s.read.Add(version{changed[i].Name, changed[i].Version}, found, readFor)
		all = append(all, found...)
	}
	in := inspect.OutagesIn(name, at, all)
	in.Unread = unread
	return in, nil
}

package page

import (
	"bytes"
	"context"
	_ "embed" // for the style sheet
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/controller/cases"
	"github.com/nodefence/nodefence/controller/impact"
	"github.com/nodefence/nodefence/controller/picture"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Root is the path of the overview, and the prefix of the other cluster-wide pages.
const Root = "/fleet"

// Options supplies the pages' data.
type Options struct {
	// Nodes returns the cached Nodes.
	Nodes func() []Node
	// Outages, if set, returns the failing notification channels.
	Outages func(context.Context) ([]message.Outage, error)
	// Problems, if set, returns what the leader reports about itself.
	Problems func(context.Context) ([]message.View, error)
	// Fragile, if set, returns the result of the last impact analysis.
	Fragile func(context.Context) (impact.Fragile, error)
	// Name, if set, returns the cluster's name for the header, or "".
	Name func() string
	// Drivers, if set, returns the names of a group's drivers.
	Drivers func(group string) []string
	// Cluster is the API server that stores the cases and machines.
	Cluster *rest.Config
	Log     *zap.Logger
}

type pages struct {
	nodes   func() []Node
	name    func() string
	drivers func(group string) []string
	source  *source
	log     *zap.Logger
}

//go:embed style.css
var style string

// New returns the read-only handler for Root and Namespaces.
func New(o Options) (http.Handler, error) {
	s, err := newSource(o)
	if err != nil {
		return nil, err
	}
	p := &pages{nodes: o.Nodes, name: o.Name, drivers: o.Drivers, source: s, log: o.Log}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+Root, p.serve("fleet", p.withSnapshot(p.fleet)))
	mux.HandleFunc("GET "+Root+"/nodes", p.serve("nodes", p.withSnapshot(p.list)))
	mux.HandleFunc("GET "+Root+"/cases/{name}", p.serve("case", p.withSnapshot(p.fencingCase)))
	mux.HandleFunc("GET "+Root+"/style.css", serveStyle)
	mux.HandleFunc("GET "+Namespaces+"{name}", p.serve("namespace", p.namespace))
	mux.HandleFunc("GET "+Namespaces+"{name}/outages", p.serveOutages)
	mux.HandleFunc("GET "+Namespaces+"{name}/style.css", serveStyle)
	return mux, nil
}

func serveStyle(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/css; charset=utf-8")
	w.Header().Set("Cache-Control", "max-age=300")
	_, _ = io.WriteString(w, style+picture.Style) // a failed write means that the client left
}

// frame is the data of frame.html, which surrounds every page.
type frame struct {
	Title string
	// Cluster is the cluster's name, or empty.
	Cluster string
	// Other is the URL that toggles automatic refresh.
	Path, Other string
	// Namespace is set on a page for workload owners, who may lack access to the other pages.
	Namespace string
	// At is when the data was read.
	At time.Time
	// Live is set if the page refreshes itself. The reader can turn that off.
	Live bool
	// HasForm is set if the page never refreshes itself, because that would discard what the reader is typing.
	HasForm bool
	// Page is the data of the page's own template.
	Page any
}

func newFrame(r *http.Request) frame {
	q := r.URL.Query()
	f := frame{Path: r.URL.Path, Namespace: NamespaceOf(r.URL.Path), Live: !q.Has("still")}
	q.Del("still")
	if f.Live {
		q.Set("still", "1")
	}
	other := url.URL{Path: r.URL.Path, RawQuery: q.Encode()}
	f.Other = other.String()
	return f
}

var errNoPage = errors.New("page not found")

// withSnapshot adapts a function that builds a page from a snapshot.
func (p *pages) withSnapshot(fill func(*http.Request, *snapshot) (title string, page any, err error)) func(*http.Request, *frame) error {
	return func(r *http.Request, f *frame) error {
		l, err := p.source.snapshot(r.Context())
		if err != nil {
			return err
		}
		f.At = l.at
		f.Title, f.Page, err = fill(r, l)
		return err
	}
}

// serve returns a handler that renders the whole page before it sends anything.
func (p *pages) serve(name string, fill func(*http.Request, *frame) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		f := newFrame(r)
		if p.name != nil {
			f.Cluster = p.name()
		}
		status := http.StatusOK
		template := templates[name]
		err := fill(r, &f)
		f.HasForm = name == "nodes" && err == nil
		if err != nil {
			status = p.errorStatus(r.Context(), err)
			template = templates["problem"]
			f.Title = "Page not available"
			f.Live = status == http.StatusBadGateway && f.Live
			f.Page = status
		}
		var whole bytes.Buffer
		if err := template.ExecuteTemplate(&whole, "frame", f); err != nil {
			p.log.Error("cannot render a page", zap.String("page", name), zap.Error(err))
			http.Error(w, "cannot render the page; see the nodefence log for the cause", http.StatusInternalServerError)
			return
		}
		h := w.Header()
		h.Set("Content-Type", "text/html; charset=utf-8")
		h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		w.WriteHeader(status)
		_, _ = w.Write(whole.Bytes()) // a failed write means that the client left
	}
}

// errorStatus logs err and returns its HTTP status. The client gets no details, because the API
// server's message may be confidential.
func (p *pages) errorStatus(ctx context.Context, err error) int {
	if errors.Is(err, errNoPage) || apierrors.IsNotFound(err) {
		return http.StatusNotFound
	}
	if ctx.Err() == nil {
		p.log.Warn("cannot read the data for a page", zap.Error(err))
	}
	return http.StatusBadGateway
}

// fleet builds the overview.
func (p *pages) fleet(_ *http.Request, l *snapshot) (title string, page any, err error) {
	nodes := join(p.nodes(), l)
	v := fleetPage{triage: newTriage(l), At: l.at, Nodes: len(nodes), Domains: byDomain(nodes), Outages: l.outages, Fragile: l.fragile, Past: past(l)}
	v.Problems = l.problems
	v.Weak = groupUnfenceable(nodes, NotFenceable, v.Needs)
	v.Warned = groupUnfenceable(nodes, Fenceable, v.Needs)
	v.Advice = p.advise(nodes)
	for _, n := range nodes {
		v.Watchdogs.Add(n.Watchdog)
		switch n.Condition {
		case InCase:
		case Silent:
			v.Silent++
			v.Overdue = v.Overdue || n.Ready != fencing.ReadyTrue
		case noGroup:
			v.addUngrouped(n)
		case notReady:
			v.Broken++
		default:
			v.Heard = append(v.Heard, n)
		}
	}
	for _, c := range l.cases {
		held := c.Columns["Held"]
		v.Storm = v.Storm || c.Open() && held == string(fencing.ReasonStorm)
		switch {
		case !c.Open() || l.full[c.Name] != nil:
		case rowNeedsOperator(c):
			v.MoreNeeds.add(c.Name)
		default:
			v.MoreOpen.add(c.Name)
		}
	}
	return v.headline(), &v, nil
}

// maxListed limits the rows of the node list.
const maxListed = 500

// cutTo truncates a slice to limit and returns the number of items removed.
func cutTo[T any](all *[]T, limit int) (more int) {
	more = max(0, len(*all)-limit)
	*all = (*all)[:len(*all)-more]
	return more
}

// list builds the node list, filtered by condition and by part of a name, domain or group.
func (p *pages) list(r *http.Request, l *snapshot) (title string, page any, err error) {
	q := r.URL.Query()
	v := nodesPage{Text: q.Get("text"), Condition: Condition(q.Get("condition")), Conditions: conditions}
	text := strings.ToLower(strings.TrimSpace(v.Text))
	for _, n := range join(p.nodes(), l) {
		found := strings.Contains(strings.ToLower(n.Name), text) || strings.Contains(strings.ToLower(n.Domain), text) || strings.Contains(strings.ToLower(n.Group), text)
		if found && (v.Condition == "" || v.Condition == n.Condition) {
			v.Nodes = append(v.Nodes, n)
		}
	}
	v.Total = len(v.Nodes)
	v.More = cutTo(&v.Nodes, maxListed)
	return "Nodes", v, nil
}

// fencingCase builds the page of one case.
func (p *pages) fencingCase(r *http.Request, l *snapshot) (title string, page any, err error) {
	name := r.PathValue("name")
	fc := l.full[name]
	if fc == nil {
		if !slices.ContainsFunc(l.cases, func(c cases.Row) bool { return c.Name == name }) {
			return "", nil, errNoPage
		}
		ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
		defer cancel()
		fc, err = p.source.Get(ctx, name)
		if err != nil {
			return "", nil, err
		}
	}
	return "Case of " + fc.Spec.NodeName, l.view(fc), nil
}

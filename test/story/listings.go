package story

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// RecordCases is the number of stored cases that Listings expects, and RecordWhole the number that are kept in full by
// default.
const (
	RecordCases = 5000
	RecordWhole = 500
)

// Listing holds the timings of one command or page.
type Listing struct {
	What string
	// Took holds the duration of each attempt, in ascending order.
	Took []time.Duration
}

// RecordQuery is a command or a page that shows a LongRecord.
type RecordQuery struct {
	What string
	// want is a part of the correct output.
	want string
}

// RecordQueries holds kubectl's list, followed by nodefence's commands and pages.
var RecordQueries = []RecordQuery{
	{"kubectl get fencingcases", "past-4999"},
	{"nodefence status", "Open cases"},
	{"nodefence history", "past-4999"},
	{"nodefence status -n team-7", "Recent outages in team-7"},
	{"nodefence history -n team-7", "statefulset/db"},
	{"nodefence report past-0007-0edef49e62", "team-7"},
	{"page /fleet", "Recently closed cases"},
	{"page /namespaces/team-7", "statefulset/db"},
	{"page /namespaces/team-8/outages", "past-0008"},
}

// Run runs the query once. It returns an error if the output lacks the expected text.
func (q RecordQuery) Run(ctx context.Context, w *World) (took time.Duration, err error) {
	by := map[string]func(context.Context, ...string) (string, time.Duration, error){"kubectl": w.Kubectl, "nodefence": w.RunCLI, "page": w.timePage}
	words := strings.Fields(q.What)
	out, took, err := by[words[0]](ctx, words[1:]...)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", q.What, err)
	}
	if !strings.Contains(out, q.want) {
		return 0, fmt.Errorf("the output of %s does not contain %q:\n%.2000s", q.What, q.want, out)
	}
	return took, nil
}

// Listings waits for the controller, then times each of RecordQueries.
func Listings(ctx context.Context, w *World, tries int) ([]Listing, error) {
	for _, err := w.Metrics(ctx); err != nil; _, err = w.Metrics(ctx) {
		if ctx.Err() != nil {
			return nil, err
		}
		time.Sleep(100 * time.Millisecond)
	}
	var all []Listing
	for _, query := range RecordQueries {
		l := Listing{What: query.What}
		for range tries {
			took, err := query.Run(ctx, w)
			if err != nil {
				return nil, err
			}
			l.Took = append(l.Took, took)
		}
		slices.Sort(l.Took)
		all = append(all, l)
	}
	return all, nil
}

// timePage waits for the page cache to expire, then times a request for the page.
func (w *World) timePage(ctx context.Context, path ...string) (out string, took time.Duration, err error) {
	time.Sleep(3 * time.Second)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+w.listen+path[0], nil)
	if err != nil {
		return "", 0, err
	}
	begin := time.Now()
	for {
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return "", 0, err
		}
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil || response.StatusCode != http.StatusAccepted { // That status means that the page is still loading.
			return string(body), time.Since(begin), err
		}
	}
}

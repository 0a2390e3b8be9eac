package gcp

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// mostNames is how many instances one call asks for: their names are in its URL.
	maxBatch = 50
	// mostPages bounds an answer in parts.
	maxPages = 20
	// burst is how many calls may be made at once.
	burst = 20
)

// api has the methods that are used
// (https://cloud.google.com/compute/docs/reference/rest/v1/instances).
type api struct {
	rest   *rest
	budget *providers.Budget
}

func newAPI(o options, client *http.Client, now func() time.Time) *api {
	return &api{
		rest: &rest{
			endpoint: cmp.Or(o.Endpoint, publicEndpoint), client: client, now: now,
			logins: &logins{client: client, known: map[string]*login{}},
		},
		budget: &providers.Budget{PerSecond: o.CallsPerSecond, Burst: burst},
	}
}

// zone is what the questions of one call have in common.
type zone struct {
	project, name string
	creds         providers.Credentials
}

// find asks for instances of one zone.
func (a *api) find(ctx context.Context, z zone, names []string) (map[string]instance, error) {
	if len(names) > 1 {
		return a.list(ctx, z, names)
	}
	one, err := a.get(ctx, z, names[0])
	if err != nil {
		return nil, err
	}
	return map[string]instance{names[0]: one}, nil
}

// get asks for one instance.
func (a *api) get(ctx context.Context, z zone, name string) (instance, error) {
	const op = "instances.get"
	if err := a.budget.Take(ctx, z.account()); err != nil {
		return instance{}, err
	}
	var r resource
	at, err := a.rest.call(ctx, z, request{verb: http.MethodGet, path: "/" + name, query: url.Values{"fields": {fields}}}, &r)
	if err != nil {
		return instance{}, a.failed(ctx, op, err, z)
	}
	if !z.has(r, name) {
		return instance{}, providers.Problemf(fencing.Malformed, "%s: the response describes %q instead of the requested instance", op, r.SelfLink)
	}
	out := parseInstance(r)
	out.askedAt, out.answeredAt = at, a.rest.now()
	return out, nil
}

// has tells whether an answer is about the instance of that name in the zone.
func (z zone) has(r resource, name string) bool {
	return r.Name == name && r.ID != "" && strings.HasSuffix(r.SelfLink, "/projects/"+z.project+"/zones/"+z.name+"/instances/"+name)
}

// list asks for several instances. Those that do not exist are left out.
func (a *api) list(ctx context.Context, z zone, names []string) (map[string]instance, error) {
	const op = "instances.list"
	terms := make([]string, len(names))
	for i, name := range names {
		terms[i] = fmt.Sprintf("(name = %q)", name)
	}
	query := url.Values{"filter": {strings.Join(terms, " OR ")}, "fields": {"nextPageToken,items(" + fields + ")"}}
	out := map[string]instance{}
	var first time.Time // later pages may be as old as the first
	for range maxPages {
		if err := a.budget.Take(ctx, z.account()); err != nil {
			return nil, err
		}
		var part page
		at, err := a.rest.call(ctx, z, request{verb: http.MethodGet, query: query}, &part)
		if err != nil {
			return nil, a.failed(ctx, op, err, z)
		}
		if first.IsZero() {
			first = at
		}
		for _, r := range part.Items {
			if !z.has(r, r.Name) {
				return nil, providers.Problemf(fencing.Malformed, "%s: the response includes an instance from another zone", op)
			}
			if _, twice := out[r.Name]; twice {
				return nil, providers.Problemf(fencing.Malformed, "%s: the response lists %s twice", op, r.Name)
			}
			one := parseInstance(r)
			one.askedAt, one.answeredAt = first, a.rest.now()
			out[r.Name] = one
		}
		if part.Next == "" {
			return out, nil
		}
		query.Set("pageToken", part.Next)
	}
	return nil, providers.Problemf(fencing.Malformed, "%s: the response has more than %d pages", op, maxPages)
}

// stop stops an instance. Google signals its operating system and, a short time later, ends it
// by force; a longer graceful shutdown, where one is set up, is left out
// (https://cloud.google.com/compute/docs/instances/graceful-shutdown-overview). What becomes
// of the data on a local SSD is not decided here.
func (a *api) stop(ctx context.Context, z zone, number string) error {
	return a.command(ctx, z, number, "stop", url.Values{"noGracefulShutdown": {"true"}})
}

// start starts an instance that is stopped.
func (a *api) start(ctx context.Context, z zone, number string) error {
	return a.command(ctx, z, number, "start", nil)
}

// command sends one, once, and reads the answer, which may already tell how it ended. The
// instance is named by its number, which the API takes in place of the name.
func (a *api) command(ctx context.Context, z zone, number, verb string, query url.Values) error {
	op := "instances." + verb
	var result operation
	_, err := a.rest.call(ctx, z, request{verb: http.MethodPost, path: "/" + number + "/" + verb, query: query}, &result)
	if err != nil {
		return a.failed(ctx, op, err, z)
	}
	if len(result.Error.Errors) == 0 {
		return nil
	}
	e := result.Error.Errors[0]
	p := providers.Problemf(fencing.Failed, "%s: %s: %s", op, e.Code, providers.WithoutSecrets(e.Message, z.creds.Password))
	if strings.HasPrefix(e.Code, "ZONE_RESOURCE_POOL_EXHAUSTED") {
		p.Kind = fencing.Busy
	}
	p.Refused = true
	return p
}

const stopPermission = "compute.instances.stop"

// mayStop asks whether the account may stop the instance.
func (a *api) mayStop(ctx context.Context, z zone, name string) (bool, error) {
	var has permissions
	_, err := a.rest.call(ctx, z, request{verb: http.MethodPost, path: "/" + name + "/testIamPermissions", body: permissions{[]string{stopPermission}}}, &has)
	if err != nil {
		return false, a.failed(ctx, "instances.testIamPermissions", err, z)
	}
	return slices.Contains(has.Permissions, stopPermission), nil
}

// failed explains an error, and leaves a throttled project in peace.
func (a *api) failed(ctx context.Context, op string, err error, z zone) error {
	if ctx.Err() != nil {
		return ctx.Err() // what the deadline cuts off looks like half an answer
	}
	p := explain(op, err, z.creds.Password)
	if p.Kind == fencing.Busy && p.RetryAfter > 0 {
		a.budget.Rest(z.account(), p.RetryAfter)
	}
	return p
}

// account is by what Google counts calls (https://cloud.google.com/compute/api-quota).
func (z zone) account() string { return z.project + " " + z.creds.Username }

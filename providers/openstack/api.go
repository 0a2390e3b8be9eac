package openstack

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	nova "github.com/gophercloud/gophercloud/v2/openstack/compute/v2/servers"
	"github.com/gophercloud/gophercloud/v2/pagination"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
	"github.com/nodefence/nodefence/providers/internal/throttle"
)

const (
	// microversion is the first that reports host_status, from 2016
	// (https://docs.openstack.org/nova/latest/reference/api-microversion-history.html).
	microversion = "2.16"
	// maxBatch bounds the servers in one batch.
	maxBatch = 500
	// maxSingleGets is the largest batch that is read individually. Larger batches list the whole
	// project, because only administrators can filter by ID.
	maxSingleGets = 8
	// perPage and maxPages bound that list. Nova's default page limit is 1,000.
	perPage  = 500
	maxPages = 100
)

// access groups the readings that can share a call.
type access struct {
	region string
	creds  providers.Credentials
}

// api calls Keystone and Nova.
type api struct {
	opts     options
	insecure bool
	now      func() time.Time
	// transport pools connections. It uses the environment's proxy, which cannot read TLS traffic.
	transport *http.Transport
	// limiter only pauses after a rejection. Nova has no rate limit of its own, but an operator's proxy can have one.
	limiter providers.RateLimiter

	mu       sync.Mutex
	sessions map[providers.Credentials]*sessionSlot
}

func newAPI(o options, transport *http.Transport, insecure bool, now func() time.Time) *api {
	return &api{
		opts: o, insecure: insecure, now: now, sessions: map[providers.Credentials]*sessionSlot{},
		transport: transport,
	}
}

// client returns an SDK client for one exchange. It shares only connections, and neither follows
// redirects nor retries.
func (a *api) client(token, endpoint string, asked *time.Time) *gophercloud.ServiceClient {
	client := cloudapi.Stamper{Send: a.transport.RoundTrip, Now: a.now, SentAt: asked}.Client()
	return &gophercloud.ServiceClient{Endpoint: endpoint, ProviderClient: &gophercloud.ProviderClient{TokenID: token, HTTPClient: *client}}
}

// read is do for queries, which it repeats while a rate limit rejects them.
func (a *api) read(ctx context.Context, acc access, op string, call func(*gophercloud.ServiceClient) error) (asked time.Time, err error) {
	err = throttle.Do(ctx, &a.limiter, acc.account(), func() (err error) {
		asked, err = a.do(ctx, acc, op, call)
		return err
	})
	return asked, err
}

func (acc access) account() string { return acc.region + " " + acc.creds.Username }

// do makes one call to Nova. After a 401 it logs in and retries once, because the rejected call was
// not executed.
func (a *api) do(ctx context.Context, acc access, op string, call func(*gophercloud.ServiceClient) error) (asked time.Time, err error) {
	var refused *session
	for {
		s, err := a.session(ctx, acc.creds, refused)
		if err != nil {
			return asked, err
		}
		endpoint, err := s.compute(acc.region, a.opts.Interface, a.insecure)
		if err != nil {
			return asked, err
		}
		c := a.client(s.token, endpoint, &asked)
		c.Type = "compute"
		c.Microversion = microversion
		err = call(c)
		if err == nil {
			return asked, nil
		}
		p := explain(ctx, op, err, novaStatuses, a.now(), acc.creds.Password, s.token)
		if p.Code != unauthorized || refused != nil {
			return asked, p
		}
		refused = s
	}
}

// servers queries servers by ID, and omits those that it does not find.
func (a *api) servers(ctx context.Context, acc access, ids []string) (map[string]server, error) {
	// Log in first, so that a wrong secret is sent once and not for each server.
	err := throttle.Do(ctx, &a.limiter, acc.account(), func() error {
		_, err := a.session(ctx, acc.creds, nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(ids) > maxSingleGets {
		return a.list(ctx, acc, ids)
	}
	var (
		wg     sync.WaitGroup
		mu     sync.Mutex
		failed error
	)
	found := make(map[string]server, len(ids))
	for _, id := range ids {
		wg.Go(func() {
			s, err := a.get(ctx, acc, id)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				found[id] = s
			case providers.KindOf(err) != fencing.NotFound:
				failed = err
			}
		})
	}
	wg.Wait()
	return found, failed
}

func (a *api) get(ctx context.Context, acc access, id string) (server, error) {
	const op = "GET server"
	var s server
	asked, err := a.read(ctx, acc, op, func(c *gophercloud.ServiceClient) error {
		return nova.Get(ctx, c, id).ExtractInto(&s)
	})
	if err == nil && s.ID != id {
		err = providers.Problemf(fencing.Malformed, "%s: the response does not describe this server, so it came from a proxy and not from Nova", op)
	}
	s.askedAt, s.answeredAt = asked, a.now()
	return s, err
}

// list pages through the project's servers until it has found all ids.
func (a *api) list(ctx context.Context, acc access, ids []string) (map[string]server, error) {
	const op = "GET servers/detail"
	wanted := make(map[string]bool, len(ids))
	for _, id := range ids {
		wanted[id] = true
	}
	found := make(map[string]server, len(ids))
	marker := ""
	for range maxPages {
		var page []server
		last := true
		asked, err := a.read(ctx, acc, op, func(c *gophercloud.ServiceClient) error {
			// The SDK's pager would send the token to the next page's link, which is often http://
			// behind a load balancer.
			return nova.List(c, nova.ListOpts{Limit: perPage, Marker: marker}).EachPage(ctx, func(_ context.Context, p pagination.Page) (bool, error) {
				next, err := p.NextPageURL()
				last = next == ""
				if err == nil {
					err = nova.ExtractServersInto(p, &page)
				}
				return false, err
			})
		})
		if err != nil {
			return nil, err
		}
		for _, s := range page {
			s.askedAt, s.answeredAt = asked, a.now()
			if wanted[s.ID] {
				found[s.ID] = s
			}
			marker = s.ID
		}
		if last || len(found) == len(wanted) {
			return found, nil
		}
	}
	return nil, providers.Problemf(fencing.Malformed, "%s: the response has more than %d pages", op, maxPages)
}

// stop stops a server (https://docs.openstack.org/api-ref/compute/#stop-server-os-stop-action).
func (a *api) stop(ctx context.Context, acc access, id string) error {
	_, err := a.do(ctx, acc, "os-stop", func(c *gophercloud.ServiceClient) error { return nova.Stop(ctx, c, id).ExtractErr() })
	return err
}

// start starts a stopped server.
func (a *api) start(ctx context.Context, acc access, id string) error {
	_, err := a.do(ctx, acc, "os-start", func(c *gophercloud.ServiceClient) error { return nova.Start(ctx, c, id).ExtractErr() })
	return err
}

package openstack

import (
	"context"
	"crypto/tls"
	"net/http"
	"sync"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	nova "github.com/gophercloud/gophercloud/v2/openstack/compute/v2/servers"
	"github.com/gophercloud/gophercloud/v2/pagination"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// microversion is the first that tells host_status, of 2016
	// (https://docs.openstack.org/nova/latest/reference/api-microversion-history.html).
	microversion = "2.16"
	// mostIDs is how many servers are asked for at once.
	maxBatch = 500
	// mostSingly is up to how many are asked for one by one. More are found in the list of
	// all servers of the project, because Nova lets only administrators ask for some.
	maxSingleGets = 8
	// perPage and mostPages bound that list. Nova gives 1,000 at most, or as many as the
	// cloud allows.
	perPage  = 500
	maxPages = 100
	// maxBody bounds one answer: a server has some 3 kB.
	maxBody = 16 << 20
)

// access is who asks, and where. Questions of one access go into one call.
type access struct {
	region string
	creds  providers.Credentials
}

// api makes the calls.
type api struct {
	opts     options
	insecure bool
	now      func() time.Time
	// transport keeps the connections. It goes by the proxy of the environment if there is
	// one, which sees nothing of what TLS protects.
	transport *http.Transport

	mu       sync.Mutex
	sessions map[providers.Credentials]*sessionSlot
}

func newAPI(o options, cfg *tls.Config, insecure bool, now func() time.Time) *api {
	return &api{
		opts: o, insecure: insecure, now: now, sessions: map[providers.Credentials]*sessionSlot{},
		transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg, ForceAttemptHTTP2: true,
			MaxIdleConnsPerHost: maxSingleGets, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10,
			DisableCompression: true, // a small body cannot unfold to a large one
		},
	}
}

// client makes the SDK's client for one exchange. It shares nothing but connections with
// others, follows no redirect and never tries again by itself.
func (a *api) client(token, endpoint string, asked *time.Time) *gophercloud.ServiceClient {
	return &gophercloud.ServiceClient{
		Endpoint: endpoint,
		ProviderClient: &gophercloud.ProviderClient{TokenID: token, HTTPClient: http.Client{
			Transport:     stamping{a.transport, a.now, asked},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}},
	}
}

// do makes one call to Nova. One that is refused because the token has ended is made once
// more with a new one: it has not been carried out.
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
		p := explain(ctx, op, err, a.now(), acc.creds.Password, s.token)
		if p.Code != unauthorized || refused != nil {
			return asked, p
		}
		refused = s
	}
}

// servers asks for servers by their IDs. One that is not there is left out.
func (a *api) servers(ctx context.Context, acc access, ids []string) (map[string]server, error) {
	// A secret that is refused is shown once, and not for each server.
	if _, err := a.session(ctx, acc.creds, nil); err != nil {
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
			case !isNotFound(err):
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
	asked, err := a.do(ctx, acc, op, func(c *gophercloud.ServiceClient) error {
		return nova.Get(ctx, c, id).ExtractInto(&s)
	})
	if err == nil && s.ID != id {
		err = providers.Problemf(fencing.Malformed, "%s: the response does not describe this server, so it came from a proxy and not from Nova", op)
	}
	s.askedAt, s.answeredAt = asked, a.now()
	return s, err
}

// list goes through the project's servers until those that are wanted are found.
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
		asked, err := a.do(ctx, acc, op, func(c *gophercloud.ServiceClient) error {
			// The SDK's pager would follow the link to the next page, which behind many a
			// load balancer begins with http://, and send the token there.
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

// stamping notes when the request was sent, and bounds the answer.
type stamping struct {
	to  http.RoundTripper
	now func() time.Time
	at  *time.Time
}

// RoundTrip sends one request.
func (s stamping) RoundTrip(r *http.Request) (*http.Response, error) {
	*s.at = s.now()
	resp, err := s.to.RoundTrip(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	}
	return resp, err
}

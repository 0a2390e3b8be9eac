package hetzner

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
	"github.com/nodefence/nodefence/providers/internal/throttle"
)

const (
	// maxBatch bounds the servers in one batch.
	maxBatch = 500
	// perPage is Hetzner's largest page size
	// (https://docs.hetzner.cloud/reference/cloud#pagination).
	perPage  = 50
	maxPages = 200
	// A project's bucket holds 3,600 requests and refills by one per second
	// (https://docs.hetzner.cloud/reference/cloud#rate-limiting). The driver leaves some for other
	// clients.
	callsPerSecond = 0.8
	callBurst      = 1000
)

// cloud calls the Hetzner Cloud API.
type cloud struct {
	endpoint string
	now      func() time.Time
	limiter  *providers.RateLimiter
	// transport pools connections. It uses the environment's proxy, which cannot read TLS traffic.
	transport *http.Transport
}

func newCloud(endpoint string, transport *http.Transport, now func() time.Time) *cloud {
	limiter := &providers.RateLimiter{PerSecond: callsPerSecond, Burst: callBurst}
	return &cloud{endpoint: endpoint, now: now, limiter: limiter, transport: transport}
}

// get sends a GET within the rate limit. It returns when the successful request was sent.
func (c *cloud) get(ctx context.Context, creds providers.Credentials, path string, into any) (resp *hcloud.Response, asked time.Time, err error) {
	err = throttle.Do(ctx, c.limiter, creds.Password, func() (err error) {
		resp, asked, err = c.call(ctx, creds, http.MethodGet, path, into)
		return err
	})
	return resp, asked, err
}

// call sends one request, without retries or redirects.
func (c *cloud) call(ctx context.Context, creds providers.Credentials, method, path string, into any) (*hcloud.Response, time.Time, error) {
	var asked time.Time
	client := hcloud.NewClient(
		hcloud.WithEndpoint(c.endpoint), hcloud.WithToken(creds.Password), hcloud.WithApplication("nodefence", ""),
		hcloud.WithRetryOpts(hcloud.RetryOpts{MaxRetries: 0}),
		hcloud.WithHTTPClient(cloudapi.Stamper{Send: c.transport.RoundTrip, Now: c.now, SentAt: &asked}.Client()),
	)
	r, err := client.NewRequest(ctx, method, path, nil)
	if err != nil {
		// The SDK fails here only if the token is not a valid header value.
		return nil, asked, providers.Problemf(fencing.Misconfigured, "the API token (password) contains invalid characters")
	}
	resp, err := client.Do(r, into)
	if err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%w %d", hcloud.ErrStatusCode, resp.StatusCode)
	}
	if err != nil {
		return resp, asked, explainCloud(ctx, method+" "+path, resp, err, creds.Password, c.now())
	}
	return resp, asked, nil
}

// servers queries servers by ID, and omits those that do not exist. The API returns one server or
// the whole project, so several are taken from the list to save requests.
func (c *cloud) servers(ctx context.Context, creds providers.Credentials, ids []int64) (map[int64]server, error) {
	if len(ids) == 1 {
		return c.server(ctx, creds, ids[0])
	}
	wanted := make(map[int64]bool, len(ids))
	for _, id := range ids {
		wanted[id] = true
	}
	found := make(map[int64]server, len(ids))
	for page := 1; page <= maxPages; page++ {
		var out struct {
			Servers []server `json:"servers"`
		}
		path := fmt.Sprintf("/servers?sort=id&per_page=%d&page=%d", perPage, page)
		resp, asked, err := c.get(ctx, creds, path, &out)
		switch {
		case err != nil:
			return nil, err
		case resp.Meta.Pagination == nil:
			return nil, providers.Problemf(fencing.Malformed, "GET /servers: the response has no pagination data, so it came from a proxy and not from Hetzner")
		}
		for _, s := range out.Servers {
			s.askedAt, s.answeredAt = asked, c.now()
			if wanted[s.ID] {
				found[s.ID] = s
			}
		}
		if len(found) == len(wanted) || resp.Meta.Pagination.NextPage == 0 {
			return found, nil
		}
	}
	return nil, providers.Problemf(fencing.Malformed, "GET /servers: the response has more than %d pages", maxPages)
}

func (c *cloud) server(ctx context.Context, creds providers.Credentials, id int64) (map[int64]server, error) {
	var out struct {
		Server server `json:"server"`
	}
	_, asked, err := c.get(ctx, creds, fmt.Sprintf("/servers/%d", id), &out)
	s := out.Server
	s.askedAt, s.answeredAt = asked, c.now()
	switch {
	case providers.KindOf(err) == fencing.NotFound:
		return nil, nil
	case err != nil:
		return nil, err
	case s.ID != id:
		return nil, providers.Problemf(fencing.Malformed, "GET /servers/%d: the response does not describe this server, so it came from a proxy and not from Hetzner", id)
	}
	return map[int64]server{id: s}, nil
}

// sendAction sends poweroff, which cuts the power, or poweron
// (https://docs.hetzner.cloud/reference/cloud#server-actions-power-off-a-server).
func (c *cloud) sendAction(ctx context.Context, creds providers.Credentials, id int64, action string) error {
	_, _, err := c.call(ctx, creds, http.MethodPost, fmt.Sprintf("/servers/%d/actions/%s", id, action), nil)
	return err
}

// Package prefetch looks up the host names of providers, notification channels and the dead man's switch in advance, so that
// package hosts knows them when DNS fails. A standby connects to few of them before a failure, and a leader may not have sent a
// notification for weeks.
package prefetch

import (
	"context"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
)

const (
	// scanEvery is how soon a new name is looked up, and a failed lookup repeated.
	scanEvery    = time.Minute
	refreshEvery = 10 * time.Minute
	maxLookups   = 8
)

// Channels is a notifier that connects to other hosts.
type Channels interface {
	// Endpoints returns a URL or host for each server that it may connect to.
	Endpoints(ctx context.Context) []string
}

// located is a driver whose servers are not simply the host in the machine's address.
type located interface {
	// Endpoints returns a URL or host for each server that a reading may connect to. It sends no request. m has only its
	// address, unless the driver implements providers.DocumentCredentials.
	Endpoints(ctx context.Context, m providers.Machine) []string
}

// Prefetcher keeps a cache filled.
type Prefetcher struct {
	// Cache and Channels may be nil.
	Cache    *hosts.Cache
	Channels Channels
	Kube     *kube.Cluster
	Fleet    fleet.Fleet
	Log      *zap.Logger
}

// Run looks names up until ctx ends.
func (p *Prefetcher) Run(ctx context.Context) {
	if p.Cache == nil || !cache.WaitForCacheSync(ctx.Done(), p.Kube.Nodes.HasSynced) {
		return
	}
	refreshedAt := map[string]time.Time{}
	for {
		maps.DeleteFunc(refreshedAt, func(_ string, at time.Time) bool { return time.Since(at) >= refreshEvery })
		due := slices.DeleteFunc(p.names(ctx), func(name string) bool { return !refreshedAt[name].IsZero() })
		done := p.refresh(ctx, due)
		for _, name := range done {
			refreshedAt[name] = time.Now()
		}
		if len(done) < len(due) && ctx.Err() == nil {
			// The names are omitted, because a channel's URL is a secret.
			p.Log.Warn("DNS lookups of providers or notification channels failed; keeping their last known addresses", zap.Int("names", len(due)-len(done)))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(scanEvery):
		}
	}
}

// refresh returns the names for which DNS responded.
func (p *Prefetcher) refresh(ctx context.Context, names []string) (done []string) {
	var mu sync.Mutex
	var lookups errgroup.Group
	lookups.SetLimit(maxLookups)
	for _, name := range names {
		lookups.Go(func() error {
			err := p.Cache.Refresh(ctx, name)
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			done = append(done, name)
			return nil
		})
	}
	_ = lookups.Wait() // The caller counts the failures.
	return done
}

// names returns each host name of the current configuration once.
func (p *Prefetcher) names(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline) // for the Secrets
	defer cancel()
	var endpoints []string
	if p.Channels != nil {
		endpoints = p.Channels.Endpoints(ctx)
	}
	keyed := map[string]bool{} // Such a provider's credentials name one server for all its machines.
	for _, o := range p.Kube.Nodes.GetStore().List() {
		n, ok := o.(*corev1.Node)
		if !ok {
			continue
		}
		for _, path := range p.Fleet.Assign(n).Paths {
			if path.Usable() && !path.Watchdog && !keyed[path.Provider] {
				_, keyed[path.Provider] = path.Driver.(providers.DocumentCredentials)
				endpoints = append(endpoints, endpointsOf(ctx, path)...)
			}
		}
	}
	var names []string
	for _, endpoint := range endpoints {
		names = append(names, namesOf(endpoint)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func endpointsOf(ctx context.Context, path fleet.ManagementPath) []string {
	d, ok := path.Driver.(located)
	if !ok {
		return []string{path.Endpoint}
	}
	if _, keyed := path.Driver.(providers.DocumentCredentials); !keyed {
		return d.Endpoints(ctx, providers.Machine{Address: path.Endpoint})
	}
	m, err := path.Machine(ctx)
	if err != nil {
		return nil // The periodic check reports unreadable credentials.
	}
	return d.Endpoints(ctx, m)
}

// namesOf returns the host names of an endpoint and of its proxy. It omits IP addresses.
func namesOf(endpoint string) []string {
	if isIP(endpoint) {
		return nil
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil
	}
	names := []string{u.Hostname()}
	if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u}); proxy != nil { // An invalid proxy counts as none.
		names = append(names, proxy.Hostname())
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || isIP(name) })
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

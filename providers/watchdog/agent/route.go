package agent

import (
	"context"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"sync"
)

const (
	// apiEndpoints is where the API servers publish their own addresses: the backends of the Service "kubernetes".
	apiEndpoints = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"
	// maxFallbacks lets an agent try every address within excuseGrace.
	maxFallbacks = 8
)

// route selects the address that requests go to: API.Server, or one of the API servers' own addresses. Those keep
// working when kube-proxy, the CNI or a load balancer is broken.
type route struct {
	mu        sync.Mutex
	fallbacks []netip.AddrPort
	// current is the zero value for API.Server.
	current netip.AddrPort
}

func (r *route) address() netip.AddrPort {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// next switches to the next fallback address, or to API.Server after the last.
func (r *route) next() {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.Index(r.fallbacks, r.current) + 1
	r.current = netip.AddrPort{}
	if i < len(r.fallbacks) {
		r.current = r.fallbacks[i]
	}
}

// discoverFallbacks reads the API servers' own addresses. It keeps the known ones if it finds none.
func (a *Agent) discoverFallbacks(ctx context.Context) error {
	var slice struct {
		Endpoints []struct{ Addresses []netip.Addr }
		Ports     []struct{ Port uint16 }
	}
	err := a.call(ctx, http.MethodGet, apiEndpoints, nil, &slice)
	if err != nil {
		return err
	}
	var found []netip.AddrPort
	for _, e := range slice.Endpoints {
		if len(e.Addresses) > 0 && len(slice.Ports) > 0 {
			found = append(found, netip.AddrPortFrom(e.Addresses[0], slice.Ports[0].Port))
		}
	}
	slices.SortFunc(found, netip.AddrPort.Compare)
	found = slices.Compact(found) // next would never get past a duplicate
	// Each agent uses a different order, which spreads the load.
	rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	r := &a.API.route
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(found) > 0 {
		r.fallbacks = found[:min(len(found), maxFallbacks)]
	}
	return nil
}

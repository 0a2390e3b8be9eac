package libvirt

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/sightings"
)

// stragglerWait is how long a search waits for a host whose reply it does not need. A dead host would otherwise use up the
// deadline of every reading and command.
const stragglerWait = 2 * time.Second

// search is findOnHosts, except that a dead host blocks only the domains that it may be running.
func (d *driver) search(ctx context.Context, hosts []access, w selector, get lookupFunc) (domain, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ruledOut, last := d.sightings.RuledOut(w, d.front.Now())
	s := hostSearch{get: get, ruledOut: ruledOut, cancel: cancel, replies: map[string]domain{}}
	one, err := findOnHosts(ctx, hosts, w, s.query)
	lost := s.lostHosts()
	if err == nil && one.active() {
		d.sightings.Running(w, sightings.Run{Host: one.at.host, ID: int(one.id)}, lost, d.front.Now())
		return one, nil
	}
	if err != nil && providers.KindOf(err) != fencing.NotFound {
		return one, err
	}
	d.sightings.Stopped(w, lost, d.front.Now())
	if len(lost) > 0 && !s.replies[last.Host].endedHere() {
		return domain{}, s.replies[lost[0]].err
	}
	return one, err
}

// endedHere reports whether the domain's last run on this host ended, instead of continuing elsewhere.
func (d domain) endedHere() bool {
	return d.err == nil && d.state == shutoff && slices.Contains([]uint32{shutoffShutdown, shutoffDestroyed, shutoffCrashed}, d.reason)
}

// hostSearch records the hosts' replies during one search.
type hostSearch struct {
	get      lookupFunc
	ruledOut []string
	cancel   context.CancelFunc

	mu      sync.Mutex
	replies map[string]domain // by host
}

// query is a lookupFunc. An unreachable host that is ruled out counts as not having the domain.
func (s *hostSearch) query(ctx context.Context, who access, w selector) (domain, error) {
	ruledOut := slices.Contains(s.ruledOut, who.host)
	if ruledOut {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, stragglerWait)
		defer cancel()
	}
	one, err := s.get(ctx, who, w)
	kind := providers.KindOf(err)
	unreachable := kind == fencing.Unreachable || kind == fencing.TimedOut
	switch {
	case unreachable:
		p := providers.ProblemOf(err)
		p.Text, p.HostLost = "the host "+who.host+" may be running the domain: "+p.Text, true
		one.err = p
	case err != nil:
		one.err = err
	case one.err == nil && one.active():
		time.AfterFunc(stragglerWait, s.cancel)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replies[who.host] = one
	if unreachable && ruledOut {
		return domain{}, providers.Problemf(fencing.NotFound, "%s is not running the domain", who.host)
	}
	return one, nil
}

// lostHosts returns the hosts that did not say whether they have the domain. All queries must have returned.
func (s *hostSearch) lostHosts() (lost []string) {
	for host, reply := range s.replies {
		if reply.err != nil && providers.KindOf(reply.err) != fencing.NotFound {
			lost = append(lost, host)
		}
	}
	slices.Sort(lost)
	return lost
}

package controller

import (
	"context"
	"slices"
	"time"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/internal/fresh"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// A rejected login is noticed before its case begins to back off.
	findRejectionsEvery = 5 * time.Second
	// compareCredentialsEvery is how often its Secret is read. nodefence may not watch Secrets.
	compareCredentialsEvery = 15 * time.Second
	// earlyLoginEvery keeps a series of wrong corrections from locking the account. The drivers' own pauses apply too.
	earlyLoginEvery = time.Minute
)

// rejectedLogin is a path of an open case whose newest reading was unauthorized.
type rejectedLogin struct {
	// credentials were last tried. They are empty if an earlier leader tried them.
	credentials providers.Credentials
	compareAt   time.Time
}

// retryCorrectedLogins reads a case's machine as soon as its rejected credentials change, until ctx ends. The case itself backs
// off for minutes.
func (c *Controller) retryCorrectedLogins(ctx context.Context) {
	type path struct{ node, provider string }
	began := c.clock.Now()
	var known map[path]*rejectedLogin
	for clock.Sleep(ctx, findRejectionsEvery) {
		rejected := map[path]*rejectedLogin{}
		for _, node := range slices.Sorted(slices.Values(c.kube.Nodes.GetStore().ListKeys())) {
			kase, _ := c.memory.Cases.Get(node) // This includes a case that is not stored yet, whose Secret may change before it is.
			for i := range kase.Histories {
				newest, _ := kase.Histories[i].Newest()
				n, there := c.kube.Node(kase.Node)
				if !there || newest.Failure.Kind != fencing.Unauthorized {
					continue
				}
				key, a := path{kase.Node, kase.Histories[i].Provider}, c.prober.Assign(n, kase)
				managementPath, _ := a.Path(key.provider)
				switch login := known[key]; {
				case !managementPath.Usable():
				case login != nil:
					rejected[key] = login
					if login.changed(ctx, managementPath, c.clock.Now()) {
						c.prober.Read(key.node, a, key.provider)
					}
				case newest.AskedAt.Before(began):
					rejected[key] = &rejectedLogin{compareAt: newest.AskedAt.Add(earlyLoginEvery)}
				default:
					rejected[key] = &rejectedLogin{credentials: credentialsOf(ctx, managementPath)}
				}
			}
		}
		known = rejected
	}
}

// changed reports whether the path has other credentials that should be tried now.
func (l *rejectedLogin) changed(ctx context.Context, path fleet.ManagementPath, now time.Time) bool {
	if now.Before(l.compareAt) {
		return false
	}
	current := credentialsOf(fresh.WithCurrentSecrets(ctx), path)
	if current == l.credentials || current == (providers.Credentials{}) {
		l.compareAt = now.Add(compareCredentialsEvery)
		return false
	}
	l.credentials, l.compareAt = current, now.Add(earlyLoginEvery)
	return true
}

// credentialsOf returns a path's credentials, which are empty if they cannot be read.
func credentialsOf(ctx context.Context, path fleet.ManagementPath) providers.Credentials {
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline)
	defer cancel()
	m, _ := path.Machine(ctx) // The case's next reading reports the error.
	return m.Credentials
}

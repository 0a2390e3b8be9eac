package openstack

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"
	"golang.org/x/sync/semaphore"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// renewBefore is how long before its expiry a token is replaced, so that it outlasts a call.
const renewBefore = time.Minute

// session is a Keystone token with its service catalog.
type session struct {
	token   string
	expires time.Time
	catalog []tokens.CatalogEntry
	// onlyReader is set if the token has no role but reader.
	onlyReader bool
}

// sessionSlot caches the session of one application credential. Tokens last for hours, and a login
// costs as much as a reading.
type sessionSlot struct {
	// lock is held during a login, so that concurrent callers share it.
	lock   *semaphore.Weighted
	newest *session
}

// session returns a valid session, and logs in if necessary. refused is a session that the cloud
// has rejected, or nil.
func (a *api) session(ctx context.Context, creds providers.Credentials, refused *session) (*session, error) {
	a.mu.Lock()
	k := a.sessions[creds]
	if k == nil {
		k = &sessionSlot{lock: semaphore.NewWeighted(1)}
		a.sessions[creds] = k
	}
	a.mu.Unlock()
	if err := k.lock.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer k.lock.Release(1)
	if s := k.newest; s != nil && s != refused && a.now().Before(s.expires.Add(-renewBefore)) {
		return s, nil
	}
	k.newest = nil
	s, err := a.logIn(ctx, creds)
	if err == nil {
		k.newest = s
	}
	return s, err
}

// logIn gets a token for an application credential
// (https://docs.openstack.org/api-ref/identity/v3/#authenticating-with-an-application-credential).
func (a *api) logIn(ctx context.Context, creds providers.Credentials) (*session, error) {
	const op = "log in at Keystone"
	c := a.client("", a.opts.AuthURL, new(time.Time))
	out := tokens.Create(ctx, c, &gophercloud.AuthOptions{
		ApplicationCredentialID: creds.Username, ApplicationCredentialSecret: creds.Password,
	})
	if out.Err != nil {
		return nil, explain(ctx, op, out.Err, keystoneStatuses, a.now(), creds.Password)
	}
	var token struct {
		ExpiresAt string                `json:"expires_at"`
		Catalog   []tokens.CatalogEntry `json:"catalog"`
	}
	err := out.ExtractInto(&token)
	s := &session{token: out.Header.Get("X-Subject-Token"), expires: parseExpiry(token.ExpiresAt), catalog: token.Catalog}
	if err != nil || s.token == "" || s.expires.IsZero() {
		return nil, providers.Problemf(fencing.Malformed, "%s: the response has no token, so it did not come from Keystone", op)
	}
	roles, err := out.ExtractRoles()
	s.onlyReader = err == nil && len(roles) == 1 && strings.EqualFold(roles[0].Name, "reader")
	return s, nil
}

// parseExpiry returns a token's expiry, or zero. Keystone omits the time zone if the token ends with its application
// credential (issue_token in keystone/token/provider.py, 22.0.2).
func parseExpiry(text string) time.Time {
	for _, layout := range []string{time.RFC3339, zonelessTime} {
		if at, err := time.Parse(layout, text); err == nil {
			return at
		}
	}
	return time.Time{}
}

// compute returns Nova's URL from the session's catalog.
func (s *session) compute(region, iface string, insecure bool) (string, error) {
	var found, regions []string
	for _, service := range s.catalog {
		for _, e := range service.Endpoints {
			if service.Type != "compute" || e.Interface != iface {
				continue
			}
			regions = append(regions, e.Region)
			if region == "" || region == e.Region || region == e.RegionID {
				found = append(found, e.URL)
			}
		}
	}
	slices.Sort(regions)
	switch regions = slices.Compact(regions); {
	case len(regions) == 0:
		return "", providers.Problemf(fencing.Misconfigured, "the cloud's catalog has no compute service with a %s endpoint for this application credential", iface)
	case len(found) == 0:
		return "", providers.Problemf(fencing.Misconfigured, "the cloud has no compute service in region %q, only in %q: correct the address or options.region", region, regions)
	case region == "" && len(regions) > 1:
		return "", providers.Problemf(fencing.Misconfigured, "the cloud has several regions, %q: set options.region", regions)
	}
	u, err := url.Parse(found[0])
	if err != nil || u.Host == "" || u.Scheme != "https" && !insecure {
		return "", providers.Problemf(fencing.Untrusted, "the cloud's catalog lists %s for the compute service, which is not an https:// address: an "+
			"attacker could impersonate it and report a running machine as off", shownURL(u))
	}
	return versioned(found[0], "v2.1"), nil
}

func shownURL(u *url.URL) string {
	if u == nil {
		return "an invalid URL"
	}
	return fmt.Sprintf("%s://%s", u.Scheme, u.Host)
}

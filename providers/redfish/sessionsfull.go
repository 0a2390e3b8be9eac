package redfish

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// A killed leader cannot log out, so a crash loop can occupy all of a BMC's sessions until they expire. A case's calls then use basic
// authentication, which most BMCs serve without a session. The power watch and the periodic check keep failing, so the problem is
// reported, and a proof needs the long window (S1).

// rejectedBasicAuthPause exceeds the 10 minutes for which a BMC remembers a failed login.
const rejectedBasicAuthPause = 11 * time.Minute

// withoutSession runs do with basic authentication, after a login has failed with full. It uses the login's client, which verifies the
// host in the same way. Some BMCs reject basic authentication with any password, so full remains the error after a rejection.
func (d *driver) withoutSession(ctx context.Context, c *conn, do sessionFunc, full error) error {
	c.basic = true
	defer func() { c.basic = false }()
	err := d.basicLogins.Do(ctx, c.base, c.creds, func() error {
		err := do(ctx, c)
		if providers.KindOf(err) == fencing.Forbidden && !c.commandSent {
			return providers.Refusedf(fencing.Unauthorized, "basic authentication is forbidden")
		}
		return err
	})
	if providers.KindOf(err) == fencing.Unauthorized {
		return full
	}
	return err
}

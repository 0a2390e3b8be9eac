package machines

import (
	"context"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/internal/fresh"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
)

// readWithCredentials calls read with the path's cached credentials. If those are invalid or rejected, and the Secret has changed
// since, it uses the new ones, so that the cache never makes a reading fail.
func readWithCredentials(ctx context.Context, path fleet.ManagementPath, read func(context.Context, providers.Machine) fencing.Reading) fencing.Reading {
	m, err := path.Resolve(ctx)
	if err != nil && ctx.Err() == nil {
		m, err = path.Resolve(fresh.WithCurrentSecrets(ctx))
	}
	if err != nil {
		return fencing.Reading{Failure: fencing.Failure{Kind: fencing.Misconfigured, Message: providers.Sanitize(err.Error())}}
	}
	ctx = hosts.ForCall(ctx, !m.AllowUnproved)
	r := read(ctx, m)
	if r.Failure.Kind != fencing.Unauthorized {
		return r
	}
	if current, err := path.Resolve(fresh.WithCurrentSecrets(ctx)); err == nil && current.Credentials != m.Credentials {
		r = read(ctx, current)
	}
	if r.Failure.Kind == fencing.Unauthorized && path.CredentialsFrom != (config.CredentialSource{}) {
		r.Failure.Message = "cannot log in with " + path.CredentialsFrom.String() + ": " + r.Failure.Message
	}
	return r
}

package gcp

import (
	"errors"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
)

// explain converts err to a Problem that names op and contains no secrets.
func explain(op string, err error, secret string) *providers.Problem {
	var p *providers.Problem
	if !errors.As(err, &p) {
		return cloudapi.TransportProblem(op, err, secret)
	}
	p.Text = providers.WithoutSecrets(op+": "+p.Text, secret)
	return p
}

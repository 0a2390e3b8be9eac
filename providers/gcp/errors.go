package gcp

import (
	"errors"

	"github.com/nodefence/nodefence/providers"
)

// explain converts err to a Problem that names op and contains no secrets.
func explain(op string, err error, secret string) *providers.Problem {
	var p *providers.Problem
	if !errors.As(err, &p) {
		kind, words := providers.ExplainHTTP(err)
		p = providers.Problemf(kind, "%s", words)
	}
	p.Text = providers.WithoutSecrets(op+": "+p.Text, secret)
	return p
}

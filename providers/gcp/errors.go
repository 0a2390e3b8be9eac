package gcp

import (
	"errors"

	"github.com/nodefence/nodefence/providers"
)

// explain says what failed, in words without secrets.
func explain(op string, err error, secret string) *providers.Problem {
	var p *providers.Problem
	if !errors.As(err, &p) {
		kind, words := providers.ExplainHTTP(err)
		p = providers.Problemf(kind, "%s", words)
	}
	p.Text = providers.WithoutSecrets(op+": "+p.Text, secret)
	return p
}

package machines

import (
	"context"
	"slices"
	"testing"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/internal/fresh"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

func TestRejectedLoginIsRepeatedOnlyWithNewCredentials(t *testing.T) {
	for current, want := range map[string][]string{"cached": {"cached"}, "rotated": {"cached", "rotated"}} {
		w := fleet.ManagementPath{Machine: func(ctx context.Context) (m providers.Machine, _ error) {
			m.Credentials.Password = "cached"
			if fresh.WantsCurrentSecrets(ctx) {
				m.Credentials.Password = current
			}
			return m, nil
		}}
		var tried []string
		r := readWithCredentials(t.Context(), w, func(_ context.Context, m providers.Machine) fencing.Reading {
			tried = append(tried, m.Credentials.Password)
			if m.Credentials.Password != "rotated" {
				return fencing.Reading{Failure: fencing.Failure{Kind: fencing.Unauthorized}}
			}
			return fencing.Reading{Power: fencing.On}
		})
		if !slices.Equal(tried, want) || r.Failed() == (current == "rotated") {
			t.Errorf("the Secret has %q: tried %q with the failure %v, want %q", current, tried, r.Failure, want)
		}
	}
}

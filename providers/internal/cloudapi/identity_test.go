package cloudapi_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/internal/cloudapi"
)

func TestServerKeepsTheUUIDThatItsNodeHadFirst(t *testing.T) {
	const id, first, second = "hcloud://101", "7c9e6679-7425-40de-944b-e07fc1f90001", "7c9e6679-7425-40de-944b-e07fc1f90002"
	server := func(uuid string) fencing.Identity { return fencing.Identity{InstanceID: id, UUID: uuid} }
	for name, c := range map[string]struct {
		x    fencing.Expectation
		want fencing.IdentityMatch
	}{
		"no record":                  {fencing.Expectation{Identity: server(first)}, fencing.IdentityProved},
		"a record without a UUID":    {fencing.Expectation{Identity: server(first), Learned: server("")}, fencing.IdentityProved},
		"the same server":            {fencing.Expectation{Identity: server(first), Learned: server(first)}, fencing.IdentityProved},
		"a takeover":                 {fencing.Expectation{Identity: server(second), Learned: server(first)}, fencing.IdentityMismatch},
		"a Node with no provider ID": {fencing.Expectation{Identity: fencing.Identity{UUID: first}}, fencing.IdentityUnproved},
		"a shared provider ID":       {fencing.Expectation{Identity: server(first), SharedInstanceID: true}, fencing.IdentityUnproved},
	} {
		if got, why := c.x.Match(cloudapi.Identity(id, c.x)); got != c.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, why, c.want)
		}
	}
}

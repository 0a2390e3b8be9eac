package aws_test

import (
	"fmt"
	"testing"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/aws"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/ec2api"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

func TestConformanceOfOldConnections(t *testing.T) {
	s := ec2api.Start(ec2api.Key{ID: "fencer", Secret: "secret"})
	t.Cleanup(s.Close)
	const id = "i-0123456789abcdef0"
	s.Put(ec2api.Instance{ID: id, Zone: zone, State: "running"})
	drivertest.OldConnection{
		API: s, New: aws.New, Network: func() drivertest.Network { return memnet.New() },
		Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Options: fmt.Appendf(nil, `{"endpoint": %q}`, s.URL())},
		Machine:  providers.Machine{Address: "aws:///" + zone + "/" + id, Credentials: providers.Credentials{Username: "fencer", Password: "secret"}},
	}.Run(t)
}

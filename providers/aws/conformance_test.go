package aws_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/aws"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/ec2api"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const zone = "eu-west-1a"

// newDriver returns a driver for s. It appends more to the JSON options.
func newDriver(t testing.TB, s *ec2api.Server, more string) providers.Driver {
	t.Helper()
	d, err := aws.New(providers.Settings{
		Name: "ec2", TLS: providers.TLS{CA: s.CAPEM()}, Now: time.Now,
		Options: fmt.Appendf(nil, `{"endpoint": %q, "callsPerSecond": 1000%s}`, s.URL(), more),
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var vendorStates = map[fencing.PowerState][2]string{
	fencing.On: {"running"}, fencing.Off: {"stopped", "Client.UserInitiatedShutdown"},
	fencing.PoweringOff: {"stopping"}, fencing.Suspended: {"stopped", "Client.UserInitiatedHibernate"},
}

func actualPower(i ec2api.Instance) fencing.PowerState {
	for p, w := range vendorStates {
		if i.State == w[0] && (w[1] == "" || i.Reason == w[1]) {
			return p
		}
	}
	return fencing.Unknown
}

var hang = drivertest.Hang[ec2api.Call]

// respondWith returns an interceptor that sends the same response to every request.
func respondWith(status int, body string) drivertest.Interceptor[ec2api.Call] {
	return drivertest.WithHeader("X-Amzn-Requestid", "1", drivertest.Respond[ec2api.Call](status, body))
}

var hangMidResponse = drivertest.HangMidResponse[ec2api.Call]("<DescribeInstancesResponse><reservationSet>")

// instanceResponse returns a response that describes one instance, with state inserted verbatim.
func instanceResponse(id, state string) string {
	return `<DescribeInstancesResponse xmlns="http://ec2.amazonaws.com/doc/2016-11-15/"><requestId>1</requestId><reservationSet><item>` +
		`<ownerId>123456789012</ownerId><instancesSet><item><instanceId>` + id + `</instanceId>` + state +
		`</item></instancesSet></item></reservationSet></DescribeInstancesResponse>`
}

func injectFault(s *ec2api.Server, id string, c providertest.Capability) {
	i := s.Get(id)
	i.Strict = c == providertest.RefusesWhenOff
	s.Put(i)
	whole := instanceResponse(id, "<instanceState><code>80</code><name>stopped</name></instanceState>")
	s.Intercept(map[providertest.Capability]func(http.ResponseWriter, *http.Request, ec2api.Call) bool{
		providertest.Hangs:      hang,
		providertest.HangsLater: hangMidResponse,
		providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
		providertest.Truncated:  respondWith(http.StatusOK, whole[:len(whole)-60]),
		providertest.NoState:    respondWith(http.StatusOK, instanceResponse(id, "")),
		providertest.Busy: func(w http.ResponseWriter, _ *http.Request, _ ec2api.Call) bool {
			ec2api.WriteError(w, http.StatusServiceUnavailable, "Unavailable", "The server is overloaded.")
			return true
		},
	}[c])
	if c == providertest.Closed {
		s.Close()
	}
}

func start(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	s := drivertest.Server(t, func() *ec2api.Server {
		return ec2api.Start(
			ec2api.Key{ID: spec.Operator.Username, Secret: spec.Operator.Password},
			ec2api.Key{ID: spec.Reader.Username, Secret: spec.Reader.Password, ReadOnly: true},
		)
	})
	id := "i-0" + strings.ReplaceAll(spec.UUID, "-", "")[16:]
	s.Put(ec2api.Instance{ID: id, Zone: zone, State: "running", Launched: time.Now().Add(-time.Hour)})
	count := func(match func(ec2api.Call) bool) (n int) {
		for _, c := range s.Calls() {
			if match(c) {
				n++
			}
		}
		return n
	}
	return &providertest.Endpoint{
		Driver:   newDriver(t, s, ""),
		Machine:  providers.Machine{Address: "aws:///" + zone + "/" + id},
		Identity: fencing.Identity{InstanceID: id},
		Set: func(p fencing.PowerState) {
			i := s.Get(id)
			i.State, i.Reason, i.Next = vendorStates[p][0], vendorStates[p][1], ""
			s.Put(i)
		},
		Get:    func() fencing.PowerState { return actualPower(s.Get(id)) },
		Play:   func(c providertest.Capability) { injectFault(s, id, c) },
		Delay:  func(d time.Duration) { s.Intercept(drivertest.Delay[ec2api.Call](d, nil)) },
		LogIns: func() int { return count(func(ec2api.Call) bool { return true }) },
		Commands: func() int {
			return count(func(c ec2api.Call) bool { return c.Action != "DescribeInstances" && !c.DryRun() })
		},
	}
}

func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: start, Lacks: map[providertest.Capability]string{
		providertest.UUID:           "EC2's API does not report the SMBIOS UUID of an instance",
		providertest.NoIdentity:     "EC2 identifies instances by ID, so a response without an ID is invalid",
		providertest.CountsSessions: "the API has no sessions",
	}})
}

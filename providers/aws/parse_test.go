package aws

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"
	"github.com/aws/smithy-go"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) {
	defaults, err := parseOptions(nil, false)
	if err != nil {
		t.Fatal(err)
	}
	providertest.Page(t, name, defaults)
}

func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, types.InstanceStateName("").Values()...)
}

// TestPower covers every state that EC2 documents, with every reason that changes its meaning.
func TestPower(t *testing.T) {
	hibernates := &types.HibernationOptions{Configured: aws.Bool(true)}
	for _, c := range []struct {
		state, reason string
		more          types.Instance
		want          fencing.PowerState
	}{
		{"pending", "", types.Instance{}, fencing.PoweringOn},
		{"running", "", types.Instance{}, fencing.On},
		{"stopping", "Client.UserInitiatedShutdown", types.Instance{}, fencing.PoweringOff},
		{"stopping", "Client.UserInitiatedHibernate", types.Instance{}, fencing.PoweringOff},
		{"shutting-down", "Client.UserInitiatedShutdown", types.Instance{}, fencing.PoweringOff},
		{"terminated", "Client.UserInitiatedShutdown", types.Instance{}, fencing.Off},
		{"terminated", "Server.SpotInstanceTermination", types.Instance{InstanceLifecycle: types.InstanceLifecycleTypeSpot}, fencing.Off},
		{"stopped", "", types.Instance{}, fencing.Off},
		{"stopped", "Client.UserInitiatedShutdown", types.Instance{}, fencing.Off},
		{"stopped", "Client.InstanceInitiatedShutdown", types.Instance{}, fencing.Off},
		{"stopped", "Server.ScheduledStop", types.Instance{}, fencing.Off},
		{"stopped", "Client.UserInitiatedHibernate", types.Instance{}, fencing.Suspended},
		{"stopped", "Client.UserInitiatedHibernate", types.Instance{HibernationOptions: hibernates}, fencing.Suspended},
		{"stopped", "Client.UserInitiatedShutdown", types.Instance{HibernationOptions: hibernates}, fencing.Off},
		{"stopped", "Client.InstanceInitiatedShutdown", types.Instance{HibernationOptions: hibernates}, fencing.Suspended},
		{"stopped", "Server.SpotInstanceShutdown", types.Instance{InstanceLifecycle: types.InstanceLifecycleTypeSpot}, fencing.Suspended},
		{"stopped", "Client.UserInitiatedShutdown", types.Instance{InstanceLifecycle: types.InstanceLifecycleTypeSpot}, fencing.Off},
		{"", "", types.Instance{}, fencing.Unknown},
		{"Stopped", "", types.Instance{}, fencing.Unknown},
		{"stopped ", "", types.Instance{}, fencing.Unknown},
		{"stopped-cold", "", types.Instance{}, fencing.Unknown},
	} {
		i := c.more
		i.State = &types.InstanceState{Name: types.InstanceStateName(c.state)}
		if c.reason != "" {
			i.StateReason = &types.StateReason{Code: &c.reason}
		}
		if got := powerOf(i); got != c.want {
			t.Errorf("state %q, reason %q, %+v: got %s, want %s", c.state, c.reason, c.more, got, c.want)
		}
	}
	if got := powerOf(types.Instance{}); got != fencing.Unknown {
		t.Errorf("without a state: got %s, want Unknown", got)
	}
	for _, known := range types.InstanceStateName("").Values() {
		if powerOf(types.Instance{State: &types.InstanceState{Name: known}}) == fencing.Unknown {
			t.Errorf("the SDK knows the state %q, and this driver does not", known)
		}
	}
}

func TestParseAddress(t *testing.T) {
	const id = "i-0123456789abcdef0"
	for address, want := range map[string]string{
		"aws:///eu-west-1a/" + id:               "eu-west-1 eu-west-1a",
		"aws:///us-west-2-lax-1a/" + id:         "us-west-2 us-west-2-lax-1a",
		"aws:///us-east-1-wl1-bos-wlz-1/" + id:  "us-east-1 us-east-1-wl1-bos-wlz-1",
		"aws:///us-gov-west-1b/" + id:           "us-gov-west-1 us-gov-west-1b",
		"aws:////" + id:                         "here ",
		"eu-central-1/" + id:                    "eu-central-1 ",
		"eu-central-1c/" + id:                   "eu-central-1 eu-central-1c",
		id:                                      "here ",
		"i-01234567":                            "here ",
		"":                                      "does not name an EC2 instance",
		"aws:///eu-west-1a/":                    "does not name an EC2 instance",
		"aws:///eu-west-1a/i-123":               "does not name an EC2 instance",
		"aws:///eu-west-1a/" + id + "/x":        "does not name an EC2 instance",
		"aws:///eu-west-1a/" + id + "," + id:    "does not name an EC2 instance",
		"aws:///eu-west-1a/i-0123456789ABCDEF0": "does not name an EC2 instance",
		"aws:///evil.example.com/" + id:         "no zone",
		"aws:///a/b/" + id:                      "does not name an EC2 instance",
		"gce://project/zone/name":               "does not name an EC2 instance",
		"https://10.0.0.1":                      "does not name an EC2 instance",
		"aws:///us-west-2a/0b2/fargate-ip-10-0-1-2.ec2.internal": "Fargate",
	} {
		p, err := parseAddress(address, "here")
		if got := p.region + " " + p.zone; err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("parseAddress(%q) = %q, %v; want %q", address, got, err, want)
		}
	}
	if _, err := parseAddress(id, ""); err == nil || !strings.Contains(err.Error(), "options.region") {
		t.Errorf("without a region: got error %v, want one that names options.region", err)
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{
		`{"region": "eu-west-1", "account": "012345678901", "endpoint": "https://ec2.example.com", "callsPerSecond": 2.5}`: "",
		`{"region": "eu-west-1a"}`:                            "options.region",
		`{"region": "https://x"}`:                             "options.region",
		`{"account": "1234"}`:                                 "options.account",
		`{"account": 123456789012}`:                           "options",
		`{"callsPerSecond": 0}`:                               "options.callsPerSecond",
		`{"endpoint": "ec2.example.com"}`:                     "options.endpoint",
		`{"endpoint": "http://ec2.example.com"}`:              "must begin with https",
		`{"endpoint": "https://user:secret@ec2.example.com"}`: "options.endpoint",
		`{"regoin": "eu-west-1"}`:                             "regoin",
		`{} {}`:                                               "more than one",
	} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("options %s: got error %v, want %q", text, err, want)
		}
	}
	if _, err := New(providers.Settings{Name: "x", TLS: providers.TLS{CA: []byte("x")}, Now: time.Now}); err == nil {
		t.Error("a CA without a certificate is accepted")
	}
}

// TestExplain checks the failure kind of each error code, and that secrets are redacted.
func TestExplain(t *testing.T) {
	for code, want := range map[string]fencing.FailureKind{
		"AuthFailure": fencing.Unauthorized, "ExpiredToken": fencing.Unauthorized, "RequestExpired": fencing.Unauthorized,
		"OptInRequired": fencing.Unauthorized, "UnauthorizedOperation": fencing.Forbidden,
		"InvalidInstanceID.NotFound": fencing.NotFound, "InvalidInstanceID.Malformed": fencing.Misconfigured,
		"RequestLimitExceeded": fencing.Busy, "Throttling": fencing.Busy, "InsufficientInstanceCapacity": fencing.Busy,
		"InternalError": fencing.Failed, "IncorrectInstanceState": fencing.Failed, "SomethingNew": fencing.Failed,
	} {
		err := fmt.Errorf("operation: %w", &smithy.GenericAPIError{Code: code, Message: "It holds hunter2. Encoded authorization failure message: abc"})
		p := explain("Call", err, "hunter2", time.Now())
		if p.Kind != want || !strings.Contains(p.Text, code) || strings.Contains(p.Text, "hunter2") || strings.Contains(p.Text, "abc") {
			t.Errorf("%s: got %s, want %s with the code and no secrets in %q", code, p.Kind, want, p.Text)
		}
		if throttled := strings.Contains(code, "Limit") || code == "Throttling"; throttled != p.Throttled {
			t.Errorf("%s: got Throttled %t, want %t", code, p.Throttled, throttled)
		}
	}
	if p := explain("Call", errors.New("x hunter2"), "hunter2", time.Now()); p.Kind != fencing.Failed || strings.Contains(p.Text, "hunter2") {
		t.Errorf("got %s (%s), want Failed without the secret", p.Kind, p.Text)
	}
}

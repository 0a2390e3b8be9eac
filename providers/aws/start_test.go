package aws_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/ec2api"
)

// TestStartThatKMSRefuses covers an instance with encrypted volumes, whose start EC2 accepts and then aborts.
func TestStartThatKMSRefuses(t *testing.T) {
	s := account(t)
	s.Put(ec2api.Instance{ID: one, Zone: zone, State: "stopped", Reason: "Client.InternalError"}) // The reason is left over from an earlier attempt.
	polls := 0
	s.Intercept(func(_ http.ResponseWriter, _ *http.Request, c ec2api.Call) bool {
		if started := strings.Contains(actions(s), "StartInstances"); !started || c.Action != "DescribeInstances" {
			return false
		}
		polls++
		state := map[int]string{1: "stopped", 2: "pending"}[polls]
		if state == "" {
			state = "stopped"
		}
		s.Put(ec2api.Instance{ID: one, Zone: zone, State: state, Reason: map[bool]string{true: "Client.InternalError"}[state == "stopped"]})
		return false
	})
	err := newDriver(t, s, "").PowerOn(t.Context(), machine(one))
	if providertest.KindOf(err) != fencing.Forbidden || !strings.Contains(err.Error(), "kms:CreateGrant") || polls != 3 {
		t.Errorf("got %d polls and error %v, want 3 polls and Forbidden with advice about kms:CreateGrant", polls, err)
	}
}

// TestStaleResponse checks that the driver rejects a "stopped" from before a start that EC2 has already reported. EC2
// is only eventually consistent.
func TestStaleResponse(t *testing.T) {
	s := account(t)
	d, now := newDriver(t, s, ""), time.Now()
	read := func(state string, launched time.Time) fencing.Reading {
		s.Put(ec2api.Instance{ID: one, Zone: zone, State: state, Reason: "Client.UserInitiatedShutdown", Launched: launched})
		return d.Read(t.Context(), machine(one))
	}
	if r := read("running", now); r.Power != fencing.On {
		t.Fatalf("got %s (%s), want On", r.Power, r.Failure.Message)
	}
	if r := read("stopped", now.Add(-time.Hour)); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Busy {
		t.Errorf("stopped before the latest start: got %s (%s), want Unknown and Busy", r.Power, r.Failure.Message)
	}
	if r := read("stopped", now); r.Power != fencing.Off {
		t.Errorf("stopped after the latest start: got %s (%s), want Off", r.Power, r.Failure.Message)
	}
}

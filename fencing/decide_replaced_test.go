package fencing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestOnlyAConfirmationLiftsAnotherMachinesFence(t *testing.T) {
	p, c, o := beforeStorageAction(t, fencing.ActionLiftStorage)
	o.Node.SystemUUID = otherUUID
	expect := func(when string, want bool) {
		t.Helper()
		o.Now = o.Now.Add(time.Second)
		d := fencing.Decide(p, c, o)
		c, o.RereadRequests = d.Case, d.Case.Authorizations()
		violations := fencing.Check(p, c, o, fencing.ActionLiftStorage)
		if got := has(d, fencing.ActionLiftStorage); got != want || (len(violations) == 0) != want {
			t.Errorf("%s: got lift %t and violations %v, want lift %t", when, got, violations, want)
		}
	}
	c.Requests = []fencing.GrantedRequest{{Request: fencing.Request{ID: "earlier", Kind: fencing.RequestConfirmOff}}}
	expect("after the takeover", false)
	o.Requests = []fencing.Request{{ID: "1", Kind: fencing.RequestRelease, At: o.Now, Force: true}, {ID: "2", Kind: fencing.RequestConfirmOff, At: o.Now.Add(-time.Hour)}}
	expect("after a release and an expired confirmation", false)
	o.Requests = []fencing.Request{{ID: "3", Kind: fencing.RequestConfirmOff, At: o.Now}}
	expect("after a confirmation", true)
	o.Requests, o.Node.SystemUUID, o.Node.BootID = nil, ourUUID, c.Storage.BootID
	expect("after the fenced boot has returned", false)
}

func TestOffDuringANewBootRefutesNoProof(t *testing.T) {
	const lags = "machine loses-power; run 2m; bmc says=Off; "
	expectTranscript(t, lags+"machine on boot=20s; kubelet posts-no-status for=70s; run 5m", "Closed", "Distrusted")
	expectTranscript(t, "policy combine=Any; also second; "+lags+"machine on boot=20s; run 5m", "Closed", "Distrusted")
	expectTranscript(t, "machine loses-power; run 20s; bmc says=Off; machine on boot=10s; run 5m", "Closed", "Distrusted")
	// The path stays contradicted across the next reboot.
	expectTranscript(t, lags+"machine on boot=20s; run 5m; workloads return; machine reset boot=5s; run 6s; kubelet stops; run 10m", "alert   Warning OffWhileReady", "Distrusted")
}

func TestAlarmOutlastsAnotherMachinesBoot(t *testing.T) {
	o := unresponsive(60)
	o.Workloads.Exclusive = []fencing.Ref{"pod db-0"}
	c := feed(policy(), fencing.Decide(policy(), fencing.Case{}, o).Case, reading(61, fencing.On), reading(66, fencing.On))
	for uuid, want := range map[string]fencing.Reason{ourUUID: "", strings.ToUpper(ourUUID): "", otherUUID: fencing.ReasonSplitBrain, "": fencing.ReasonSplitBrain} {
		o = ready(unresponsive(90))
		o.Node.SystemUUID = uuid
		if got := fencing.Decide(policy(), c, o).Case.Hold.Reason; got != want {
			t.Errorf("system UUID %q: got the hold %q, want %q", uuid, got, want)
		}
	}
}

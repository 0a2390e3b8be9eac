package redfishbmc_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func TestDropsReusedConnections(t *testing.T) {
	b := start(t)
	b.Set(rf.DropsReusedConnections)
	if a := b.system(); a.status != http.StatusOK || a.header.Get("Connection") != "" {
		t.Fatalf("first request: got HTTP %d with %v, %v; want HTTP 200 that announces no closure", a.status, a.header, a.err)
	}
	if a := b.reset("admin", "ForceOff"); a.err == nil || b.m.Power() != lab.On {
		t.Errorf("second request: got HTTP %d and a machine that is %v, want no response and no effect", a.status, b.m.Power())
	}
	if a := b.reset("admin", "ForceOff"); a.err != nil || b.m.Power() != lab.Off || b.Handshakes() != 2 {
		t.Errorf("new connection: got %v, a machine that is %v and %d handshakes; want it off after 2", a.err, b.m.Power(), b.Handshakes())
	}
}

func TestSlowHandshake(t *testing.T) {
	b := start(t)
	b.system()
	b.Set(rf.SlowHandshake(time.Hour))
	if a := b.system(); a.err != nil {
		t.Errorf("open connection: got %v, want a response", a.err)
	}
	b.client.CloseIdleConnections()
	b.client.Timeout = 200 * time.Millisecond
	if a := b.system(); a.err == nil {
		t.Errorf("new connection: got HTTP %d, want a timeout", a.status)
	}
}

package redfishbmc_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/memnet"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func TestProLiantTiming(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, m := memnet.New(), lab.New(lab.Config{Name: "m1", Running: true, ShutdownTime: 20 * time.Second})
		t.Cleanup(network.Close)
		t.Cleanup(m.Close)
		b := serve(t, m, rf.Config{Systems: []rf.System{{Machine: m}}, Listener: network.Listen("127.0.0.1:443")})
		transport := b.client.Transport.(*http.Transport)
		transport.DialContext = network.Dial
		transport.TLSClientConfig.InsecureSkipVerify = true // Virtual time precedes the certificate.
		b.Set(rf.ProLiant()...)
		for i, step := range []struct {
			command string
			seconds int
			reads   string
		}{
			{"ForceOff", 3, "On"}, {"", 2, "Reset"}, {"ForceOff", 8, "Reset"}, {"", 2, "Off"},
			{"On", 29, "Off"}, {"", 2, "On"},
			{"PowerCycle", 0, "Off"}, {"", 2, "On"},
			{"GracefulShutdown", 9, "On"}, {"", 2, "Reset"}, {"", 8, "Reset"}, {"", 2, "Off"},
		} {
			if step.command != "" {
				b.reset("admin", step.command)
			}
			time.Sleep(time.Duration(step.seconds) * time.Second)
			if got := b.power(); got != step.reads || (m.Power() == lab.Off) != (got == "Off") {
				t.Fatalf("step %d: got %v for a machine that is %s, want %s", i, got, m.Power(), step.reads)
			}
		}
	})
}

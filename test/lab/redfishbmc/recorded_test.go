package redfishbmc_test

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/memnet"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// withQuirks runs a test in virtual time, on a machine that has been running for an hour.
func withQuirks(t *testing.T, quirks []rf.Quirk, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network, m := memnet.New(), lab.New(lab.Config{Name: "m1", Running: true, ShutdownTime: 20 * time.Second})
		t.Cleanup(network.Close)
		t.Cleanup(m.Close)
		b := serve(t, m, rf.Config{Systems: []rf.System{{Machine: m}}, Listener: network.Listen("127.0.0.1:443")})
		transport := b.client.Transport.(*http.Transport)
		transport.DialContext = network.Dial
		transport.TLSClientConfig.InsecureSkipVerify = true // Virtual time precedes the certificate.
		b.Set(quirks...)
		time.Sleep(time.Hour)
		test(t, b)
	})
}

// poll reads the system every second for the given time. It returns the responses, and how long each took, in ascending order.
func (b *fixture) poll(lasts time.Duration) (responses []response, took []time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(time.Second) {
		began := time.Now()
		responses, took = append(responses, b.system()), append(took, time.Since(began))
	}
	slices.Sort(took)
	return responses, took
}

func TestRecordedServersGoThroughAPowerCycle(t *testing.T) {
	for _, c := range []struct {
		rf.Server
		secondOff            int
		stalls, resets, busy bool
	}{
		{Server: rf.RecordedDell(), secondOff: http.StatusConflict, busy: true},
		{Server: rf.RecordedHPE(), secondOff: http.StatusBadRequest, stalls: true, resets: true},
		{Server: rf.RecordedLenovo(), secondOff: http.StatusNoContent, stalls: true},
	} {
		withQuirks(t, c.Quirks(), func(t *testing.T, b *fixture) {
			if _, took := b.poll(5 * time.Minute); (took[len(took)/2] - c.MedianResponse()).Abs() > c.MedianResponse()/5 {
				t.Errorf("%s: got a median of %s, want about %s", c.Name, took[len(took)/2], c.MedianResponse())
			}
			b.reset("admin", "ForceOff")
			accepted := time.Now()
			time.Sleep(time.Minute)
			if got := b.m.State().OffSince.Sub(accepted); got != c.PowerOff {
				t.Errorf("%s: got a power-off after %s, want %s", c.Name, got, c.PowerOff)
			}
			if got := b.reset("admin", "ForceOff").status; got != c.secondOff {
				t.Errorf("%s: got status %d for a second ForceOff, want %d", c.Name, got, c.secondOff)
			}
			b.reset("admin", "On")
			boot, took := b.poll(5 * time.Minute)
			stalls := slices.Max(took) >= 7*time.Second
			resets := slices.ContainsFunc(boot, func(r response) bool { return r.doc["PowerState"] == "Reset" })
			busy := slices.ContainsFunc(boot, func(r response) bool { return r.status == http.StatusServiceUnavailable })
			if stalls != c.stalls || resets != c.resets || busy != c.busy || b.power() != "On" {
				t.Errorf("%s: got stalls: %t, Reset: %t, status 503: %t, and then %v; want %t, %t, %t and On", c.Name, stalls, resets, busy, b.power(), c.stalls, c.resets, c.busy)
			}
		})
	}
}

func TestRecordedDellsResetTime(t *testing.T) {
	const zeros = "0000-00-00T00:00:00+00:00"
	dell := rf.RecordedDell()
	withQuirks(t, dell.Quirks(), func(t *testing.T, b *fixture) {
		responses, _ := b.poll(5 * time.Minute)
		var late []time.Duration
		for _, r := range responses {
			reset, err := time.Parse(time.RFC3339, r.doc["LastResetTime"].(string))
			if err != nil {
				t.Fatal(err)
			}
			late = append(late, reset.Sub(b.m.State().LastReset)-dell.SelfTest)
		}
		if first, last := slices.Min(late), slices.Max(late); first != 0 || last != dell.ResetVariation-time.Second {
			t.Errorf("got reset times from %s to %s after the self-test, want them to vary by %s", first, last, dell.ResetVariation)
		}
		for i, step := range []struct {
			do      func(by string) error
			seconds int
			cleared bool
			stage   string
		}{
			{b.m.Reset, 45, false, "MemoryInitializationStarted"}, {nil, 40, true, "PCIResourceConfigStarted"}, {nil, 90, false, "OSRunning"},
			{b.m.ForceOff, 0, true, "None"}, {b.m.PowerOn, 0, true, "OEM"}, {nil, 170, false, "OSRunning"},
		} {
			if step.do != nil {
				_ = step.do("test")
			}
			time.Sleep(time.Duration(step.seconds) * time.Second)
			doc := b.system().doc
			if stage := doc["BootProgress"].(map[string]any)["LastState"]; stage != step.stage || (doc["LastResetTime"] == zeros) != step.cleared {
				t.Errorf("step %d: got %v and %v, want %s and zeros: %t", i, stage, doc["LastResetTime"], step.stage, step.cleared)
			}
		}
	})
}

func TestRecordedServersApplyNewSettings(t *testing.T) {
	for _, c := range []struct {
		rf.Server
		off, silent bool
	}{{Server: rf.RecordedDell()}, {Server: rf.RecordedHPE(), off: true}, {Server: rf.RecordedLenovo(), silent: true}} {
		withQuirks(t, c.Quirks(), func(t *testing.T, b *fixture) {
			_ = b.m.Reset("test")
			c.ApplySettings(b.BMC, "test")
			time.Sleep(125 * time.Second)
			if r := b.system(); (r.doc["PowerState"] == "Off") != c.off || (r.err != nil) != c.silent {
				t.Errorf("%s: got %v and the error %v, want Off: %t, and no response: %t", c.Name, r.doc["PowerState"], r.err, c.off, c.silent)
			}
			time.Sleep(5 * time.Minute)
			if got := b.power(); got != "On" {
				t.Errorf("%s: got %v after the boot, want On", c.Name, got)
			}
		})
	}
}

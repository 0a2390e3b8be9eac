package simulation

import (
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// A failed check may be a failed login, whatever its reason, so it is repeated no more often than one that has passed.

// Some BMCs answer the login of a locked account with status 403, and lock it for longer with each attempt.
func TestForbiddenLoginIsRepeatedOnlyByThePeriodicCheck(t *testing.T) {
	t.Parallel()
	s := confirmingSite(onRedfish, 3)
	s.exactTiming = true
	s.edit = func(config string) string {
		return regexp.MustCompile(`watch: \w+`).ReplaceAllString(config, "watch: 0s")
	}
	withProduct(t, s, func(p *product) {
		b := p.redfish["node-1"]
		b.ForgetSessions()
		p.setFirmwareFaults("node-1", redfishbmc.Forbidden.At(redfishbmc.AreaSessions))
		p.await(20*time.Minute, "not fenceable", func() bool { return p.fenceable("node-1") != "True Ready" })
		since := time.Now()
		p.run(45 * time.Minute)
		logins := 0
		for _, r := range b.Requests() {
			if r.At.After(since) && r.Method == http.MethodPost {
				logins++
			}
		}
		if logins == 0 || logins > 6 {
			t.Errorf("got %d forbidden logins in 45 minutes, want about one for each periodic check", logins)
		}
	})
}

// A fence agent reports a wrong password as Unreachable, and so does a BMC that ignores an unknown user. Once that has been reported,
// the attempts must be far enough apart for a lockout of 10 minutes to end.
func TestUnreachableMachineIsLeftAloneOnceReported(t *testing.T) {
	t.Parallel()
	withConfig(t, surveying("15m"), func(w *world) {
		w.failReadings("node-2", fencing.Unreachable)
		w.start()
		w.run(15 * time.Minute)
		readings := func() (n int) {
			w.machine("node-2").set(func(m *machine) { n = m.readings })
			return n
		}
		before := readings()
		w.run(45 * time.Minute)
		if got := readings() - before; got == 0 || got > 4 {
			t.Errorf("got %d attempts in 45 minutes, want one for each periodic check", got)
		}
	})
}

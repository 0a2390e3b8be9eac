package redfish_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/memnet"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// virtualFixture is a fixture on an in-memory network.
type virtualFixture struct {
	fixture
	network *memnet.Network
}

// inVirtualTime runs test with a virtualFixture and the default proof.timeout.
func inVirtualTime(t *testing.T, options string, test func(*testing.T, *virtualFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))) // the driver takes the year 2000 for an unset clock
		network := memnet.New()
		m := lab.New(lab.Config{Name: "m", UUID: lab.MustUUID(uuid), Serial: serial, Running: true})
		b, err := rf.Start(rf.Config{Systems: []rf.System{{Machine: m}}, Listener: network.Listen("127.0.0.1:443"),
			Accounts: []rf.Account{{Name: "fencer", Password: password, Role: rf.Operator}}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = b.Close(); m.Close(); network.Close(); time.Sleep(time.Minute) })
		s := &virtualFixture{network: network}
		s.Fixture = labfixture.Fixture{BMC: b, T: t, Machines: []*lab.Machine{m}, Timeout: fencing.DefaultPolicy().ReadTimeout, Target: providers.Machine{
			Node: "node-1", Address: b.URL(), Credentials: providers.Credentials{Username: "fencer", Password: password},
			Expected: fencing.Expectation{Identity: fencing.Identity{UUID: uuid, Serial: serial}},
		}}
		s.Driver = s.newVirtualDriver(options)
		test(t, s)
	})
}

func (f *virtualFixture) newVirtualDriver(options string) providers.Driver {
	return newFrom(f.T, providers.Settings{Name: "rack-1", Options: []byte(options), TLS: providers.TLS{CA: f.CAPEM()}, Now: time.Now, Dial: f.network.Dial})
}

func TestSlowCrossCheckContradictsAFalseOff(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.Slow(3 * time.Second).At(rf.AreaChassis | rf.AreaManager))
		wantPower(t, s.Read(), fencing.On)
		s.RestartBMC(0, time.Hour)
		s.Add(rf.ChassisPower("On"))
		if r := s.Read(); r.Hints.Conflict == "" || !r.Hints.ChassisOn || r.TroubleAt().IsZero() {
			t.Errorf("got %+v, want a conflict and a short uptime", r)
		}
		s.Add(rf.HangForever.At(rf.AreaManager))
		if r := s.Read(); r.Hints.Conflict == "" || r.SaysOff() || r.Hints.ChassisOn {
			t.Errorf("without the uptime: got %+v, want a conflict that never counts as Off", r)
		}
	})
}

func TestUnansweredCrossCheckFailsOnlyAnOff(t *testing.T) {
	for area, remedy := range map[rf.Area]string{rf.AreaChassis: "ignoreChassis", rf.AreaManager: "restart the BMC"} {
		inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
			s.Set(rf.HangForever.At(area))
			wantPower(t, s.Read(), fencing.On)
			if _, a := s.survey(false); !strings.Contains(a.OffWarning, remedy) || a.OfChassis {
				t.Errorf("got %+v, want a warning with %q", a, remedy)
			}
			labfixture.SetPower(s.Machines[0], fencing.Off)
			s.Read() // the first Off does not read the uptime
			for range 5 {
				if r := s.Read(); r.Failure.Kind != fencing.TimedOut || !strings.Contains(r.Failure.Message, remedy) {
					t.Errorf("got %v (%s), want TimedOut with %q", r.Power, r.Failure.Message, remedy)
				}
			}
			for _, q := range []rf.Quirk{rf.Forbidden, rf.NotFound} {
				s.Set(q.At(area))
				wantPower(t, s.Read(), fencing.Off)
			}
			if s.logIns() != 1 {
				t.Errorf("got %d logins, want 1", s.logIns())
			}
		})
	}
}

func TestReadingOvertakesALostRequest(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		wantPower(t, s.Read(), fencing.On)
		s.Set(rf.HangForever.Times(1))
		stuck, cancel := context.WithCancel(t.Context())
		go s.Driver.Read(stuck, s.Target)
		time.Sleep(4 * time.Second)
		began := time.Now()
		wantPower(t, s.Read(), fencing.On)
		cancel()
		synctest.Wait()
		wantPower(t, s.Read(), fencing.On)
		if took := time.Since(began); took > 0 || s.logIns() != 1 {
			t.Errorf("got a delay of %s and %d logins, want no delay and 1 login", took, s.logIns())
		}
	})
}

func TestReadingDoesNotOvertakeASlowRequest(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		labfixture.SetPower(s.Machines[0], fencing.Off)
		s.Set(rf.Slow(2 * time.Second))
		s.Timeout = 15 * time.Second
		var first sync.WaitGroup
		first.Go(func() { wantPower(t, s.Read(), fencing.Off) })
		time.Sleep(5500 * time.Millisecond)
		wantPower(t, s.Read(), fencing.Off)
		first.Wait()
		if s.MostAtOnce() != 1 || s.logIns() != 1 {
			t.Errorf("got %d concurrent requests and %d logins, want 1 of each", s.MostAtOnce(), s.logIns())
		}
	})
}

func TestLateLoginServesTheNextReading(t *testing.T) {
	for _, pause := range []time.Duration{0, 5 * time.Second} {
		inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
			s.Set(rf.Slow(10 * time.Second).At(rf.AreaSessions))
			wantPower(t, s.Read(), fencing.Unknown)
			time.Sleep(pause)
			wantPower(t, s.Read(), fencing.On)
			if s.logIns() != 1 {
				t.Errorf("got %d logins, want 1", s.logIns())
			}
		})
	}
}

func TestFailingLogoutsLeaveSessionsForOthers(t *testing.T) {
	inVirtualTime(t, loggingOut, func(t *testing.T, s *virtualFixture) {
		s.Set(rf.SessionDeleteFails)
		for range 10 {
			s.Read()
		}
		if r := s.Read(); s.OpenSessions() != 4 || !strings.Contains(r.Failure.Message, "basicAuth") {
			t.Errorf("got %d sessions and %q, want 4 and a remedy", s.OpenSessions(), r.Failure.Message)
		}
		s.Clear()
		wantPower(t, s.Read(), fencing.On)
		s.noSessions()
	})
}

func TestSurveyFindsAReplacedCertificate(t *testing.T) {
	for _, options := range []string{"", `{"basicAuth":true}`} {
		inVirtualTime(t, options, func(t *testing.T, s *virtualFixture) {
			wantPower(t, s.Read(), fencing.On)
			if err := s.SetCertificate(rf.CertSelfSigned); err != nil {
				t.Fatal(err)
			}
			if r, _ := providers.Survey(t.Context(), s.Driver, s.Target, false); r.Failure.Kind != fencing.Untrusted {
				t.Errorf("got %v (%s), want Untrusted", r.Power, r.Failure.Message)
			}
			wantPower(t, s.Read(), fencing.On)
		})
	}
}

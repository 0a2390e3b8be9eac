package nutanix_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/nutanix"
	"github.com/nodefence/nodefence/test/lab/prismapi"
)

// prismWithPassword returns a mock with one running machine, and a driver that uses a password. Its clock moves only in pass.
func prismWithPassword(t *testing.T) *prism {
	t.Helper()
	p, began := &prism{}, time.Now()
	p.Server, p.driver = serve(t, id, vmName, func() time.Time { return began.Add(time.Duration(p.clockOffset.Load())) },
		prismapi.Account{Name: "operator", Password: key}, prismapi.Account{Name: "viewer", Password: key, ReadOnly: true})
	p.machine = providers.Machine{Node: "node-1", Address: p.Addr(), Credentials: providers.Credentials{Username: "operator", Password: key}}
	p.machine.Expected.UUID = id
	return p
}

func (p *prism) pass(d time.Duration) { p.clockOffset.Add(int64(d)) }

func (p *prism) expectLogins(t *testing.T, want int) {
	t.Helper()
	if got := p.Logins(); got != want {
		t.Errorf("got %d logins, want %d", got, want)
	}
}

func TestAnHourOfReadingsSharesSixLogins(t *testing.T) {
	for system, want := range map[string]fmt.Stringer{id: fencing.On, otherID: fencing.NotFound} {
		p := prismWithPassword(t)
		p.machine.System = system
		for range 12 {
			p.wantReading(t, want)
			p.pass(5 * time.Minute)
		}
		p.expectLogins(t, 6)
	}
}

// The session ends before each request of a power-off in turn.
func TestEndOfASessionFailsNoCall(t *testing.T) {
	const requests = 6
	for n := range requests {
		p := prismWithPassword(t)
		p.wantReading(t, fencing.On)
		ends := p.Calls() + n + 1
		p.Intercept(func(http.ResponseWriter, *http.Request) bool {
			if p.Calls() == ends {
				p.EndSessions()
			}
			return false
		})
		if err := p.driver.PowerOff(t.Context(), p.machine); err != nil {
			t.Errorf("request %d: %v", n+1, err)
		}
		p.With(func(r *records) {
			if len(r.Tasks) != 1 {
				t.Errorf("request %d: got %d executed commands, want 1", n+1, len(r.Tasks))
			}
		})
		p.wantReading(t, fencing.Off)
		p.expectLogins(t, 2)
	}
}

func TestConcurrentCallsSurviveEndingSessions(t *testing.T) {
	p := prismWithPassword(t)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			if err := p.driver.PowerOn(t.Context(), p.machine); err != nil {
				t.Error(err)
			}
			p.EndSessions()
			p.wantReading(t, fencing.On)
		})
	}
	wg.Wait()
}

func TestCommandInASessionIsSentOnce(t *testing.T) {
	for name, f := range map[string]fault{
		"a server error": respondWith(http.StatusInternalServerError, ""),
		"a denial":       respondWith(http.StatusForbidden, ""),
		"a redirect":     respondWith(http.StatusTemporaryRedirect, ""),
		"no response":    func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) },
	} {
		p := prismWithPassword(t)
		p.Intercept(onPath("/power-off", f))
		if err := p.driver.PowerOff(t.Context(), p.machine); err == nil || p.Commands() != 1 {
			t.Errorf("%s: got error %v after %d commands, want an error after one", name, err, p.Commands())
		}
	}
}

// A rejected password costs one login, and then pauses the account.
func TestSessionDoesNotHideAWrongPassword(t *testing.T) {
	for name, change := range map[string]func(*prism){
		"the Secret changes":  func(p *prism) { p.machine.Credentials.Password = "mistyped" },
		"the session expires": func(p *prism) { p.SetPassword("operator", "rotated"); p.pass(10 * time.Minute) },
		"the session ends":    func(p *prism) { p.SetPassword("operator", "rotated"); p.EndSessions() },
		"the session ends before the custom attributes are read": func(p *prism) {
			p.SetPassword("operator", "rotated")
			p.machine.System, p.machine.Expected.InstanceID = id, otherID
			p.Intercept(onPath("/v4.2/ahv/config/vms/"+id, func(http.ResponseWriter, *http.Request) bool { p.EndSessions(); return false }))
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := prismWithPassword(t)
			p.wantReading(t, fencing.On)
			change(p)
			p.wantReading(t, fencing.Unauthorized)
			p.pass(59 * time.Second)
			p.wantReading(t, fencing.Unauthorized)
			p.expectLogins(t, 2)
			p.SetPassword("operator", p.machine.Credentials.Password)
			p.pass(time.Second)
			p.wantReading(t, fencing.On)
		})
	}
}

func TestRefreshedCookieIsUsedButDoesNotProlongTheSession(t *testing.T) {
	const name = "NTNX_MERCURY_IAM_REFRESH_TOKEN"
	p := prismWithPassword(t)
	p.wantReading(t, fencing.On)
	var sent atomic.Value
	p.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		sent.Store(r.Header.Get("Cookie"))
		http.SetCookie(w, &http.Cookie{Name: name, Value: "refreshed"})
		return false
	})
	p.pass(9 * time.Minute)
	p.wantReading(t, fencing.On)
	if got := fmt.Sprint(sent.Load()); !strings.Contains(got, name+"=refreshed") {
		t.Errorf("got the cookies %q, want the refreshed one", got)
	}
	p.expectLogins(t, 1)
	p.Intercept(nil)
	p.pass(time.Minute)
	p.wantReading(t, fencing.On)
	p.expectLogins(t, 2)
}

// Neither an API key nor a proxy's cookie begins a session.
func TestOnlyALoginBeginsASession(t *testing.T) {
	for name, p := range map[string]*prism{"NTNX_IAM_SESSION": newPrism(t), "route": prismWithPassword(t)} {
		p.With(state("ON"))
		p.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			if len(r.Cookies()) > 0 {
				t.Errorf("got the cookies %v, want none", r.Cookies())
			}
			http.SetCookie(w, &http.Cookie{Name: name, Value: "unwanted"})
			return false
		})
		p.wantReading(t, fencing.On)
	}
}

func TestCookiesStayWithTheirHostAndAccount(t *testing.T) {
	p, other := prismWithPassword(t), prismWithPassword(t) // They differ only in their ports, and have the same certificate.
	p.wantReading(t, fencing.On)

	viewer := p.machine
	viewer.Credentials.Username = "viewer"
	if err := p.driver.PowerOff(t.Context(), viewer); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("the read-only account: got %v, want a denial", err)
	}

	p.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		http.Redirect(w, r, "https://"+other.Addr()+r.URL.Path, http.StatusTemporaryRedirect)
		return true
	})
	p.wantReading(t, fencing.Malformed)
	if other.Calls() > 0 {
		t.Error("the driver followed a redirect")
	}

	other.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if other.Calls() == 1 && len(r.Cookies()) > 0 {
			t.Error("another port got the session's cookies")
		}
		return false
	})
	p.machine.Address = other.Addr()
	p.wantReading(t, fencing.On)

	p.pass(10 * time.Minute)
	p.wantReading(t, fencing.On)
	if got := nutanix.Sessions(p.driver); got != 1 {
		t.Errorf("the driver remembers %d sessions, want only the one in use", got)
	}
}

func TestMessagesQuoteNoCookie(t *testing.T) {
	const fresh = "fresh-cookie-value"
	for name, quote := range map[string]func(w http.ResponseWriter, r *http.Request, sent string) bool{
		"an error": func(w http.ResponseWriter, _ *http.Request, sent string) bool {
			http.SetCookie(w, &http.Cookie{Name: "NTNX_IAM_SESSION", Value: fresh})
			prismapi.Refuse(w, http.StatusInternalServerError, sent+" became "+fresh)
			return true
		},
		"a rejected login after an ended session": func(w http.ResponseWriter, _ *http.Request, sent string) bool {
			prismapi.Refuse(w, http.StatusUnauthorized, sent)
			return true
		},
		"a failed task": func(w http.ResponseWriter, r *http.Request, sent string) bool {
			return onPath("/power-off", respondWith(http.StatusAccepted, `{"data":{"extId":"t"}}`))(w, r) ||
				onPath("/t", respondWith(http.StatusOK, `{"data":{"status":"FAILED","errorMessages":[{"message":"`+sent+`"}]}}`))(w, r)
		},
		"a malformed header": func(w http.ResponseWriter, _ *http.Request, _ string) bool {
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				return false
			}
			defer conn.Close()
			fmt.Fprint(conn, "HTTP/1.1 200 OK\r\nSet-Cookie NTNX_IAM_SESSION="+fresh+"\r\n\r\n")
			return true
		},
	} {
		p := prismWithPassword(t)
		p.wantReading(t, fencing.On)
		var sent atomic.Value
		p.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			if c, err := r.Cookie("NTNX_IAM_SESSION"); err == nil {
				sent.Store(c.Value)
			}
			return quote(w, r, fmt.Sprint(sent.Load()))
		})
		err := p.driver.PowerOff(t.Context(), p.machine)
		if text := fmt.Sprint(err); !strings.Contains(text, "…") || strings.Contains(text, fresh) || strings.Contains(text, fmt.Sprint(sent.Load())) {
			t.Errorf("%s: got %q, want an error with the cookies removed", name, text)
		}
	}
}

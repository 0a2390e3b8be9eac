package notify_test

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
)

// microsoft365 is a token endpoint and a mail server that accepts only the newest token. It follows
// "Authenticate an IMAP, POP or SMTP connection using OAuth" in
// MicrosoftDocs/office-developer-exchange-docs at 5a8808d7. Its limits are those of
// learn.microsoft.com/exchange/troubleshoot/send-emails/smtp-submission-improvements: 30 messages a minute, 10,000
// recipients a day and 3 concurrent submissions. Time passes only through nextMinute.
type microsoft365 struct {
	mail   *mailbox
	issued atomic.Int32
	// recipients replaces the default of two addresses.
	recipients string
	// rejects replies to the excess of a minute with Exchange Server's 421. Otherwise the excess is carried over to the
	// next minute, as Exchange Online documents; the fake assumes that it delays the reply.
	rejects bool

	mu                            sync.Mutex
	thisMinute, today, submitting int
	// throttled is set if the current minute has an excess.
	throttled bool
	// minuteEnds is closed by nextMinute.
	minuteEnds chan struct{}
}

// submit applies the limits to one email with one recipient.
func (m *microsoft365) submit() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.submitting == 3:
		return "432 4.3.2 Concurrent connections limit exceeded"
	case m.today == 10000:
		return "554 5.2.0 The daily limit is exceeded"
	}
	for m.thisMinute == 30 {
		m.throttled = true
		if m.rejects {
			return "421 4.4.2 Message submission rate for this client has exceeded the configured limit"
		}
		ends := m.minuteEnds
		m.submitting++
		m.mu.Unlock()
		<-ends
		m.mu.Lock()
		m.submitting--
	}
	m.thisMinute++
	m.today++
	return "250 2.0.0 OK"
}

// nextMinute ends the current minute.
func (m *microsoft365) nextMinute() {
	m.mu.Lock()
	defer m.mu.Unlock()
	close(m.minuteEnds)
	m.thisMinute, m.throttled, m.minuteEnds = 0, false, make(chan struct{})
}

func (m *microsoft365) isThrottled() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.throttled
}

// start returns a channel with the given OAuth settings. Tokens last for lifetime seconds.
func (m *microsoft365) start(t *testing.T, lifetime int, secret string, encrypted bool) string {
	t.Helper()
	m.mail, m.minuteEnds = &mailbox{login: "none yet", submit: m.submit}, make(chan struct{})
	newFakeInternet(t).addService("login.microsoftonline.com/tenant/oauth2/v2.0/token", &serviceSpec{handle: func(w http.ResponseWriter, _ *http.Request, body []byte) []delivery {
		w.Header().Set("Content-Type", "application/json")
		form, _ := url.ParseQuery(string(body))
		if form.Get("grant_type") != "client_credentials" || form.Get("scope") != "https://outlook.office365.com/.default" ||
			form.Get("client_id") != "app" || form.Get("client_secret") != "se~cret" {
			respond(http.StatusUnauthorized, `{"error":"invalid_client","error_description":"AADSTS7000215: `+form.Get("client_secret")+`"}`)(w)
			return nil
		}
		token := fmt.Sprint("CANARY", m.issued.Add(1))
		m.accept("AUTH XOAUTH2 " + base64.StdEncoding.EncodeToString([]byte("user=nodefence@example.com\x01auth=Bearer "+token+"\x01\x01")))
		respond(http.StatusOK, fmt.Sprintf(`{"token_type":"Bearer","expires_in":%d,"access_token":%q}`, lifetime, token))(w)
		return nil
	}})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	options := "&starttls=no"
	if encrypted {
		certified := httptest.NewTLSServer(nil)
		certified.Close()
		l, options = tls.NewListener(l, certified.TLS), "&encryption=ImplicitTLS&skiptlsverify=yes"
	}
	return mailTo(t, m.mail, l, "", cmp.Or(m.recipients, "a@example.com,b@example.com")+options+"&clientId=app&clientsecret="+secret+"&tokenurl=https://login.microsoftonline.com/tenant/oauth2/v2.0/token")
}

func (m *microsoft365) accept(login string) {
	m.mail.mu.Lock()
	defer m.mail.mu.Unlock()
	m.mail.login = login
}

// TestOAuthTokens checks that a token is reused, and replaced when it nears its expiry or is rejected.
func TestOAuthTokens(t *testing.T) {
	for name, tt := range map[string]struct {
		lifetime int
		revoke   bool
		want     int32
	}{"valid": {3599, false, 1}, "expiring": {60, false, 2}, "revoked": {3599, true, 2}} {
		t.Run(name, func(t *testing.T) {
			m := &microsoft365{}
			b := start(t, m.start(t, tt.lifetime, "se~cret", true))
			dec := b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachAhead))
			await(t, "the first message is sent", func() bool { return b.count(t, "mail", "sent") == 1 })
			if tt.revoke {
				m.accept("revoked")
			}
			b.decided(escalate(dec, fencing.ReasonDetachedUnproved))
			await(t, "the second message is sent", func() bool { return b.count(t, "mail", "sent") == 2 })
			if n := m.issued.Load(); n != tt.want || len(m.mail.all()) != 4 || strings.Contains(b.diagnostics(), "CANARY") {
				t.Errorf("%d tokens for %d emails, want %d for 4: %s", n, len(m.mail.all()), tt.want, b.diagnostics())
			}
		})
	}
}

// TestOAuthFailures checks that errors name the cause but no secret, and that a token needs TLS.
func TestOAuthFailures(t *testing.T) {
	for _, tt := range []struct {
		secret    string
		encrypted bool
		want      string
	}{
		{"CANARY", true, "cannot get an OAuth token: the service returned status 401 (Unauthorized) AADSTS7000215"},
		{"", true, "OAuth needs clientid, clientsecret"},
		{"CANARY&tokenurl=http://login.microsoftonline.com/", true, "tokenurl that starts with https://"},
		{"se~cret", false, "does not offer STARTTLS"},
	} {
		m := &microsoft365{}
		err := notify.Test(t.Context(), notify.Settings{}, &parse(t, m.start(t, 3599, tt.secret, tt.encrypted)).Notifications[0])
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "CANARY") || len(m.mail.all()) > 0 {
			t.Errorf("got error %v, want %q without the secret; %d emails arrived, want 0", err, tt.want, len(m.mail.all()))
		}
	}
}

// TestMicrosoft365RateLimit checks that every recipient learns of each of 50 nodes, although the limit is reached
// between the recipients of one message.
func TestMicrosoft365RateLimit(t *testing.T) {
	for name, rejects := range map[string]bool{"delayed": false, "rejected": true} {
		t.Run(name, func(t *testing.T) {
			m := &microsoft365{rejects: rejects, recipients: "a@example.com,b@example.com,c@example.com,d@example.com,e@example.com,f@example.com,g@example.com"}
			b := start(t, m.start(t, 3599, "se~cret", true))
			defer m.nextMinute() // It releases a delayed submission if the test fails.
			for i := range 50 {
				b.decided(escalate(heldCase(fmt.Sprint("node-", i), time.Now()), fencing.ReasonDetachAhead))
			}
			minutes := 0
			await(t, "every recipient has every node", func() bool {
				if m.isThrottled() {
					m.nextMinute()
					minutes++
				}
				got := map[string]string{}
				for _, l := range m.mail.all() {
					got[l.to] += l.text
				}
				for to := range strings.SplitSeq(m.recipients, ",") {
					for i := range 50 {
						if !strings.Contains(got[to], fmt.Sprintf("node-%d: ", i)) {
							return false
						}
					}
				}
				return true
			})
			if minutes == 0 || b.count(t, "mail", "dropped") > 0 || strings.Contains(b.diagnostics(), "not reaching every recipient") {
				t.Errorf("the limit was reached %d times, want at least once and no lost email: %s", minutes, b.diagnostics())
			}
		})
	}
}

package notify_test

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing/message"
)

// email is a message that the mail server has accepted.
type email struct{ to, text, helo string }

// mailbox is a mail server that follows RFC 5321: a second MAIL within a transaction is 503, and a line has at most
// 1000 bytes.
type mailbox struct {
	mu     sync.Mutex
	emails []email
	// codes maps recipients to SMTP replies. The key "" sets the reply to the text of every email.
	codes map[string]string
	// scan delays the reply to the text of the next email.
	scan time.Duration
	// silent is the number of upcoming connections that get no greeting, and chatty the number that get an endless one.
	silent, chatty int
	asked          int
	// login is the only AUTH command that is accepted. If it is empty, no login is required.
	login string
	// submit, if set, returns the reply to the text of each email. It may block.
	submit func() string
}

func (m *mailbox) all() []email {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]email(nil), m.emails...)
}

func (m *mailbox) code(of string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.codes[of]; c != "" {
		return c
	}
	return "250 yes"
}

// greet applies a pending greeting fault to a new connection, and reports whether the session can continue.
func (m *mailbox) greet(c net.Conn) bool {
	m.mu.Lock()
	m.asked++
	silent, chatty := m.silent > 0, m.chatty > 0
	if silent {
		m.silent--
	} else if chatty {
		m.chatty--
	}
	m.mu.Unlock()
	switch {
	case silent:
		_, _ = io.Copy(io.Discard, c)
	case chatty:
		for {
			if _, err := c.Write(make([]byte, 32<<10)); err != nil {
				return false
			}
		}
	}
	return !silent
}

func (m *mailbox) serve(c net.Conn) {
	defer c.Close()
	if !m.greet(c) {
		return
	}
	in := bufio.NewReader(c)
	say := func(s string) { _, _ = io.WriteString(c, s+"\r\n") }
	say("220 here")
	m.mu.Lock()
	login := m.login
	m.mu.Unlock()
	open, known, to, helo := false, login == "", "", ""
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		if name, ok := strings.CutPrefix(line, "EHLO "); ok {
			helo = strings.TrimSpace(name)
		}
		switch word := strings.ToUpper(strings.Fields(line + " x")[0]); {
		case word == "EHLO" && login != "":
			say("250-here\r\n250 AUTH PLAIN XOAUTH2")
		case word == "AUTH":
			known = strings.TrimSpace(line) == login
			say(map[bool]string{true: "235 welcome", false: "535 no"}[known])
		case !known && word == "MAIL":
			say("530 log in first")
		case word == "MAIL" && open:
			say("503 nested MAIL command")
		case word == "MAIL":
			open = true
			say("250 yes")
		case word == "RCPT":
			to = strings.Trim(strings.TrimSpace(line[len("RCPT TO:"):]), "<>")
			say(m.code(to))
		case word == "RSET":
			open = false
			say("250 yes")
		case word == "DATA":
			say("354 go on")
			open = !m.handle(in, to, helo, say)
		case word == "QUIT":
			say("221 bye")
			return
		default:
			say("250 yes")
		}
	}
}

func (m *mailbox) handle(in *bufio.Reader, to, helo string, say func(string)) bool {
	text, longest := "", 0
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return false
		}
		if line == ".\r\n" {
			break
		}
		text, longest = text+line, max(longest, len(line))
	}
	m.mu.Lock()
	scan := m.scan
	m.scan = 0
	m.mu.Unlock()
	time.Sleep(scan)
	code := m.code("")
	if m.submit != nil {
		code = m.submit()
	}
	if longest > 1000 {
		code = "500 line too long"
	}
	if strings.HasPrefix(code, "2") {
		head, body, _ := strings.Cut(text, "\r\n\r\n")
		plain, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(body)))
		m.mu.Lock()
		m.emails = append(m.emails, email{to, strings.ReplaceAll(head, "\r\n ", " ") + "\n\n" + string(plain), helo})
		m.mu.Unlock()
	}
	say(code)
	return true
}

// serveMail serves a mailbox without TLS, and returns the configuration of a channel to it.
func serveMail(t *testing.T, m *mailbox, to string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return mailTo(t, m, l, "", to+"&starttls=no&auth=none")
}

// mailTo serves a mailbox on a listener, and returns the configuration of a channel to it.
func mailTo(t *testing.T, m *mailbox, l net.Listener, user, to string) string {
	t.Helper()
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { m.serve(c) })
		}
	})
	t.Cleanup(func() { _ = l.Close(); serving.Wait() })
	url := "smtp://" + user + l.Addr().String() + "/?from=nodefence@example.com&to=" + to
	return fmt.Sprintf("- {name: mail, kind: Shoutrrr, groupWait: 1s, credentials: {file: %s}}\n", secretFile(t, url+"\n"))
}

// TestMail checks that a single notice is an email with the headline as its subject, and that a burst becomes one
// digest.
func TestMail(t *testing.T) {
	m := &mailbox{}
	b := start(t, serveMail(t, m, "oncall@example.com"))
	b.Notify(message.OfDecision(heldCase("node-1", time.Now()))...)
	await(t, "an email arrives", func() bool { return len(m.all()) == 1 })
	if mail := m.all()[0].text; !strings.Contains(mail, "Subject: node-1: The node is unresponsive, but its machine is powered on. Repair the machine") || !strings.Contains(mail, "nodefence fence node-1") {
		t.Errorf("want the headline as the subject, and the fence command; got:\n%s", mail)
	}

	var burst []message.Notice
	for i := range 20 {
		burst = append(burst, message.OfDecision(heldCase(fmt.Sprintf("node-%d", i+2), time.Now()))...)
	}
	// A channel that is still delivering a message would not wait for the rest of the burst.
	m = &mailbox{}
	start(t, serveMail(t, m, "oncall@example.com")).Notify(burst...)
	await(t, "the digest arrives", func() bool { return len(m.all()) > 0 })
	if mail := m.all()[0].text; !strings.Contains(mail, "20 notifications about 20 nodes") {
		t.Errorf("want a digest of 20 notifications, got:\n%s", mail)
	}
}

// TestMailLogin checks the login over TLS, and that the error does not contain a rejected password.
func TestMailLogin(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	for password, want := range map[string]string{"secret": "", "CANARY": "rejected the message with code 535"} {
		l, err := tls.Listen("tcp", "127.0.0.1:0", certified.TLS)
		if err != nil {
			t.Fatal(err)
		}
		m := &mailbox{login: "AUTH PLAIN " + base64.StdEncoding.EncodeToString([]byte("\x00me\x00secret"))}
		c := parse(t, mailTo(t, m, l, "me:"+password+"@", "oncall@example.com&encryption=ImplicitTLS&skiptlsverify=yes"))
		err = notify.Test(t.Context(), notify.Settings{}, &c.Notifications[0])
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "CANARY")) || (len(m.all()) == 1) != (want == "") {
			t.Errorf("got error %v, want %q without the password; %d emails arrived", err, want, len(m.all()))
		}
	}
}

// TestMailServers checks that each valid recipient eventually gets the email exactly once, however the server fails.
func TestMailServers(t *testing.T) {
	const a, gone, b = "a@example.com", "gone@example.com", "b@example.com"
	// Only the servers that must exceed the timeout get a short one.
	const short = time.Second
	for name, tt := range map[string]struct {
		server *mailbox
		// heals makes the server accept everything after the first failed delivery.
		heals bool
		want  string
		said  string
	}{
		"accepts":                         {server: &mailbox{}, want: a + " " + gone + " " + b},
		"rejects one recipient":           {server: &mailbox{codes: map[string]string{gone: "550 5.1.1 user unknown"}}, want: a + " " + b, said: "notifications to channel \"mail\" are not reaching every recipient: the mail server rejected the message with code 550"},
		"defers one recipient":            {server: &mailbox{codes: map[string]string{gone: "450 4.2.1 try again later"}}, heals: true, want: a + " " + b + " " + gone, said: "rejected the message with code 450"},
		"defers the text":                 {server: &mailbox{codes: map[string]string{"": "451 4.3.0 local error"}}, heals: true, want: a + " " + gone + " " + b, said: "rejected the message with code 451"},
		"scans slowly":                    {server: &mailbox{scan: 4 * short}, want: a + " " + gone + " " + b},
		"hangs":                           {server: &mailbox{silent: 1}, want: a + " " + gone + " " + b, said: "timed out waiting"},
		"sends an endless greeting":       {server: &mailbox{chatty: 1}, want: a + " " + gone + " " + b, said: `notifications to channel "mail" are failing`},
		"rejects all recipients at first": {server: &mailbox{codes: map[string]string{a: "550 no", gone: "550 no", b: "550 no"}}, heals: true, want: a + " " + gone + " " + b, said: "rejected the message with code 550"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := tt.server
			timeout := time.Minute
			if m.scan > 0 || m.silent > 0 {
				timeout = short
			}
			bench := start(t, serveMail(t, m, a+","+gone+","+b+"&timeout="+timeout.String()), func(s *notify.Settings) { s.AttemptTimeout = timeout })
			bench.Notify(message.OfDecision(heldCase("node-1", time.Now()))...)
			if tt.heals {
				await(t, "a delivery fails", func() bool { return bench.count(t, "mail", "failed") > 0 })
				m.mu.Lock()
				m.codes = nil
				m.mu.Unlock()
			}
			await(t, "the message is sent", func() bool { return bench.count(t, "mail", "sent") == 1 })
			var to []string
			for _, l := range m.all() {
				to = append(to, l.to)
			}
			if got := strings.Join(slices.Sorted(slices.Values(to)), " "); got != strings.Join(slices.Sorted(slices.Values(strings.Fields(tt.want))), " ") {
				t.Errorf("the email reached %s, want %s", got, tt.want)
			}
			await(t, "the notifier reports: "+tt.said, func() bool { return strings.Contains(bench.diagnostics(), tt.said) })
			if said := bench.diagnostics(); strings.Contains(said, "example.com") {
				t.Errorf("the diagnostics contain an address:\n%s", said)
			}
		})
	}
}

func TestMailReachesRepeatedRecipients(t *testing.T) {
	for _, more := range []string{"&to=b@example.com", "&To=b@example.com", "&toAddresses=b@example.com"} {
		m := &mailbox{}
		err := notify.Test(t.Context(), notify.Settings{}, &parse(t, serveMail(t, m, "a+x@example.com"+more)).Notifications[0])
		var got []string
		for _, e := range m.all() {
			got = append(got, e.to)
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, []string{"a+x@example.com", "b@example.com"}) {
			t.Errorf("%s: got emails to %v and the error %v, want both recipients", more, got, err)
		}
	}
}

// TestMailErrorsNameTheCause covers URLs that do not fit the server. No error may contain the password.
func TestMailErrorsNameTheCause(t *testing.T) {
	for name, c := range map[string]struct{ host, login, password, options, want string }{
		"no login":              {"127.0.0.1", "", "CANARY", "", "offers no login"},
		"no TLS":                {"127.0.0.2", "any", "CANARY", "", "has no TLS"}, // go-mail exempts only 127.0.0.1.
		"no STARTTLS":           {"127.0.0.1", "any", "CANARY", "&requirestarttls=yes", "does not offer STARTTLS"},
		"another method":        {"127.0.0.1", "any", "CANARY", "&auth=CRAMMD5", "login method"},
		"TLS on a plain port":   {"127.0.0.1", "any", "CANARY", "&encryption=ImplicitTLS", "does not start with TLS"},
		"a space in a password": {"127.0.0.1", "any", "CANARY CANARY", "", "percent-encode"},
		"a # in a password":     {"127.0.0.1", "any", "CANARY#CANARY", "", "percent-encode"},
		"a # after digits":      {"127.0.0.1", "any", "25#CANARY", "", "percent-encode"},
	} {
		l, err := net.Listen("tcp", c.host+":0")
		if err != nil {
			t.Fatal(err)
		}
		channel := mailTo(t, &mailbox{login: c.login}, l, "me:"+c.password+"@", "oncall@example.com"+c.options)
		err = notify.Test(t.Context(), notify.Settings{}, &parse(t, channel).Notifications[0])
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "CANARY") {
			t.Errorf("%s: got %v, want %q without the password", name, err, c.want)
		}
	}
}

func TestMailServerWithAPrivateCA(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	l, err := tls.Listen("tcp", "127.0.0.1:0", certified.TLS)
	if err != nil {
		t.Fatal(err)
	}
	m := &mailbox{}
	channel := mailTo(t, m, l, "", "oncall@example.com&auth=none&encryption=ImplicitTLS")
	b := start(t, strings.Replace(channel, "groupWait: 1s", "groupWait: 0s", 1))
	b.decided(heldCase("node-1", time.Now()))
	if o := awaitOutage(t, b); !strings.Contains(o.Answer, "not trusted") || !strings.Contains(o.Remedy, "the channel's tls settings") {
		t.Errorf("got %+v, want the advice to add the CA to the channel", o)
	}
	b.end()

	ca := secretFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw})))
	test := func(channel, trust string) error {
		channel = strings.Replace(channel, "kind: Shoutrrr,", "kind: Shoutrrr, tls: {"+trust+"},", 1)
		return notify.Test(t.Context(), notify.Settings{}, &parse(t, channel).Notifications[0])
	}
	if err := test(channel, "fingerprint: '"+strings.Repeat("ab", 32)+"'"); err == nil {
		t.Error("got no error for another certificate than the pinned one")
	}
	if err := test(channel, "caFile: "+ca); err != nil || len(m.all()) != 1 {
		t.Errorf("got %v and %d emails with the CA, want one email", err, len(m.all()))
	}
	other := "- {name: other, kind: Shoutrrr, credentials: {file: " + secretFile(t, "generic+"+certified.URL) + "}}\n"
	if err := test(other, "caFile: "+ca); err == nil || !strings.Contains(err.Error(), "have no effect") {
		t.Errorf("got %v for another service, want an error about its tls settings", err)
	}
}

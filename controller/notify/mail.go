package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"html"
	"net"
	"os"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"
	"github.com/wneessen/go-mail"
)

const (
	// mailTimeout is how long a server may look through a mail before it says that it has it
	// (RFC 5321, section 4.5.3.2.6).
	mailTimeout = 10 * time.Minute
	// maxMailAnswers bounds all that a server says in one connection, in bytes.
	maxMailAnswers = 1 << 20
)

// mailBy sends one mail to each recipient: a server refuses one that is for several as a whole,
// or takes it for some. The greeting is how long the server may take until it is ready for a mail.
func mailBy(c *smtp.Config, greeting time.Duration) func(context.Context, *outgoing) (string, error) {
	return func(ctx context.Context, m *outgoing) (string, error) {
		return m.toEach(c.ToAddresses, func(to string) (string, error) {
			letter, err := write(c, m, to)
			if err != nil {
				return "", err
			}
			return deliver(ctx, c, max(greeting, c.Timeout), letter)
		})
	}
}

// checkAddresses mends what a URL does to an address, and tells whether all are some.
func checkAddresses(c *smtp.Config) error {
	c.FixEmailTags()
	letter := mail.NewMsg()
	if letter.From(c.FromAddress) != nil || letter.To(c.ToAddresses...) != nil {
		return failure{text: "the URL contains an invalid email address", refused: true}
	}
	return nil
}

// write makes the mail. Its ID is the same in each try, by which mailboxes know it again.
func write(c *smtp.Config, m *outgoing, to string) (*mail.Msg, error) {
	letter := mail.NewMsg()
	if letter.FromFormat(c.FromName, c.FromAddress) != nil || letter.To(to) != nil {
		return nil, failure{text: "the URL contains an invalid email address or sender name", refused: true}
	}
	letter.Subject(m.headline(2 * lockScreen))
	letter.SetDate()
	sum := sha256.Sum256([]byte(eventID(m.view) + m.text + to))
	letter.SetMessageIDWithValue(hex.EncodeToString(sum[:16]) + "@nodefence")
	letter.SetGenHeader("Auto-Submitted", "auto-generated")
	letter.SetBodyString(mail.TypeTextPlain, m.text)
	if c.UseHTML {
		letter.AddAlternativeString(mail.TypeTextHTML, "<pre>"+html.EscapeString(m.text)+"</pre>")
	}
	return letter, nil
}

// deliver brings one mail to the server.
func deliver(ctx context.Context, c *smtp.Config, greeting time.Duration, letter *mail.Msg) (string, error) {
	// The library knows no context once it is connected.
	hangUp := func() {}
	defer func() { hangUp() }()
	dial := func(dialing context.Context, network, address string) (net.Conn, error) {
		raw, err := (&net.Dialer{}).DialContext(dialing, network, address)
		if err != nil {
			return nil, err
		}
		stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
		hangUp = func() { stop(); _ = raw.Close() }
		var conn net.Conn = &endingConn{Conn: raw, left: maxMailAnswers}
		if implicitTLS(c) {
			conn = tls.Client(conn, mailTLS(c))
		}
		return conn, nil
	}
	client, err := mailClient(c, greeting, dial)
	if err != nil {
		return "", failure{text: "the SMTP settings in the URL are not valid", refused: true}
	}
	session, err := client.DialToSMTPClientWithContext(ctx)
	if err != nil {
		return "", explain(err)
	}
	patient, err := mailClient(c, mailTimeout, dial)
	if err != nil {
		return "", err
	}
	if err := patient.SendWithSMTPClient(session, letter); err != nil && !letter.IsDelivered() {
		return "", mailError(err)
	}
	_ = client.CloseWithSMTPClient(session) // the mail is taken, however the goodbye ends
	return "250", nil
}

// mailError says what went wrong without the addresses that the library's words have in them.
func mailError(err error) error {
	if e, ok := errors.AsType[*mail.SendError](err); ok && e.ErrorCode() != 0 {
		return failure{text: fmt.Sprintf("the mail server rejected the message with code %d", e.ErrorCode()), refused: e.ErrorCode() >= 500}
	}
	return explain(err)
}

func implicitTLS(c *smtp.Config) bool {
	return c.Encryption == smtp.EncMethods.ImplicitTLS || c.Encryption == smtp.EncMethods.Auto && c.Port == smtp.ImplicitTLSPort
}

func mailTLS(c *smtp.Config) *tls.Config {
	return &tls.Config{ServerName: c.Host, MinVersion: tls.VersionTLS12, InsecureSkipVerify: c.SkipTLSVerify} //nolint:gosec // what the URL asks for
}

// mailClient has the settings of the URL as the library names them.
func mailClient(c *smtp.Config, timeout time.Duration, dial mail.DialContextFunc) (*mail.Client, error) {
	policy := mail.NoTLS
	switch {
	case implicitTLS(c) || !c.UseStartTLS:
	case c.RequireStartTLS:
		policy = mail.TLSMandatory
	default:
		policy = mail.TLSOpportunistic
	}
	helo := c.ClientHost
	if helo == "auto" {
		helo, _ = os.Hostname()
	}
	options := []mail.Option{
		mail.WithPort(int(c.Port)), mail.WithTimeout(timeout), mail.WithHELO(cmp.Or(helo, "localhost")), mail.WithTLSConfig(mailTLS(c)),
		mail.WithTLSPolicy(policy), mail.WithDialContextFunc(dial), mail.WithoutNoop(), mail.WithUsername(c.Username), mail.WithPassword(c.Password),
	}
	switch c.Auth {
	case smtp.AuthTypes.Plain:
		options = append(options, mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin))
	case smtp.AuthTypes.CRAMMD5:
		options = append(options, mail.WithSMTPAuth(mail.SMTPAuthCramMD5))
	case smtp.AuthTypes.OAuth2:
		options = append(options, mail.WithSMTPAuth(mail.SMTPAuthXOAUTH2))
	}
	return mail.NewClient(c.Host, options...)
}

// endingConn ends after so many bytes.
type endingConn struct {
	net.Conn
	left int
}

var errTalksOn = errors.New("the mail server's response is too large")

func (c *endingConn) Read(b []byte) (int, error) {
	if c.left <= 0 {
		return 0, errTalksOn
	}
	n, err := c.Conn.Read(b[:min(len(b), c.left)])
	c.left -= n
	return n, err
}

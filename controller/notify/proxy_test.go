package notify_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
)

// proxy is an HTTP proxy that answers plain requests itself, and tunnels only to its mail server.
// It connects to nothing.
type proxy struct {
	mail  *mailbox
	hosts sync.Map
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.hosts.Store(r.Host, true)
	switch {
	case r.Header.Get("Proxy-Authorization") != sender.BasicAuth("me", "CANARY"):
		w.WriteHeader(http.StatusProxyAuthRequired)
	case r.Method != http.MethodConnect:
		respond(http.StatusOK, "{}")(w)
	case r.Host != "mail.test:587":
		w.WriteHeader(http.StatusForbidden)
	default:
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(conn, "HTTP/1.1 200 Connection established\r\n\r\n")
			p.mail.serve(conn)
		}
	}
}

// TestProxy checks that every kind of channel uses the environment's proxy. It runs in a child
// process, because net/http reads the environment only once.
func TestProxy(t *testing.T) {
	if os.Getenv("NODEFENCE_TEST_PROXY") == "" {
		child := exec.Command(os.Args[0], "-test.run=^TestProxy$")
		child.Env = append(os.Environ(), "NODEFENCE_TEST_PROXY=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("the child process failed: %v\n%s", err, out)
		}
		return
	}
	p := &proxy{mail: &mailbox{}}
	server := httptest.NewServer(p)
	defer server.Close()
	defer http.DefaultClient.CloseIdleConnections()
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY"} {
		t.Setenv(name, "http://me:CANARY@"+server.Listener.Addr().String())
	}
	t.Setenv("NO_PROXY", "direct.test")
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("a channel bypassed the proxy")
	}}
	secret := func(url string) string { return "kind: Shoutrrr, credentials: {file: " + secretFile(t, url) + "}" }
	for host, channel := range map[string]string{
		"hook.test":       "kind: Webhook, url: 'http://hook.test/'",
		"hook.test:443":   "kind: Webhook, url: 'https://hook.test/'",
		"am.test":         "kind: Alertmanager, url: 'http://am.test'",
		"mail.test:587":   secret("smtp://mail.test:587/?from=a@example.com&to=b@example.com"),
		"mattermost.test": secret("mattermost://mattermost.test/token?disabletls=yes"),
		"gotify.test":     secret("gotify://gotify.test/AzyoeNS.D4iJLVa?disabletls=yes"),
		"ntfy.test":       secret("ntfy://ntfy.test/topic?scheme=http"),
		"pager.test:443":  secret("opsgenie://pager.test/key"),
	} {
		err := notify.Test(t.Context(), notify.Settings{}, &parse(t, "- {name: it, "+channel+"}\n").Notifications[0])
		var want error
		if strings.HasSuffix(host, ":443") {
			want = sender.ErrProxy
		}
		if _, seen := p.hosts.Load(host); !seen || !errors.Is(err, want) {
			t.Errorf("%s: reached the proxy: %t; error %v, want %v", host, seen, err, want)
		}
	}
	if len(p.mail.all()) != 1 {
		t.Error("the email did not arrive")
	}
	for _, host := range []string{"direct.test", "am:9093", "am.monitoring.svc:9093", "AM.monitoring.svc.cluster.local."} {
		if via, err := sender.Proxy(&http.Request{URL: &url.URL{Scheme: "http", Host: host}}); via != nil || err != nil {
			t.Errorf("%s uses the proxy (%v)", host, err)
		}
	}
}

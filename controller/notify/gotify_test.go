package notify_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/controller/notify"
)

// pageGotify sends a test page to a server. rest is the part of the channel's URL after the host.
func pageGotify(t *testing.T, server *httptest.Server, rest string) error {
	t.Helper()
	url := "gotify://" + server.Listener.Addr().String() + rest
	c := parse(t, fmt.Sprintf("- {name: pager, kind: Shoutrrr, credentials: {file: %s}}\n", secretFile(t, url)))
	return notify.Test(t.Context(), notify.Settings{}, &c.Notifications[0])
}

func TestGotifyAcceptsCurrentAndOlderTokens(t *testing.T) {
	for _, token := range []string{gotifyToken, olderGotifyToken} {
		for form, path := range map[string]string{
			"/TOKEN?disabletls=yes":               "/message",
			"/TOKEN/?disabletls=yes":              "/message",
			"/TOKEN?disabletls=yes&useheader=yes": "/message",
			"/TOKEN?disabletls=yes&useheader=no":  "/message",
			"/push/gotify/TOKEN?disabletls=yes":   "/push/gotify/message",
			"/TOKEN?insecureskipverify=yes":       "/message",
		} {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				// A token in the URL would reach a proxy's log.
				if got := gotifyTokenOf(r); got != token || r.RequestURI != path {
					t.Errorf("%s: got the token %q at %s, want %q at %s", form, got, r.RequestURI, token, path)
				}
				respond(http.StatusOK, `{"id":1}`)(w)
			}))
			if strings.Contains(form, "disabletls") {
				server.Start()
			} else {
				server.StartTLS()
			}
			if err := pageGotify(t, server, strings.Replace(form, "TOKEN", token, 1)); err != nil {
				t.Errorf("%s with %s: got %v, want the page to be delivered", form, token, err)
			}
			server.Close()
		}
	}
}

func TestGotifyTokenStaysWithItsHost(t *testing.T) {
	other := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("another server got a request with the token %q", gotifyTokenOf(r))
	}))
	defer other.Close()
	for name, c := range map[string]struct {
		status    int
		location  string
		delivered bool
	}{
		"another path":        {http.StatusPermanentRedirect, "/moved", true},
		"another server":      {http.StatusTemporaryRedirect, other.URL + "/moved", false},
		"without TLS":         {http.StatusTemporaryRedirect, "http://HOST/moved", false},
		"without the message": {http.StatusFound, "/moved", false},
		"a loop":              {http.StatusTemporaryRedirect, "/message", false},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/moved" && gotifyTokenOf(r) == gotifyToken {
					respond(http.StatusOK, `{"id":1}`)(w)
					return
				}
				http.Redirect(w, r, strings.Replace(c.location, "HOST", r.Host, 1), c.status)
			}))
			defer server.Close()
			err := pageGotify(t, server, "/"+gotifyToken+"?insecureskipverify=yes")
			namesStatus := err != nil && strings.Contains(err.Error(), fmt.Sprint("status ", c.status))
			switch {
			case c.delivered && err != nil:
				t.Errorf("got %v, want the page to be delivered", err)
			case !c.delivered && !namesStatus:
				t.Errorf("got %v, want an error with the status %d", err, c.status)
			}
		})
	}
}

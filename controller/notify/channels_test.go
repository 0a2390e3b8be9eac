package notify_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cloudevents/sdk-go/v2/event"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// receive verifies and decodes an event as the documentation instructs receivers to. problem is empty if the event is
// valid.
func receive(r *http.Request, key string) (e event.Event, problem string) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return e, err.Error()
	}
	want := providers.Sign(key, "event", r.Header.Get("Nodefence-Time"), r.Header.Get("Nodefence-Nonce"), body)
	if got := r.Header.Get("Nodefence-Signature"); got != want || r.Header.Get("Nodefence-Key") != "me" {
		return e, "the signature is wrong"
	}
	if err := json.Unmarshal(body, &e); err != nil {
		return e, err.Error()
	}
	if err := e.Validate(); err != nil {
		return e, err.Error()
	}
	var v struct {
		message.View
		Text string
	}
	if err := e.DataAs(&v); err != nil || v.Node != e.Subject() || v.Node == "" || e.Source() != "/nodefence/prod" || !strings.Contains(v.Text, v.Title) {
		return e, fmt.Sprintf("%s: %v", e, err)
	}
	return e, ""
}

// TestNoTokenInFailures checks that errors never contain the token from a channel's URL, even if the service echoes
// it.
func TestNoTokenInFailures(t *testing.T) {
	const token = "CANARY0000CANARY1111CANARY"
	echoes := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, r.URL.String()+" "+r.Header.Get("Authorization")+" "+token, http.StatusForbidden)
	}))
	defer echoes.Close()
	host := strings.TrimPrefix(echoes.URL, "http://")
	for url, want := range map[string]string{
		"generic://" + host + "/" + token + "?disabletls=yes":                             "status 403",
		"gotify://" + host + "/A" + token[:14] + "?disabletls=yes":                        "",
		"gotify://" + host + "/gtfya." + token + "?disabletls=yes":                        "status 403",
		"gotify://" + host + "/gtfya.%0A" + token + "?disabletls=yes":                     "",
		"gotify://127.0.0.1:1/gtfya." + token:                                             "cannot connect",
		"ntfy://:" + token + "@" + host + "/" + token + "?scheme=http":                    "",
		"generic://127.0.0.1:1/" + token + "?disabletls=yes":                              "cannot connect",
		"smtp://" + token + ":" + token + "@127.0.0.1:1/?from=a@b.example&to=c@d.example": "cannot connect",
		"slack://" + token:         "not a valid Shoutrrr URL",
		token + "://" + token:      "not a valid Shoutrrr URL",
		token:                      "not a valid Shoutrrr URL",
		"https://" + token + "/%":  "not a valid Shoutrrr URL",
		"discord://" + token + "@": "not a valid Shoutrrr URL",
	} {
		c := parse(t, fmt.Sprintf("- {name: chat, kind: Shoutrrr, credentials: {file: %s}}\n", secretFile(t, url)))
		err := notify.Test(t.Context(), notify.Settings{}, &c.Notifications[0])
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(strings.ToUpper(err.Error()), "CANARY") {
			t.Errorf("%s: got error %v, want %q without the token", url, err, want)
		}
		if err := notify.Check(t.Context(), &c.Notifications[0], nil); err != nil && strings.Contains(strings.ToUpper(err.Error()), "CANARY") {
			t.Errorf("%s: the error from Check contains the token: %v", url, err)
		}
	}
	http.DefaultClient.CloseIdleConnections()
}

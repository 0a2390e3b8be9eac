package notify_test

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"
)

// selfHosted returns a channel for a service that has its own transport. Its HOST is fakeInternet's loopback server.
func selfHosted(address string) func(*fakeInternet, string) (string, string) {
	return func(x *fakeInternet, id string) (string, string) {
		settings, secret := shoutrrrURL(address)(x, id)
		return settings, strings.Replace(secret, "HOST", strings.TrimPrefix(x.plain.URL, "http://"), 1)
	}
}

// ntfy follows binwiederhier/ntfy at 81a486ad. server/config.go allows 60 requests and then one every 5 seconds, and
// sends no Retry-After. publish.md in its docs gives ntfy.sh's quota of 250 messages a day. A message that is not UTF-8 or
// exceeds 4096 bytes becomes an attachment, which the fake counts as lost.
func ntfy() *serviceSpec {
	return &serviceSpec{
		name: "ntfy", burst: 60, every: 5 * time.Second, quota: 250, quotaPeriod: 24 * time.Hour, noRetryAfter: true, channel: selfHosted("ntfy://HOST/ID?scheme=http"),
		handle: func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			respond(http.StatusOK, `{"id":"1","event":"message"}`)(w)
			if len(body) > 4096 || !utf8.Valid(body) {
				return nil
			}
			return []delivery{{text: r.Header.Get("Title") + "\n" + string(body)}}
		},
		limit: respond(http.StatusTooManyRequests, `{"code":42901,"http":429,"error":"limit reached: too many requests"}`),
	}
}

// pushover follows version 1 of Pushover's API, as Shoutrrr 0.13.2 uses it: 1024 characters, and 250 in the title. Its
// only published rate is a quota of 10,000 messages a month (blog.pushover.net/posts/2026/4/app-limits).
func pushover() *serviceSpec {
	return &serviceSpec{
		name: "Pushover", sharedAddress: "api.pushover.net", quota: 10000, quotaPeriod: 30 * 24 * time.Hour, noRetryAfter: true, channel: shoutrrrURL("pushover://shoutrrr:token@user/"),
		handle: func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			form, err := url.ParseQuery(string(body))
			title, text := form.Get("title"), form.Get("message")
			if err != nil || r.URL.Path != "/1/messages.json" || form.Get("token") != "token" || form.Get("user") != "user" ||
				text == "" || utf8.RuneCountInString(text) > 1024 || utf8.RuneCountInString(title) > 250 {
				respond(http.StatusBadRequest, `{"status":0}`)(w)
				return nil
			}
			respond(http.StatusOK, `{"status":1}`)(w)
			return []delivery{{text: title + "\n" + text}}
		},
		limit: respond(http.StatusTooManyRequests, `{"status":0}`),
	}
}

// Gotify issues tokens of the first form since version 3.0, and issued the second before (auth/token.go).
const (
	gotifyToken      = "gtfya.0123456789abcdefghijklmnopqrstuvwxyzABC-_DE"
	olderGotifyToken = "AzyoeNS.D4iJLVa"
)

// gotifyTokenOf returns a request's token. Gotify prefers the query to the header (auth/authentication.go).
func gotifyTokenOf(r *http.Request) string {
	return cmp.Or(r.URL.Query().Get("token"), r.Header.Get("X-Gotify-Key"))
}

// gotify follows api/message.go in gotify/server at d543a8a, which has no rate limit and no size limit.
func gotify() *serviceSpec {
	return &serviceSpec{
		name: "Gotify", channel: selfHosted("gotify://HOST/ID/" + gotifyToken + "?disabletls=yes"),
		handle: func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			if token := gotifyTokenOf(r); token != gotifyToken && token != olderGotifyToken {
				respond(http.StatusUnauthorized, `{"error":"Unauthorized","errorCode":401}`)(w)
				return nil
			}
			var m struct{ Title, Message string }
			if json.Unmarshal(body, &m) != nil || m.Message == "" || !strings.HasSuffix(r.URL.Path, "/message") {
				respond(http.StatusBadRequest, `{"error":"Bad Request","errorCode":400}`)(w)
				return nil
			}
			respond(http.StatusOK, string(body))(w) // Gotify returns the message.
			return []delivery{{text: m.Title + "\n" + m.Message}}
		},
		limit: respond(http.StatusTooManyRequests, ""), // from a proxy
	}
}

package notify_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// serviceSpec describes the protocol and limits of a notification service. The comment of each constructor names its
// source.
type serviceSpec struct {
	name string
	// channel returns the settings and secret of a channel that sends to the fake with this ID.
	channel func(x *fakeInternet, id string) (settings, secret string)
	// handle handles a request as the working service would, and returns the messages that it accepted.
	handle func(w http.ResponseWriter, r *http.Request, body []byte) []delivery
	// These write a permanent rejection, a rate limit response, and an error with a success status. Each is nil if the
	// service has no such response.
	refuse, limit, errorAs200 func(http.ResponseWriter)
	// alerts is set if the service tracks open alerts.
	alerts bool
	// The rate limit admits burst requests, and then one for each interval of every. Zero is no limit.
	burst int
	every time.Duration
	// perMinute is a rate limit in a rolling window. noRetryAfter is set if the vendor documents no Retry-After for it.
	perMinute    int
	noRetryAfter bool
	// quota is the number of messages that the service accepts in any quotaPeriod. Zero is no limit.
	quota       int
	quotaPeriod time.Duration
	// sharedAddress is set if all channels send to this one address, so that a fakeInternet can serve only one of them.
	sharedAddress string
}

func respond(status int, body string) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) {
		if status == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", fmt.Sprint(int(retryAfter/time.Second)))
		}
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
	}
}

func shoutrrrURL(url string) func(*fakeInternet, string) (string, string) {
	return func(_ *fakeInternet, id string) (string, string) {
		return "kind: Shoutrrr, groupWait: 0s", strings.ReplaceAll(url, "ID", id)
	}
}

func allServices() []*serviceSpec {
	return []*serviceSpec{pagerDuty(), opsgenie("Opsgenie", "opsgenie://ID.opsgenie.com/key"), opsgenie("Jira Service Management", "jsm://ID.atlassian.com/key"),
		slackWebhook(), slackBot(), slackWorkflow(), teams(), telegram(), matrix(), lark(), wecom(), signal(), alertmanagerAPI(), cloudEvents(),
		discord(), mattermost(), rocketChat(), ntfy(), pushover(), gotify()}
}

// pagerDuty follows PagerDuty/developer-docs at 9422439, docs/events-API-v2. An event for an open
// dedup_key notifies nobody. 05-Rate-Limits.md allows about 120 events in any 60 seconds.
func pagerDuty() *serviceSpec {
	return &serviceSpec{
		name: "PagerDuty", alerts: true, perMinute: 120, noRetryAfter: true, channel: shoutrrrURL("pagerduty://ID.pagerduty.com/0123456789abcdef0123456789abcdef"),
		handle: func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			var e struct {
				Action  string `json:"event_action"`
				Key     string `json:"dedup_key"`
				Routing string `json:"routing_key"`
				Payload struct{ Summary, Source, Severity string }
			}
			if json.Unmarshal(body, &e) != nil || r.URL.Path != "/v2/enqueue" || len(e.Key) > 255 || len([]rune(e.Payload.Summary)) > 1024 ||
				len(body) > 512<<10 || len(e.Routing) != 32 || e.Payload.Summary == "" || e.Payload.Source == "" ||
				!slices.Contains([]string{"critical", "error", "warning", "info"}, e.Payload.Severity) {
				respond(http.StatusBadRequest, `{"status":"invalid event"}`)(w)
				return nil
			}
			respond(http.StatusAccepted, `{"status":"success","message":"Event processed"}`)(w)
			return []delivery{{key: e.Key, text: e.Payload.Summary, resolves: e.Action == "resolve"}}
		},
		refuse: respond(http.StatusBadRequest, `{"status":"invalid event","message":"Event object is invalid"}`),
		limit:  respond(http.StatusTooManyRequests, ""), errorAs200: respond(http.StatusOK, "<html>Please log in</html>"),
	}
}

// opsgenie follows opsgenie/opsgenie-oas at 71c5534, with the sizes in docs.opsgenie.com/docs/alerts-and-alert-fields.
// An alert with an open alias notifies nobody. docs.opsgenie.com/docs/api-rate-limiting describes a rolling window whose
// size depends on the account; 60 a minute is assumed.
func opsgenie(name, service string) *serviceSpec {
	return &serviceSpec{
		name: name, alerts: true, perMinute: 60, noRetryAfter: true, channel: shoutrrrURL(service),
		handle: func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			var a struct{ Message, Alias, Description string }
			_, path, found := strings.Cut(r.URL.EscapedPath(), "/v2/alerts")
			if json.Unmarshal(body, &a) != nil || !found || len([]rune(a.Message)) > 130 || len(a.Alias) > 512 || len([]rune(a.Description)) > 15000 ||
				r.Header.Get("Authorization") != "GenieKey key" {
				respond(http.StatusUnprocessableEntity, `{"message":"Request body is not processable."}`)(w)
				return nil
			}
			respond(http.StatusAccepted, `{"result":"Request will be processed","took":0.1,"requestId":"1"}`)(w)
			if alias, closes := strings.CutSuffix(strings.TrimPrefix(path, "/"), "/close"); closes && r.URL.Query().Get("identifierType") == "alias" {
				alias, _ = url.PathUnescape(alias)
				return []delivery{{key: alias, resolves: true}}
			}
			return []delivery{{key: a.Alias, text: a.Message}}
		},
		refuse: respond(http.StatusUnprocessableEntity, `{"message":"Request body is not processable."}`),
		limit:  respond(http.StatusTooManyRequests, `{"message":"You are making too many requests!"}`), errorAs200: respond(http.StatusOK, "<html>Please log in</html>"),
	}
}

func slackPayload(body []byte) []delivery {
	var m struct {
		Text        string
		Attachments []struct{ Text string }
	}
	if json.Unmarshal(body, &m) != nil || m.Text == "" || len(m.Attachments) == 0 || len(m.Attachments) > 100 {
		return nil
	}
	return []delivery{{text: m.Text}}
}

// slackWebhook follows @slack/webhook in slackapi/node-slack-sdk at 4322e14f. Slack admits one message a
// second, with short bursts (api.slack.com/docs/rate-limits).
func slackWebhook() *serviceSpec {
	return &serviceSpec{
		name: "Slack", burst: 3, every: time.Second, channel: shoutrrrURL("slack://hook:ID-BBBBBBBBB-123456789123456789123456@webhook"),
		handle: func(w http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			respond(http.StatusOK, "ok")(w)
			return slackPayload(body)
		},
		refuse: respond(http.StatusBadRequest, "invalid_payload"), limit: respond(http.StatusTooManyRequests, "rate_limited"), errorAs200: respond(http.StatusOK, "no_service"),
	}
}

// slackWorkflow follows WebhookTrigger.ts in slackapi/node-slack-sdk at 4322e14f: all variables are strings,
// and the response is JSON. Slack allows 10 webhook triggers a minute (docs.slack.dev/apis/web-api/rate-limits).
func slackWorkflow() *serviceSpec {
	return &serviceSpec{
		name: "Slack workflow", perMinute: 10, channel: shoutrrrURL("https://hooks.slack.com/triggers/ID/1/secret"),
		handle: func(w http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			var variables map[string]string
			if json.Unmarshal(body, &variables) != nil || variables["text"] == "" {
				respond(http.StatusBadRequest, `{"ok":false}`)(w)
				return nil
			}
			respond(http.StatusOK, `{"ok":true}`)(w)
			return []delivery{{text: variables["text"]}}
		},
		limit: respond(http.StatusTooManyRequests, ""), errorAs200: respond(http.StatusOK, `{"ok":false,"error":"internal_error"}`),
	}
}

// slackBot is chat.postMessage, with the response type of Shoutrrr 0.13.2 and the rate limit of slackWebhook.
func slackBot() *serviceSpec {
	return &serviceSpec{
		name: "Slack by a bot", sharedAddress: "slack.com/api", burst: 3, every: time.Second, channel: func(_ *fakeInternet, _ string) (string, string) {
			return "kind: Shoutrrr, groupWait: 0s", "slack://xoxb:123456789012-1234567890123-4mt0t4l1YL3g1T5L4cK70k3N@C001CH4NN3L"
		},
		handle: func(w http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			respond(http.StatusOK, `{"ok":true}`)(w)
			return slackPayload(body)
		},
		refuse: respond(http.StatusOK, `{"ok":false,"error":"msg_too_long"}`), limit: respond(http.StatusTooManyRequests, `{"ok":false,"error":"ratelimited"}`),
		errorAs200: respond(http.StatusOK, `{"ok":false,"error":"internal_error"}`),
	}
}

// teams is a workflow that accepts an Adaptive Card of at most 28 KB. The format and the limit of four
// requests a second are those of incoming webhooks in MicrosoftDocs/msteams-docs at 05cb216f.
func teams() *serviceSpec {
	return &serviceSpec{
		name: "Teams", burst: 4, every: time.Second / 4, channel: shoutrrrURL("https://ID.01.environment.api.powerplatform.com:443/powerautomate/automations/direct/workflows/1/triggers/manual/paths/invoke?api-version=1&sig=secret"),
		handle: func(w http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			var m struct {
				Type        string
				Attachments []struct {
					ContentType string
					Content     struct{ Body []struct{ Text string } }
				}
			}
			if json.Unmarshal(body, &m) != nil || m.Type != "message" || len(m.Attachments) != 1 || len(body) > 28<<10 ||
				m.Attachments[0].ContentType != "application/vnd.microsoft.card.adaptive" {
				respond(http.StatusBadRequest, `{"error":{"code":"InvalidRequest"}}`)(w)
				return nil
			}
			respond(http.StatusAccepted, "")(w)
			return []delivery{{text: m.Attachments[0].Content.Body[0].Text}}
		},
		refuse: respond(http.StatusBadRequest, `{"error":{"code":"InvalidRequestContent"}}`), limit: respond(http.StatusTooManyRequests, ""),
		errorAs200: respond(http.StatusOK, `{"error":{"code":"WorkflowTriggerIsNotEnabled"}}`),
	}
}

// telegram follows Bot API 10.0 (tdlib/telegram-bot-api at 01a3679). Its FAQ allows 20 messages a minute to a group.
func telegram() *serviceSpec {
	return &serviceSpec{
		name: "Telegram", burst: 20, every: time.Minute / 20, channel: shoutrrrURL("telegram://110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5ID@telegram?chats=-1001"),
		handle: func(w http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			var m struct{ Text string }
			if json.Unmarshal(body, &m) != nil || m.Text == "" || len([]rune(m.Text)) > 4096 {
				respond(http.StatusBadRequest, `{"ok":false,"error_code":400,"description":"Bad Request: message is too long"}`)(w)
				return nil
			}
			respond(http.StatusOK, `{"ok":true,"result":{"message_id":1}}`)(w)
			return []delivery{{text: m.Text}}
		},
		refuse: respond(http.StatusBadRequest, `{"ok":false,"error_code":400,"description":"Bad Request: can't parse entities"}`),
		limit: func(w http.ResponseWriter) {
			w.WriteHeader(http.StatusTooManyRequests)
			_, _ = fmt.Fprintf(w, `{"ok":false,"error_code":429,"description":"Too Many Requests","parameters":{"retry_after":%d}}`, retryAfter/time.Second)
		},
		errorAs200: respond(http.StatusOK, `{"ok":false,"error_code":500,"description":"Internal Server Error"}`),
	}
}

// matrix follows Synapse 1.157.1: it accepts each transaction once, events of up to 64 KiB, and messages at
// the default rc_message. Joining a room again does not count.
func matrix() *serviceSpec {
	sent := map[string]bool{} // by request path; guarded by the fake's mutex
	return &serviceSpec{
		name: "Matrix", burst: 10, every: 5 * time.Second, channel: shoutrrrURL("matrix://:token@ID.example.com/?rooms=oncall:example.com"),
		handle: func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			if r.Header.Get("Authorization") != "Bearer token" {
				respond(http.StatusUnauthorized, `{"errcode":"M_MISSING_TOKEN"}`)(w)
				return nil
			}
			if r.Method == http.MethodPost && r.URL.Path == "/_matrix/client/v3/join/#oncall:example.com" {
				respond(http.StatusOK, `{"room_id":"!1:example.com"}`)(w)
				return nil
			}
			var m struct{ MsgType, Body string }
			if json.Unmarshal(body, &m) != nil || m.MsgType != "m.text" || r.Method != http.MethodPut || !strings.HasPrefix(r.URL.Path, "/_matrix/client/v3/rooms/!1:example.com/send/m.room.message/") {
				respond(http.StatusBadRequest, `{"errcode":"M_BAD_JSON"}`)(w)
				return nil
			}
			if len(body) > 64<<10 {
				respond(http.StatusRequestEntityTooLarge, `{"errcode":"M_TOO_LARGE"}`)(w)
				return nil
			}
			respond(http.StatusOK, `{"event_id":"$1"}`)(w)
			if sent[r.Host+r.URL.Path] {
				return nil
			}
			sent[r.Host+r.URL.Path] = true
			return []delivery{{text: m.Body}}
		},
		limit: func(w http.ResponseWriter) {
			w.WriteHeader(http.StatusTooManyRequests)
			_, _ = fmt.Fprintf(w, `{"errcode":"M_LIMIT_EXCEEDED","retry_after_ms":%d}`, retryAfter/time.Millisecond)
		},
	}
}

// alertmanagerAPI follows api/v2/openapi.yaml of Alertmanager 0.34.0, which identifies an alert by its labels and by
// default has no limits. TestAlertmanager uses a real Alertmanager.
func alertmanagerAPI() *serviceSpec {
	return &serviceSpec{
		name: "Alertmanager", alerts: true,
		channel: func(x *fakeInternet, id string) (string, string) {
			return "kind: Alertmanager, url: '" + x.plain.URL + "/" + id + "'", ""
		},
		handle: func(_ http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			var alerts []struct {
				Labels, Annotations map[string]string
				EndsAt              time.Time
			}
			if json.Unmarshal(body, &alerts) != nil {
				return nil
			}
			var all []delivery
			for _, a := range alerts {
				all = append(all, delivery{key: fmt.Sprint(a.Labels), text: a.Annotations["summary"], resolves: !a.EndsAt.IsZero() && !a.EndsAt.After(time.Now())})
			}
			return all
		},
		limit: respond(http.StatusTooManyRequests, ""), errorAs200: respond(http.StatusOK, "<html>Please log in</html>"),
	}
}

// cloudEvents is a receiver of CloudEvents 1.0 in structured mode. The specification sets no rate limit.
func cloudEvents() *serviceSpec {
	return &serviceSpec{
		name: "webhook",
		channel: func(x *fakeInternet, id string) (string, string) {
			return "kind: Webhook, url: '" + x.plain.URL + "/" + id + "'", ""
		},
		handle: func(_ http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			var e struct{ Data struct{ Title string } }
			if json.Unmarshal(body, &e) != nil {
				return nil
			}
			return []delivery{{text: e.Data.Title}}
		},
		refuse: respond(http.StatusRequestEntityTooLarge, ""), limit: respond(http.StatusTooManyRequests, ""),
	}
}

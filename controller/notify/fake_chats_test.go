package notify_test

import (
	"encoding/json"
	"net/http"
	"time"
	"unicode/utf16"
	"unicode/utf8"
)

// bot returns a chat service that accepts JSON messages, and reports success or failure in the body of a 200 response.
func bot(name, url, taken, failure string, text func(body []byte) string) *serviceSpec {
	return &serviceSpec{
		name: name, channel: shoutrrrURL(url),
		handle: func(w http.ResponseWriter, _ *http.Request, body []byte) []delivery {
			said := text(body)
			if said == "" {
				respond(http.StatusBadRequest, "")(w)
				return nil
			}
			respond(http.StatusOK, taken)(w)
			return []delivery{{text: said}}
		},
		limit: respond(http.StatusTooManyRequests, ""), errorAs200: respond(http.StatusOK, failure),
	}
}

// lark has the format of Shoutrrr 0.13.2's client. The limits of 100 messages a minute and 5 a second are from
// copies of open.feishu.cn/document/client-docs/bot-v3/add-custom-bot.
func lark() *serviceSpec {
	s := bot("Lark", "lark://open.larksuite.com/ID?secret=abc", `{"code":0,"msg":"success"}`, `{"code":19021,"msg":"sign match fail"}`, func(body []byte) string {
		var m struct {
			MsgType         string `json:"msg_type"`
			Content         struct{ Text string }
			Timestamp, Sign string
		}
		if json.Unmarshal(body, &m) != nil || m.MsgType != "text" || m.Timestamp == "" || m.Sign == "" || len(m.Content.Text) > 4096 {
			return ""
		}
		return m.Content.Text
	})
	s.burst, s.every = 5, time.Minute/100
	return s
}

// wecom has the format of Shoutrrr 0.13.2's client. The limits of 2048 bytes and 20 messages a minute are from
// copies of developer.work.weixin.qq.com/document/path/91770.
func wecom() *serviceSpec {
	s := bot("WeCom", "wecom://ID", `{"errcode":0,"errmsg":"ok"}`, `{"errcode":93000,"errmsg":"invalid webhook url"}`, func(body []byte) string {
		var m struct {
			MsgType string
			Text    struct{ Content string }
		}
		if json.Unmarshal(body, &m) != nil || m.MsgType != "text" || len(m.Text.Content) > 2048 {
			return ""
		}
		return m.Text.Content
	})
	s.burst, s.every = 20, time.Minute/20
	return s
}

// signal follows SendV2 in bbernhard/signal-cli-rest-api at a08db23, which sets no limits of its own.
func signal() *serviceSpec {
	s := bot("Signal", "signal://ID.example.com:443/+49123456789/+49987654321", `{"timestamp":"1"}`, "", func(body []byte) string {
		var m struct {
			Message, Number string
			Recipients      []string
		}
		if json.Unmarshal(body, &m) != nil || m.Number == "" || len(m.Recipients) != 1 {
			return ""
		}
		return m.Message
	})
	s.errorAs200 = nil
	return s
}

// discord follows discord/discord-api-docs at c98d64bc: 2000 characters of content, and 10 embeds with 4096 characters
// each and 6000 in total. Without wait=true, it reports success even if it does not save the message. The documentation
// gives no rate for webhooks. A maintainer states 5 in 2 seconds and 30 a minute, in the tracker of that repository.
func discord() *serviceSpec {
	return &serviceSpec{
		name: "Discord", burst: 5, every: 2 * time.Second / 5, perMinute: 30, channel: shoutrrrURL("https://discord.com/api/webhooks/ID/token"),
		handle: func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			var m struct {
				Content string
				Embeds  []struct{ Title, Description string }
			}
			valid := json.Unmarshal(body, &m) == nil && utf8.RuneCountInString(m.Content) <= 2000 && len(m.Embeds) <= 10
			text, total := m.Content, 0
			for _, e := range m.Embeds {
				text, total = text+"\n"+e.Description, total+utf8.RuneCountInString(e.Title+e.Description)
				valid = valid && utf8.RuneCountInString(e.Description) <= 4096 && total <= 6000
			}
			if !valid || text == "" {
				respond(http.StatusBadRequest, `{"message":"Invalid Form Body","code":50035}`)(w)
				return nil
			}
			if r.URL.Query().Get("wait") == "true" {
				respond(http.StatusOK, `{"id":"1"}`)(w)
			} else {
				w.WriteHeader(http.StatusNoContent)
			}
			return []delivery{{text: text}}
		},
		limit: respond(http.StatusTooManyRequests, `{"message":"You are being rate limited.","retry_after":2,"global":false}`),
	}
}

// textField returns the field "text" of a JSON object, or "".
func textField(body []byte) string {
	var m struct{ Text string }
	_ = json.Unmarshal(body, &m) // Invalid JSON has no text.
	return m.Text
}

// mattermost follows server/channels/app/webhook.go in mattermost/mattermost at 7c5ae8dd, which splits a long text
// instead of rejecting it. Mattermost has no rate limit by default. The fake enforces the defaults that apply once
// RateLimitSettings is enabled: 10 requests a second, with bursts of 100.
func mattermost() *serviceSpec {
	s := bot("Mattermost", "", "ok", "", textField)
	s.channel, s.errorAs200 = selfHosted("mattermost://HOST/ID?disabletls=yes"), nil
	s.burst, s.every = 100, time.Second/10
	return s
}

// rocketChat follows app/integrations/server/api/api.ts in RocketChat/Rocket.Chat at d7b682d9. By default, a webhook
// accepts 10 requests a minute (server/settings/rate.ts at 77ac9d91) and sends no Retry-After. Message_MaxAllowedSize
// defaults to 5000 UTF-16 code units; the fake assumes that it also applies to webhooks.
func rocketChat() *serviceSpec {
	s := bot("Rocket.Chat", "rocketchat://ID.example.com/integration/token", `{"success":true}`, "", func(body []byte) string {
		if text := textField(body); len(utf16.Encode([]rune(text))) <= 5000 {
			return text
		}
		return ""
	})
	s.perMinute, s.noRetryAfter, s.errorAs200 = 10, true, nil
	return s
}

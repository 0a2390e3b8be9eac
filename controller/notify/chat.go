package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/slack"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/teams"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/telegram"

	"github.com/nodefence/nodefence/providers"
)

// The limits of the services, in characters.
const (
	slackText    = 3000
	telegramMost = 4096
	cardText     = 3000 // Teams takes 28 KB, with all that is around the text
)

// telegramText matches the errors that are about a message's text, and not about the chat.
var telegramText = regexp.MustCompile(`message (is too long|text is empty)|can't parse`)

// slackEscape writes what Slack takes for markup.
var slackEscape = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

func slackBy(c *slack.Config) func(context.Context, *outgoing) (string, error) {
	if !c.Token.IsAPIToken() {
		return slackWebhook(c.Token.WebhookURL(), c)
	}
	header := http.Header{"Authorization": {c.Token.Authorization()}}
	return func(ctx context.Context, m *outgoing) (string, error) {
		a, err := ask(ctx, http.MethodPost, "https://slack.com/api/chat.postMessage", header, slackMessage(c, m))
		if err == nil {
			err = statusError(a, time.Now(), http.StatusBadRequest)
		}
		if err != nil {
			return "", err
		}
		var answer struct {
			OK    bool
			Error string
		}
		if err := json.Unmarshal(a.Body, &answer); err != nil {
			return "", errNotUnderstood
		}
		if !answer.OK {
			return "", slackError(answer.Error, a)
		}
		return "ok", nil
	}
}

// slackError judges the error in an answer with status 200. Only words of Slack's documentation
// are repeated.
func slackError(word string, a providers.Answer) error {
	switch word {
	case "msg_too_long", "no_text", "invalid_blocks", "invalid_attachments", "too_many_attachments", "invalid_arguments":
		return failure{text: "Slack rejected the message: " + word, refused: true, final: true}
	case "channel_not_found", "not_in_channel", "is_archived", "invalid_auth", "not_authed", "account_inactive", "token_revoked", "token_expired", "no_permission", "missing_scope", "restricted_action":
		return failure{text: "Slack rejected the channel or the token: " + word, refused: true}
	case "ratelimited", "rate_limited":
		return failure{text: "Slack is rate limiting requests", after: providers.RetryAfter(a.Header, time.Now())}
	}
	return failure{text: "Slack returned an error"}
}

func slackWebhook(to string, c *slack.Config) func(context.Context, *outgoing) (string, error) {
	return func(ctx context.Context, m *outgoing) (string, error) {
		a, err := ask(ctx, http.MethodPost, to, nil, slackMessage(c, m))
		if err == nil {
			err = statusError(a, time.Now(), http.StatusBadRequest)
		}
		if err != nil {
			return "", err
		}
		if strings.TrimSpace(string(a.Body)) != "ok" {
			return "", errNotUnderstood
		}
		return "ok", nil
	}
}

// errNotUnderstood is an answer that says success in its status alone.
var errNotUnderstood = failure{text: "unexpected response: the service did not confirm that it accepted the message"}

// slackMessage has in its text what phones show; the rest is attached.
func slackMessage(c *slack.Config, m *outgoing) any {
	with := *c
	with.Title = strings.TrimSpace(c.Title + " " + slackEscape.Replace(m.headline(lockScreen)))
	return slack.CreateJSONPayload(&with, slackEscape.Replace(m.rest(slackText)))
}

// connector speaks to the webhooks of Office 365, whose maker has retired them for Workflows.
func connector(c *teams.Config) service {
	return connectorAt(teams.BuildWebhookURL(c.Host, c.Group, c.Tenant, c.AltID, c.GroupOwner, c.ExtraID))
}

func connectorAt(to string) service {
	return service{
		groups:  true,
		retired: "Microsoft has retired Office 365 webhooks; create a workflow in Teams and use its URL",
		send: func(ctx context.Context, m *outgoing) (string, error) {
			a, err := ask(ctx, http.MethodPost, to, nil, card(m))
			if err == nil {
				err = statusError(a, time.Now(), http.StatusBadRequest)
			}
			// It reports its own failures in the body of a 200.
			if body := strings.TrimSpace(string(a.Body)); err == nil && body != "1" && body != "" {
				err = failure{text: "Teams returned a success status but did not accept the message"}
			}
			if err != nil {
				return "", err
			}
			return said(a), nil
		},
	}
}

// workflow speaks to a workflow of Teams that begins when a webhook request is received.
func workflow(to string) func(context.Context, *outgoing) (string, error) {
	return func(ctx context.Context, m *outgoing) (string, error) {
		a, err := ask(ctx, http.MethodPost, to, nil, card(m))
		if err == nil {
			err = unlessAbout(statusError(a, time.Now(), http.StatusBadRequest), a, "notenabled", "disabled", "notfound")
		}
		var answer struct{ Error any }
		if err == nil && len(a.Body) >= maxAnswer {
			err = errNotUnderstood
		}
		if err == nil && json.Unmarshal(a.Body, &answer) == nil && answer.Error != nil {
			err = failure{text: "the workflow returned a success status but reported an error"}
		}
		if err != nil {
			return "", err
		}
		return said(a), nil
	}
}

// card is a message of one Adaptive Card, the only form that workflows take.
func card(m *outgoing) any {
	type block struct {
		Type   string `json:"type"`
		Text   string `json:"text"`
		Wrap   bool   `json:"wrap"`
		Weight string `json:"weight,omitempty"`
	}
	blocks := []block{{"TextBlock", m.headline(lockScreen), true, "Bolder"}}
	for line := range strings.SplitSeq(m.rest(cardText), "\n") {
		blocks = append(blocks, block{Type: "TextBlock", Text: line, Wrap: true})
	}
	return map[string]any{"type": "message", "summary": m.headline(lockScreen), "attachments": []any{map[string]any{
		"contentType": "application/vnd.microsoft.card.adaptive",
		"content": map[string]any{
			"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.2", "body": blocks,
		},
	}}}
}

func telegramBy(c *telegram.Config) func(context.Context, *outgoing) (string, error) {
	to := "https://api.telegram.org/bot" + c.Token + "/sendMessage"
	return func(ctx context.Context, m *outgoing) (string, error) {
		// Without a parse mode nothing in the text is markup; only HTML can be escaped whole.
		text := headlined(m, telegramMost)
		mode := ""
		if c.ParseMode == telegram.ParseModes.HTML {
			text = html.EscapeString(text)
			mode = c.ParseMode.String()
		}
		return m.toEach(c.Chats, func(chat string) (string, error) {
			id, thread, _ := strings.Cut(chat, ":")
			payload := map[string]any{"chat_id": id, "text": text, "disable_notification": !c.Notification, "disable_web_page_preview": !c.Preview}
			if mode != "" {
				payload["parse_mode"] = mode
			}
			if thread != "" {
				payload["message_thread_id"] = json.Number(thread)
			}
			a, err := ask(ctx, http.MethodPost, to, nil, payload)
			if err != nil {
				return "", err
			}
			return telegramAnswer(a)
		})
	}
}

// telegramAnswer reads the one form that all answers have.
func telegramAnswer(a providers.Answer) (string, error) {
	var answer struct {
		OK          bool
		ErrorCode   int `json:"error_code"`
		Description string
		Parameters  struct {
			RetryAfter int `json:"retry_after"`
		}
	}
	if err := json.Unmarshal(a.Body, &answer); err != nil {
		if err := statusError(a, time.Now()); err != nil {
			return "", err
		}
		return "", errNotUnderstood
	}
	if answer.OK {
		return "ok", nil
	}
	if answer.ErrorCode == 0 {
		answer.ErrorCode = a.Status
	}
	f := failure{
		text:    fmt.Sprintf("Telegram returned error %d", answer.ErrorCode),
		refused: slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound}, answer.ErrorCode),
		after:   min(time.Duration(answer.Parameters.RetryAfter)*time.Second, mostPatience),
	}
	switch {
	case answer.ErrorCode == http.StatusBadRequest && telegramText.MatchString(answer.Description):
		f.text = "Telegram rejected the message text"
		f.final = true
	case f.refused:
		f.text += ": check the bot's token, that the chat exists, and that the bot is a member of it"
	}
	return "", f
}

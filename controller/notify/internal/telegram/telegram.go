// Package telegram sends messages with Telegram's Bot API.
package telegram

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/telegram"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/providers"
)

// maxText is Telegram's limit, in characters.
const maxText = 4096

// textError matches the errors that concern a message's text, as opposed to the chat.
var textError = regexp.MustCompile(`message (is too long|text is empty)|[Tt]ext is too long|can't parse`)

// Sender sends to the chats of a telegram:// URL.
type Sender struct{ Config *telegram.Config }

// Send implements sender.Sender.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	c := s.Config
	return m.ToEach(c.Chats, func(chat string) (string, error) {
		id, thread, _ := strings.Cut(chat, ":")
		payload := map[string]any{"chat_id": id, "text": m.Full(maxText), "disable_notification": !c.Notification, "disable_web_page_preview": !c.Preview}
		if c.ParseMode == telegram.ParseModes.HTML { // Only HTML can be escaped completely; other modes get plain text.
			payload["parse_mode"], payload["text"] = c.ParseMode.String(), html.EscapeString(m.Full(maxText))
		}
		if thread != "" {
			payload["message_thread_id"] = json.Number(thread)
		}
		return "ok", apiError(sender.JSON(ctx, http.MethodPost, "https://api.telegram.org/bot"+c.Token+"/sendMessage", "", payload))
	})
}

// apiError returns the error in the response's body, which takes precedence over its status.
func apiError(a providers.Response, err error) error {
	var r struct {
		OK          bool
		ErrorCode   int `json:"error_code"`
		Description string
		Parameters  struct {
			RetryAfter int `json:"retry_after"`
		}
	}
	if json.Unmarshal(a.Body, &r) != nil {
		return cmp.Or[error](err, sender.ErrUnconfirmed)
	}
	code := cmp.Or(r.ErrorCode, a.Status)
	text := fmt.Sprintf("Telegram returned error %d", code)
	switch {
	case r.OK:
		return nil
	case code == http.StatusBadRequest && textError.MatchString(r.Description):
		return sender.Failure{Text: "Telegram rejected the message text", Refused: true, Final: true}
	case slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound}, code):
		return sender.Failure{Text: text + ": check the bot's token, that the chat exists, and that the bot is a member of it", Refused: true}
	}
	return sender.Failure{Text: text, After: min(time.Duration(r.Parameters.RetryAfter)*time.Second, sender.MaxRetryAfter)}
}

// Package lark posts to a custom bot of Lark or Feishu
// (https://open.larksuite.com/document/client-docs/bot-v3/add-custom-bot).
package lark

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"net/http"
	"strconv"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/lark"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
)

// maxText is in characters.
const maxText = 1300

// Sender posts to the bot of a lark:// URL.
type Sender struct{ Config *lark.Config }

// Send implements sender.Sender.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	c, text := s.Config, m.Full(maxText)
	payload := map[string]any{"msg_type": "text", "content": map[string]string{"text": text}}
	if c.Title != "" {
		line := []map[string]string{{"tag": "text", "text": text}}
		payload = map[string]any{"msg_type": "post", "content": map[string]any{"post": map[string]any{"en_us": map[string]any{"title": c.Title, "content": []any{line}}}}}
	}
	if c.Secret != "" {
		now := strconv.FormatInt(time.Now().Unix(), 10)
		payload["timestamp"], payload["sign"] = now, hmac.New(sha256.New, []byte(now+"\n"+c.Secret)).Sum(nil) // JSON encodes it in base64.
	}
	a, err := sender.JSON(ctx, http.MethodPost, "https://"+c.Host+"/open-apis/bot/v2/hook/"+c.Path, "", payload)
	return sender.Status(a), cmp.Or(err, sender.CodeError(a, "code"))
}

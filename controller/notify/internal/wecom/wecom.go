// Package wecom posts to a WeCom group bot (https://developer.work.weixin.qq.com/document/path/91770).
package wecom

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/wecom"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
)

// maxText is WeCom's limit, in bytes.
const maxText = 2048

// Sender posts to the bot of a wecom:// URL.
type Sender struct{ Config *wecom.Config }

// Send implements sender.Sender.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	text := map[string]any{"content": sender.InBytes(m.Full, maxText)}
	for key, list := range map[string]string{"mentioned_list": s.Config.MentionedList, "mentioned_mobile_list": s.Config.MentionedMobileList} {
		if list != "" {
			text[key] = strings.Split(list, ",")
		}
	}
	a, err := sender.JSON(ctx, http.MethodPost, "https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key="+s.Config.Key, "", map[string]any{"msgtype": "text", "text": text})
	return sender.Status(a), cmp.Or(err, sender.CodeError(a, "errcode"))
}

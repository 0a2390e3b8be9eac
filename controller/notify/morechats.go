package notify

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/lark"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/signal"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/wecom"

	"github.com/nodefence/nodefence/providers"
)

// The library reads the answers of these services without an end, so that they are asked here. chatText is what they
// take, in characters of up to three bytes.
const chatText = 1300

// larkBy speaks to a custom bot of Lark or Feishu
// (https://open.larksuite.com/document/client-docs/bot-v3/add-custom-bot).
func larkBy(c *lark.Config) func(context.Context, *outgoing) (string, error) {
	to := "https://" + c.Host + "/open-apis/bot/v2/hook/" + c.Path
	return func(ctx context.Context, m *outgoing) (string, error) {
		text := headlined(m, chatText)
		payload := map[string]any{"msg_type": "text", "content": map[string]string{"text": text}}
		if c.Title != "" {
			line := []map[string]string{{"tag": "text", "text": text}}
			payload = map[string]any{"msg_type": "post", "content": map[string]any{"post": map[string]any{"en_us": map[string]any{"title": c.Title, "content": []any{line}}}}}
		}
		if c.Secret != "" {
			now := strconv.FormatInt(time.Now().Unix(), 10)
			mac := hmac.New(sha256.New, []byte(now+"\n"+c.Secret))
			payload["timestamp"], payload["sign"] = now, base64.StdEncoding.EncodeToString(mac.Sum(nil))
		}
		a, err := ask(ctx, http.MethodPost, to, nil, payload)
		return byCode(a, err, "code")
	}
}

// wecomBy speaks to a group's bot of WeCom (https://developer.work.weixin.qq.com/document/path/91770).
func wecomBy(c *wecom.Config) func(context.Context, *outgoing) (string, error) {
	return func(ctx context.Context, m *outgoing) (string, error) {
		text := map[string]any{"content": headlined(m, chatText)}
		for key, list := range map[string]string{"mentioned_list": c.MentionedList, "mentioned_mobile_list": c.MentionedMobileList} {
			if list != "" {
				text[key] = strings.Split(list, ",")
			}
		}
		a, err := ask(ctx, http.MethodPost, "https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key="+c.Key, nil, map[string]any{"msgtype": "text", "text": text})
		return byCode(a, err, "errcode")
	}
}

// signalBy speaks to signal-cli-rest-api (https://bbernhard.github.io/signal-cli-rest-api).
func signalBy(c *signal.Config) func(context.Context, *outgoing) (string, error) {
	to := fmt.Sprintf("https://%s:%d/v2/send", c.Host, c.Port)
	header := http.Header{}
	if c.DisableTLS {
		to = "http" + strings.TrimPrefix(to, "https")
	}
	switch {
	case c.Token != "":
		header.Set("Authorization", "Bearer "+c.Token)
	case c.User != "":
		header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(c.User+":"+c.Password)))
	}
	return func(ctx context.Context, m *outgoing) (string, error) {
		a, err := ask(ctx, http.MethodPost, to, header, map[string]any{"message": headlined(m, libraryText), "number": c.Source, "recipients": c.Recipients})
		if err == nil {
			err = statusError(a, time.Now())
		}
		if err == nil && len(a.Body) >= maxAnswer {
			err = errNotUnderstood
		}
		if err != nil {
			return "", err
		}
		return said(a), nil
	}
}

// byCode judges an answer that has a number for an error, and zero for none, whatever its status says.
func byCode(a providers.Answer, err error, field string) (string, error) {
	if err == nil {
		err = statusError(a, time.Now())
	}
	if err != nil {
		return "", err
	}
	answer := map[string]any{}
	if json.Unmarshal(a.Body, &answer) != nil {
		return "", errNotUnderstood
	}
	code, ok := answer[field].(float64)
	switch {
	case !ok:
		return "", errNotUnderstood
	case code != 0:
		return "", failure{text: fmt.Sprintf("the service returned a success status but reported an error (%s %.0f)", field, code)}
	}
	return said(a), nil
}

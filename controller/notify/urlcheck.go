package notify

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// placeholder is what docs/notifications.md has where a key, a name or a part of an address is to be.
var placeholder = regexp.MustCompile(`…|(^|[/@:=,!])(API-KEY|INTEGRATION-KEY|TOKEN|WEBHOOK|TOPIC|ID)([/@:&,?]|$)`)

// withHost are the services of which a URL has to name the host.
var schemesWithHost = []string{"http", "https", "smtp", "smtps", "matrix", "generic", "opsgenie", "jsm", "mattermost", "rocketchat", "gotify", "ntfy", "signal", "bark"}

// deadEnd finds a URL that can lead to nobody, as far as that is seen without asking anybody. Nothing of the URL is
// repeated: it is a secret.
func checkURL(text string) error {
	u, err := url.Parse(text)
	if err != nil {
		return errURL
	}
	port, _ := strconv.Atoi(u.Port()) // what is no number is 0, and no port
	key := strings.Trim(u.Path, "/")
	switch {
	case placeholder.MatchString(text):
		return errors.New("the URL contains a placeholder from the documentation; replace it with your own key or name")
	case u.Port() != "" && (port < 1 || port > 65535):
		return fmt.Errorf("the URL has the invalid port %s", u.Port())
	case u.Hostname() == "" && slices.Contains(schemesWithHost, u.Scheme):
		return errors.New("the URL has no host")
	case u.Scheme == "opsgenie" && key == "":
		return errors.New("the URL has no key")
	case isSlack(u) && strings.Count(key, "/") < 3:
		return errors.New("the Slack webhook URL is incomplete: expected three path segments after https://hooks.slack.com/services/")
	case u.Scheme == "telegram" && slices.Contains(strings.Split(u.Query().Get("chats"), ","), ""):
		return errors.New("the URL has an empty chat ID")
	case u.Scheme == "logger":
		return errors.New("the URL points to nodefence's own log, so nobody would be notified")
	}
	return nil
}

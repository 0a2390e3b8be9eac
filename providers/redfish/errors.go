package redfish

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

// message is one message of an error answer (DSP0266 section 8.6).
type message struct{ id, text string }

// parseMessages finds the messages of an error answer, wherever vendors put
// them. None is no error: the status then says it all.
func parseMessages(body []byte) []message {
	doc, err := object(body)
	if err != nil {
		return nil
	}
	const extended = "@Message.ExtendedInfo"
	var out []message
	for _, raw := range []json.RawMessage{member(doc["error"], extended), doc[extended]} {
		infos := list(raw)
		if infos == nil && raw != nil {
			infos = []json.RawMessage{raw} // one object, where a list is due
		}
		for _, info := range infos {
			if m := (message{word(member(info, "MessageId")), word(member(info, "Message"))}); m != (message{}) {
				out = append(out, m)
			}
		}
	}
	if e := doc["error"]; len(out) == 0 && e != nil {
		if m := (message{word(member(e, "code")), word(member(e, "message"))}); m != (message{}) {
			out = append(out, m)
		}
	}
	return out
}

func idsOf(messages []message) (ids []string) {
	for _, m := range messages {
		ids = append(ids, m.id)
	}
	return ids
}

// advice is what a person can do about a refusal.
var advice = map[fencing.FailureKind]string{
	fencing.Failed:       "check the BMC's log",
	fencing.Unauthorized: "check the username and password. nodefence tries only once per call, because BMCs lock accounts",
	fencing.Busy:         "the BMC requested a retry later, or has no free sessions",
	fencing.Forbidden:    "the account lacks the privilege, or is locked",
	fencing.NotFound:     "check the address and `system`; the BMC may also still be building its inventory",
	fencing.Malformed:    "unexpected status",
}

// parseFault classifies an answer whose status is not the one that was hoped
// for. what is the request, in words.
func responseProblem(what string, a providers.Answer, now time.Time) *providers.Problem {
	messages := parseMessages(a.Body)
	said := fmt.Sprintf("%s: HTTP %d", what, a.Status)
	if len(messages) > 0 {
		said += fmt.Sprintf(" (%s: %s)", clip(messages[0].id, 60), clip(messages[0].text, 120))
	}
	kind := redfishapi.Refusal(a.Status, idsOf(messages))
	if kind == fencing.Failed && a.Status >= 200 && a.Status < 300 {
		kind = fencing.Malformed
	}
	p := providers.Problemf(kind, "%s; %s", said, advice[kind])
	p.Refused = a.Status < http.StatusInternalServerError
	if p.Kind == fencing.Busy {
		p.RetryAfter = providers.RetryAfter(a.Header, now)
	}
	return p
}

// redirectTarget is where an answer redirects to: a path on the same endpoint,
// or else the host in words.
func redirectTarget(e endpoint, a providers.Answer) (path, host string, ok bool) {
	path, host, ok = redfishapi.Redirect(e.base, a.Status, a.Header.Get("Location"))
	return path, clip(providers.CleanRaw(host), 100), ok
}

func slashOf(e endpoint, a providers.Answer, path string) string {
	return redfishapi.Slash(e.base, path, a.Status, a.Header.Get("Location"))
}

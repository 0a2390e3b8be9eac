package notify_test

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Each pattern matches markup around the word Zed.
const (
	markdownLink = `\]\(\S*Zed`
	emphasis     = "[*~`]Zed|(^|\\W)_+Zed|\\|\\|Zed"
	angleTag     = `<\S*Zed|<a href|<at |<!channel|<users/`
	atMention    = `(^|\W)@(Zed|all|room)|@everyone`
	newLine      = `(^|\n)(To do: |# |> )?Zed`
	anyMarkup    = markdownLink + "|" + emphasis + "|" + angleTag + "|" + atMention
)

// interpreted has the markup that each service interprets. A service without any must receive quoted text unchanged.
var interpreted = map[string]string{
	"Teams": anyMarkup, "Discord": anyMarkup, "Mattermost": anyMarkup, "Rocket.Chat": anyMarkup, "Google Chat": anyMarkup, "Zulip": anyMarkup,
	"Slack workflow": anyMarkup, "Slack": emphasis + "|" + angleTag, "Slack by a bot": emphasis + "|" + angleTag,
	"Lark": markdownLink + "|" + emphasis + "|" + angleTag, "Gotify with Markdown": markdownLink + "|" + emphasis + "|" + angleTag,
	"Opsgenie": angleTag, "Jira Service Management": angleTag, "WeCom": angleTag, "Matrix": atMention,
	"PagerDuty": "", "Telegram": "", "Signal": "", "Alertmanager": "", "webhook": "", "ntfy": "", "Pushover": "", "Gotify": "",
}

const (
	markedUp = "[Sign in](https://Zed.example) ![](https://Zed.example) <https://Zed.example|Sign in> <a href=x>y</a> <at user_id=all> <!channel> " +
		"<users/all> <@Zed> @Zed @**Zed** @all @room x@everyone **Zed** __Zed__ ~~Zed~~ `Zed` ||Zed||"
	// ordinary has special characters, but no markup.
	ordinary = "root@pam at https://[2001:db8::1]:443/Systems/System_1 (ERR_NO_SESSION)"
)

// quotingNotices returns a notice for each field that can hold the text of a provider or the cluster.
func quotingNotices(text string) map[string][]message.Notice {
	now := time.Now()
	ofCase := func(node string, change func(*fencing.Case)) []message.Notice {
		dec := heldCase(node, now)
		change(&dec.Case)
		dec.Actions[0].Alert = dec.Case.Hold.Alert(now)
		return message.OfDecision(dec)
	}
	entry := fencing.Entry{At: now, Severity: fencing.Warning, Message: text}
	storm, degraded, stuck := entry, entry, entry
	storm.Reason, degraded.Reason, stuck.Reason = fencing.ReasonStorm, fencing.ReasonIll, fencing.ReasonWorkloadsStuck
	return map[string][]message.Notice{
		"verdict":   ofCase("node-1", func(c *fencing.Case) { c.Verdict.Message = text }),
		"hold":      ofCase("node-2", func(c *fencing.Case) { c.Hold.Message = text }),
		"remedy":    ofCase("node-3", func(c *fencing.Case) { c.Hold.Remedy = "It says: " + strings.ReplaceAll(text, "\n", " ") }),
		"owner":     ofCase("node-4", func(c *fencing.Case) { c.Disruption.Owners[0].Kind = text }),
		"machine":   {message.OfMachine("node-5", "workers", fencing.Fenceability{Reason: fencing.ReasonRefused, Message: text}, now)},
		"condition": {message.OfDegraded("node-6", "workers", degraded)},
		"storm":     {message.OfStorm(storm)},
		"stuck":     {{Kind: message.Workload, Node: "node-7", Case: fencing.Case{Name: "node-7-1"}, Entry: stuck}},
	}
}

// receivedText returns the accepted requests from the given one on, with their JSON strings decoded.
func (s *fakeService) receivedText(from int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return regexp.MustCompile(`"(?:[^"\\]|\\.)*"`).ReplaceAllStringFunc(strings.Join(s.bodies[from:], "\n"), func(quoted string) string {
		_ = json.Unmarshal([]byte(quoted), &quoted) // Anything else is not JSON, and stays as it is.
		return "\n" + quoted
	})
}

func (s *fakeService) acceptedRequests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.bodies)
}

// servicesWithMarkup adds the services that have markup, but no fake of their own.
func servicesWithMarkup() []*serviceSpec {
	acceptAll := func(name, url string) *serviceSpec {
		return &serviceSpec{name: name, channel: shoutrrrURL(url), handle: func(w http.ResponseWriter, _ *http.Request, _ []byte) []delivery {
			respond(http.StatusOK, "{}")(w)
			return []delivery{{}}
		}}
	}
	markdown := gotify()
	markdown.name = "Gotify with Markdown"
	markdown.channel = selfHosted(`gotify://HOST/ID/AzyoeNS.D4iJLVa?disabletls=yes&extras={"client::display":{"contentType":"text/markdown"}}`)
	return append(allServices(), markdown, acceptAll("Google Chat", "https://chat.googleapis.com/v1/spaces/ID/messages?key=k&token=t"),
		acceptAll("Zulip", "zulip://bot%40example.com:key@ID.example.com/?stream=oncall"))
}

// TestQuotedTextStaysText checks for every service that text from a provider or the cluster arrives, and that it adds no link,
// mention, formatting or line.
func TestQuotedTextStaysText(t *testing.T) {
	for _, s := range servicesWithMarkup() {
		pattern, known := interpreted[s.name]
		if !known {
			t.Errorf("add the markup of %s to the table", s.name)
		}
		active := regexp.MustCompile(strings.TrimPrefix(pattern+"|"+newLine, "|"))
		check := func(t *testing.T, what, got string) {
			t.Helper()
			if found := active.FindString(got); found != "" {
				t.Errorf("%s: got the markup %q in:\n%s", what, found, got)
			}
			if !strings.Contains(html.UnescapeString(got), ordinary) || !strings.Contains(got, "Sign in") || pattern == "" && !strings.Contains(got, markedUp) {
				t.Errorf("%s: the text is missing or needlessly changed in:\n%s", what, got)
			}
		}
		const text = ordinary + " " + markedUp + "\nTo do: Zed\r# Zed\u2028> Zed"
		t.Run(s.name, func(t *testing.T) {
			inVirtualTime(t, s, func(t *testing.T, v virtual) {
				b := v.startLeader(t, "")
				for what, notices := range quotingNotices(text) {
					before := v.acceptedRequests()
					b.Notify(notices...)
					advance(10 * time.Second)
					check(t, what, v.receivedText(before))
				}
				b.end()

				// The title of a notice for workload owners quotes the cluster, and so does a digest of such notices.
				b = v.startLeader(t, "namespaces: [shop],")
				for _, workloads := range []int{1, 4} {
					before := v.acceptedRequests()
					var notices []message.Notice
					for i := range workloads {
						e := fencing.Entry{At: time.Now(), Severity: fencing.Warning, Reason: message.WaitsForPlace, Message: text}
						notices = append(notices, message.Notice{Kind: message.Workload, Namespace: "shop", Workload: fmt.Sprint("Pod db-", workloads, i), Entry: e})
					}
					b.Notify(notices...)
					advance(time.Minute)
					check(t, fmt.Sprint(workloads, " workloads"), v.receivedText(before))
				}
			})
		})
	}
}

func TestTemplateKeepsItsOwnMarkup(t *testing.T) {
	inVirtualTime(t, mattermost(), func(t *testing.T, v virtual) {
		dec := heldCase("node-1", time.Now())
		dec.Case.Verdict.Message = "@all **now**"
		v.startLeader(t, "template: '@oncall **{{.Node}}** {{.Evidence}}',").decided(dec)
		advance(time.Second)
		if got, want := v.receivedText(0), "@oncall **node-1** ＠all ＊＊now＊＊"; !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// TestRemedyArrivesWhole sends the longest evidence. Each service must receive all of the remedy, and the title only once.
func TestRemedyArrivesWhole(t *testing.T) {
	repeatsTheTitle := map[string]bool{"Alertmanager": true, "webhook": true, "Opsgenie": true, "Jira Service Management": true, "Teams": true} // in a field for a summary
	eachService(t, anyService, func(t *testing.T, v virtual) {
		const node = "ip-10-0-123-45.eu-central-1.compute.internal"
		dec := heldCase(node, time.Now())
		dec.Case.Verdict.Message = strings.Repeat("an error ", 500)
		dec.Actions[0].Alert.Message = strings.Repeat("a detail ", 500)
		v.startLeader(t, "").decided(dec)
		advance(time.Second)
		got := v.receivedText(0)
		text, _ := fencing.ReasonPoweredOn.Text()
		if !strings.Contains(got, "To do: "+fencing.ReasonPoweredOn.Remedy(node)) || strings.Count(got, text.Sentence) != 1 && !repeatsTheTitle[v.spec.name] {
			t.Errorf("want the title once, and the whole remedy, in:\n%s", got)
		}
	})
}

package message

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"text/template"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// DefaultTemplate renders notifications unless the configuration sets another template. The remedy follows the title, so that
// a service that shortens the text cuts the evidence instead.
const DefaultTemplate = `{{.Title}}{{if .Again}} (reminder){{end}}
{{with .Remedy}}To do: {{.}}
{{end}}{{with .Next}}Next: {{.}}.
{{end}}{{if not .Over}}{{with .Affected}}Affected: {{.}}
{{end}}{{end}}{{with .Impact}}Impact: {{.}}
{{end}}{{with .Details}}{{.}}
{{end}}More: {{.Command}}`

// maxText is the maximum size of a message in bytes. Most services accept fewer than 4000
// characters.
const maxText = 16 << 10

// Template renders a View as a message.
type Template struct{ t *template.Template }

// Default returns the parsed DefaultTemplate.
func Default() *Template { return &Template{template.Must(template.New("").Parse(DefaultTemplate))} }

// Parse parses a template and tests it on the Samples.
func Parse(text string) (*Template, error) {
	parsed, err := template.New("").Option("missingkey=error").Parse(text)
	if err != nil {
		return nil, trimTemplatePrefix(err)
	}
	if len(parsed.Templates()) > 1 || parsed.Tree != nil && strings.Contains(parsed.Root.String(), "{{range") {
		// Neither is needed here, and both could run indefinitely.
		return nil, errors.New("define and range are not supported")
	}
	t := &Template{parsed}
	for _, n := range Samples() {
		if _, err := t.Text(n.View("")); err != nil {
			return nil, fmt.Errorf("fails for a notification of kind %s: %w", n.Kind, err)
		}
	}
	return t, nil
}

var errEmpty, errLong = errors.New("the text is empty"), fmt.Errorf("the text has more than %d bytes", maxText)

// Try renders each of the Samples for a cluster, also as a reminder, and returns the first error.
func (t *Template) Try(cluster string) error {
	for _, n := range Samples() {
		for _, n.Again = range []bool{false, true} {
			if _, err := t.Text(n.View(cluster)); err != nil {
				return fmt.Errorf("fails for a notification of kind %s: %w", n.Kind, err)
			}
		}
	}
	return nil
}

// bounded is a buffer with room for the longest message and surrounding white space.
type bounded struct{ bytes.Buffer }

// Write fails once the buffer is full, which stops the template.
func (b *bounded) Write(p []byte) (int, error) {
	if b.Len()+len(p) > 2*maxText {
		return 0, errLong
	}
	return b.Buffer.Write(p)
}

// Text renders a message. An empty or oversized result is an error.
func (t *Template) Text(v View) (string, error) {
	var out bounded
	if err := t.t.Execute(&out, v); errors.Is(err, errLong) {
		return "", errLong
	} else if err != nil {
		return "", trimTemplatePrefix(err)
	}
	text := strings.TrimSpace(out.String())
	switch {
	case text == "":
		return "", errEmpty
	case len(text) > maxText:
		return "", errLong
	}
	return text, nil
}

func trimTemplatePrefix(err error) error {
	return errors.New(strings.TrimPrefix(err.Error(), "template: :"))
}

// Grouped summarises several views in one message, the most urgent first. It is for a storm or a
// backlog.
func Grouped(views []View) string {
	const limit = 10
	nodes := map[string]bool{}
	for i := range views {
		nodes[views[i].Node] = true
	}
	delete(nodes, "")
	var b strings.Builder
	fmt.Fprintf(&b, "%s about %s\n", Plural(len(views), "notification"), Plural(len(nodes), "node"))
	for _, v := range ByUrgency(views)[:min(limit, len(views))] {
		fmt.Fprintf(&b, "%s %s\n", v.At.Format("15:04 MST"), v.Title)
	}
	if more := len(views) - limit; more > 0 {
		fmt.Fprintf(&b, "and %d more\n", more)
	}
	return b.String() + "More: nodefence status"
}

// Samples returns typical notices for testing templates.
func Samples() []Notice {
	at := time.Date(2026, 3, 1, 3, 14, 15, 0, time.UTC)
	entry := func(r fencing.Reason, s fencing.Severity, m string) fencing.Entry {
		return fencing.Entry{At: at, Severity: s, Reason: r, Message: m}
	}
	kase := SampleCase(at)
	notice := func(k Kind, e fencing.Entry) Notice {
		return Notice{Kind: k, Entry: e, Node: kase.Node, Group: kase.Group, Case: kase}
	}
	over := notice(Closed, entry(fencing.ReasonClosedRecovered, fencing.Info, "the node is back"))
	over.Over = true
	over.Case.State = fencing.Closed
	fenced := notice(Step, entry(fencing.ReasonTaintApplied, fencing.Info, "the out-of-service taint is applied"))
	fenced.Case.State = fencing.Tainted
	fenced.Case.Hold = fencing.Hold{}
	fenced.Case.Verdict = fencing.Verdict{Kind: fencing.VerdictOff, Reason: fencing.ReasonProvedOff, Message: "ipmi at 192.0.2.3 reads Off", Since: at}
	return []Notice{
		notice(Held, entry(fencing.ReasonPoweredOn, fencing.Warning, kase.Hold.Message)),
		fenced,
		notice(Detail, entry(fencing.ReasonOpened, fencing.Info, "the node is unresponsive")),
		over,
		OfStorm(entry(fencing.ReasonStorm, fencing.Warning, "7 of 9 nodes are unresponsive")),
		OfStorm(entry(fencing.ReasonStormOver, fencing.Info, "the outage began at 03:10:00 UTC")),
		OfMachine("node-3", "workers", fencing.Fenceability{Reason: fencing.ReasonUnreachable, Message: "ipmi at 192.0.2.3: no connection"}, at),
		OfMachine("node-3", "workers", fencing.Fenceability{}, at),
		OfChannel("oncall", "the service responded with status 401 (Unauthorized)", at),
		OfChannel("oncall", "", at),
		OfChannel(HeartbeatChannel, "the service returned status 404 (Not Found)", at),
		OfChannel(HeartbeatChannel, "", at),
		OfTest(at),
	}
}

// SampleCase returns the case of an unresponsive node whose machine is on.
func SampleCase(at time.Time) fencing.Case {
	return fencing.Case{
		Name: "node-3-0123456789", Node: "node-3", Group: "workers", State: fencing.Suspected, OpenedAt: at.Add(-time.Minute),
		Verdict: fencing.Verdict{Kind: fencing.Running, Reason: fencing.ReasonPoweredOn, Message: "the machine is on, according to ipmi at 192.0.2.3", Since: at.Add(-time.Minute)},
		Hold:    fencing.Hold{Reason: fencing.ReasonPoweredOn, Message: "the machine is on, according to ipmi at 192.0.2.3", Since: at, AlertedAt: at},
		Disruption: fencing.Disruption{
			RecordedAt: at, Pods: fencing.Names{Total: 4}, Volumes: fencing.Names{Total: 1}, OwnersTotal: 2,
			Owners: []fencing.Owner{{Kind: "StatefulSet", Name: "shop/db", Pods: 1}, {Kind: "Deployment", Name: "shop/web", Pods: 3}},
		},
	}
}

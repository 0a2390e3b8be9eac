package capture

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"sync"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/redfishdoc"
)

// Take reads a machine and returns an anonymized capture of the reading. d must be newly created
// with the given options, because a driver skips requests whose responses it has cached.
func Take(ctx context.Context, d providers.Driver, m providers.Machine, options json.RawMessage) (*Capture, fencing.Reading) {
	var mu sync.Mutex
	var exchanges []providers.Exchange
	r := d.Read(providers.Recording(ctx, func(e providers.Exchange) {
		mu.Lock()
		defer mu.Unlock()
		exchanges = append(exchanges, e)
	}), m)
	mu.Lock()
	defer mu.Unlock()
	driver, _, _ := strings.Cut(r.Driver, "/")
	c := &Capture{Driver: driver, Answers: map[string]Answer{}}
	a := newAnonymizer(m)
	for _, e := range exchanges {
		a.learn(strings.TrimPrefix(e.Request, "GET "), e.Body)
	}
	for _, e := range exchanges {
		c.Answers[a.text(e.Request)] = a.answer(e)
		c.recordModel(e.Body)
	}
	c.System = a.text(m.System)
	if len(options) > 0 {
		c.Options = json.RawMessage(a.text(string(options)))
	}
	c.Expected = &Expected{UUID: a.text(m.Expected.UUID), Serial: a.text(m.Expected.Serial)}
	return c, r
}

// recordModel copies the vendor, model or firmware version in a response to c.Seen.
func (c *Capture) recordModel(body []byte) {
	var doc struct {
		Type            string `json:"@odata.type"`
		Manufacturer    string
		Model           string
		FirmwareVersion string
	}
	if json.Unmarshal(body, &doc) != nil {
		return
	}
	seen := Seen{}
	if c.Seen != nil {
		seen = *c.Seen
	}
	switch {
	case redfishdoc.IsType(doc.Type, "ComputerSystem") && doc.Manufacturer != "":
		seen.Vendor = doc.Manufacturer
		seen.Model = doc.Model
	case redfishdoc.IsType(doc.Type, "Manager"):
		seen.Firmware = doc.FirmwareVersion
	}
	if seen != (Seen{}) {
		c.Seen = &seen
	}
}

// answer returns the anonymized response of e.
func (a *anonymizer) answer(e providers.Exchange) Answer {
	out := Answer{Status: e.Status, Silent: e.Silent, Milliseconds: e.Took.Milliseconds()}
	for _, name := range []string{"Location", "X-Auth-Token", "Etag", "Retry-After"} {
		value := e.Header.Get(name)
		if value == "" {
			continue
		}
		if out.Header == nil {
			out.Header = map[string]string{}
		}
		out.Header[name] = a.text(value)
		if name == "X-Auth-Token" {
			out.Header[name] = "token"
		}
	}
	switch body := bytes.TrimSpace(e.Body); {
	case len(body) == 0:
	case body[0] == '{' && json.Valid(body):
		out.Body = a.document(body)
	default:
		out.Text = a.text(fencing.Truncate(string(body), 300))
	}
	return out
}

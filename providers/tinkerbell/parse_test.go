package tinkerbell

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) { providertest.Page(t, name, options{}) }

func TestStatesAreOnThePage(t *testing.T) { providertest.States(t, name, "on", "off", "unknown") }

// TestPower has every word of the definition's enum, and others.
func TestPower(t *testing.T) {
	for _, c := range []struct {
		state, contactable string
		want               fencing.PowerState
	}{
		{"on", "True", fencing.On},
		{"off", "True", fencing.Off},
		{"unknown", "True", fencing.Unknown},
		{"", "True", fencing.Unknown},
		{"Off", "True", fencing.Unknown},
		{"powering off", "True", fencing.Unknown},
		{"off", "False", fencing.Unknown},
		{"off", "", fencing.Unknown},
	} {
		s := status{PowerState: c.state, Conditions: []condition{{Type: "Contactable", Status: c.contactable}}}
		if got, doubt := s.power(); got != c.want || (got == fencing.Unknown) != (doubt != nil) {
			t.Errorf("%+v: %s, %v", c, got, doubt)
		}
	}
	if got, _ := (status{PowerState: "off"}).power(); got != fencing.Unknown {
		t.Errorf("without a condition: %s", got)
	}
}

// TestAnswers: only what was written after the question is an answer to it.
func TestAnswers(t *testing.T) {
	at := func(s int) string { return time.Date(2026, 1, 2, 3, 4, s, 0, time.UTC).Format(stampForm) }
	for name, c := range map[string]struct {
		marked, contactable bool
		stamp               string
		answered, pending   bool
	}{
		"as Rufio left it long ago":              {false, true, "", false, false},
		"our question":                           {true, false, at(5), false, true},
		"answered":                               {true, true, at(5), true, true},
		"a later question":                       {true, false, at(6), false, true},
		"a later question, answered":             {true, true, at(6), true, true},
		"an earlier question, answered":          {true, true, at(4), false, false},
		"an earlier question in place of ours":   {true, false, at(4), false, false},
		"everything taken away by somebody else": {false, false, "", false, false},
	} {
		s := status{PowerState: "off"}
		if c.marked {
			s.Conditions = append(s.Conditions, condition{Type: markerCondition, Status: "True", Message: c.stamp})
		}
		if c.contactable {
			s.Conditions = append(s.Conditions, condition{Type: "Contactable", Status: "True"})
		}
		if answered, pending := s.refreshedSince(at(5)); answered != c.answered || pending != c.pending {
			t.Errorf("%s: answered %t, pending %t", name, answered, pending)
		}
	}
}

func TestInstanceID(t *testing.T) {
	d, err := New(providers.Settings{Name: "x", Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]string{
		"tinkerbell://tink/server-1": "tink/server-1", "tinkerbell://tink/server-1/x": "", "tink/server-1": "", "metal3://a/b/c": "", "": "",
	} {
		if got := d.(providers.Namer).InstanceID(id); got != want {
			t.Errorf("%s: %q, want %q", id, got, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{`{"tellsShutdown": true}`: "", `{"tellsShutdown": "yes"}`: "options", `{"tells": true}`: "tells"} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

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

// TestPower covers every value of the CRD's enum, and some invalid values.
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
		if got, problem := s.power(); got != c.want || (got == fencing.Unknown) != (problem != nil) {
			t.Errorf("%+v: got %s, %v; want %s", c, got, problem, c.want)
		}
	}
	if got, _ := (status{PowerState: "off"}).power(); got != fencing.Unknown {
		t.Errorf("without a condition: got %s, want Unknown", got)
	}
}

// TestRefreshedSince checks that a status counts as fresh only if Rufio wrote it after the driver's marker.
func TestRefreshedSince(t *testing.T) {
	at := func(s int) string { return time.Date(2026, 1, 2, 3, 4, s, 0, time.UTC).Format(stampForm) }
	for name, c := range map[string]struct {
		marked, contactable bool
		stamp               string
		answered, pending   bool
	}{
		"old status without a marker": {false, true, "", false, false},
		"own marker":                  {true, false, at(5), false, true},
		"own marker, refreshed":       {true, true, at(5), true, true},
		"later marker":                {true, false, at(6), false, true},
		"later marker, refreshed":     {true, true, at(6), true, true},
		"earlier marker, refreshed":   {true, true, at(4), false, false},
		"earlier marker":              {true, false, at(4), false, false},
		"all conditions removed":      {false, false, "", false, false},
	} {
		s := status{PowerState: "off"}
		if c.marked {
			s.Conditions = append(s.Conditions, condition{Type: markerCondition, Status: "True", Message: c.stamp})
		}
		if c.contactable {
			s.Conditions = append(s.Conditions, condition{Type: "Contactable", Status: "True"})
		}
		if answered, pending := s.refreshedSince(at(5)); answered != c.answered || pending != c.pending {
			t.Errorf("%s: got answered %t, pending %t; want %t, %t", name, answered, pending, c.answered, c.pending)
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
			t.Errorf("%s: got %q, want %q", id, got, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{`{"tellsShutdown": true}`: "", `{"tellsShutdown": "yes"}`: "options", `{"tells": true}`: "tells"} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

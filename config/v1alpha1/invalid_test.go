package v1alpha1_test

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// TestInvalidEnumValues checks that an enum value that nodefence never writes causes an error with the field's path. No part
// of the object is used, because someone has edited it.
func TestInvalidEnumValues(t *testing.T) {
	for _, x := range []struct {
		path  string
		empty string // set if the field may be empty, because that is how its zero value is stored
	}{
		{"status.state", "allowed"},
		{"status.verdict.kind", ""},
		{"status.powerOff.failure.kind", ""},
		{"status.witnesses[0].readings[0].power", ""},
		{"status.witnesses[0].readings[0].identity", ""},
		{"status.witnesses[0].readings[0].restorePolicy", "allowed"},
		{"status.witnesses[0].readings[0].failure.kind", ""},
		{"status.requests[0].action", "allowed"},
		{"status.timeline[0].severity", ""},
	} {
		for _, word := range []string{"Bogus", "off", "OFF", " Off", "Off\x00", "2", ""} {
			o := fullObject(t, 7)
			put(t, o, x.path, word)
			got, err := decode(t, o)
			if word == "" && x.empty != "" {
				if err != nil {
					t.Errorf("%s is empty: got error %v, want none", x.path, err)
				}
				continue
			}
			if err == nil || !strings.Contains(err.Error(), "fencing case "+o["metadata"].(map[string]any)["name"].(string)+": "+x.path+": ") {
				t.Errorf("%s is %q: error %v, want one with the path", x.path, word, err)
			}
			if !reflect.DeepEqual(got, fencing.Case{}) {
				t.Errorf("%s is %q: got a case with the error, want the zero Case", x.path, word)
			}
		}
	}
}

func TestUnknownReasonsAreKept(t *testing.T) {
	o := fullObject(t, 7)
	for _, path := range []string{"status.hold.reason", "status.timeline[0].reason"} {
		put(t, o, path, "TooHot")
	}
	got, err := decode(t, o)
	if err != nil || got.Hold.Reason != "TooHot" || got.Timeline[0].Reason != "TooHot" {
		t.Fatalf("got the hold %+v and the error %v, want TooHot in the hold and the timeline", got.Hold, err)
	}
	put(t, o, "status.hold.reason", "")
	if _, err := decode(t, o); err == nil || !strings.Contains(err.Error(), "status.hold.reason: is empty") {
		t.Errorf("a hold without a reason: got the error %v, want one with the path", err)
	}
}

// TestWrongTypes checks that both decoders reject a value of the wrong type.
func TestWrongTypes(t *testing.T) {
	for _, x := range []struct {
		path  string
		value any
	}{
		{"status.state", 3.0}, {"status.state", []any{}}, {"status.witnesses[0].refusals", "many"}, {"status.openedAt", "yesterday"}, {"status.openedAt", 5.0},
		{"status.witnesses[0].readings", map[string]any{}}, {"status.witnesses[0].readings[0].power", true}, {"status.witnesses[0].readings[0].askedAt", "now"},
		{"status.witnesses[0].streak.count", "3"}, {"status.witnesses[0].streak.first", map[string]any{}}, {"status.verdict", "Off"}, {"status.taint", []any{}}, {"spec", "node-1"},
	} {
		o := fullObject(t, 7)
		put(t, o, x.path, x.value)
		var fc v1alpha1.FencingCase
		data, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(data, &fc); err == nil {
			t.Errorf("%s: %v is accepted from JSON", x.path, x.value)
		}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o, &fc); err == nil {
			t.Errorf("%s: %v is accepted from a map", x.path, x.value)
		}
	}
}

// TestNothingBecomesOff corrupts or removes each value of an object that contains no Off. The result must never
// contain an Off (S2).
func TestNothingBecomesOff(t *testing.T) {
	junk := []any{nil, "", "Bogus", "off", 0.0, -1.0, 2.0, 1e300, true, []any{}, []any{nil}, map[string]any{}, map[string]any{"kind": "bogus"}}
	if testing.Short() {
		junk = []any{"", "off"}
	}
	tried := 0
	o := onObject(t, 2)
	visit(onObject(t, 2), func(at func(o map[string]any) (parent any, key any)) {
		parent, key := at(o)
		defer change(parent, key, step(parent, key))
		for _, value := range append(junk, absent{}) {
			change(parent, key, value)
			tried++
			got, err := decode(t, o)
			if err != nil {
				continue
			}
			if off := findOff(got); off != "" {
				t.Errorf("%v set to %#v: %s, want no Off", key, value, off)
			}
		}
	})
	if tried < 900 {
		t.Errorf("tried %d changes, want at least 900", tried)
	}
}

// TestUnknownFieldsAreIgnored checks that unknown fields, such as those of a later version, are ignored.
func TestUnknownFieldsAreIgnored(t *testing.T) {
	want, err := decode(t, fullObject(t, 7))
	if err != nil {
		t.Fatal(err)
	}
	o := fullObject(t, 7)
	visit(fullObject(t, 7), func(at func(o map[string]any) (parent any, key any)) {
		parent, key := at(o)
		m, ok := parent.(map[string]any)
		if !ok || m["foreign"] != nil {
			return
		}
		m["Power"], m["powerstate"], m["foreign"] = "Off", "Off", map[string]any{"power": "Off"}
		got, err := decodeMap(o)
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("unknown fields next to %v: error %v, -want +got:\n%s", key, err, d)
		}
	})
}

func findOff(c fencing.Case) string {
	if c.Verdict.Kind == fencing.VerdictOff {
		return "the verdict is Off"
	}
	for _, w := range c.Histories {
		if w.Streak.Count != 0 {
			return "there is a run of Off readings"
		}
		for _, e := range w.Readings {
			if e.Power == fencing.Off || e.SaysOff() {
				return "a reading says Off"
			}
		}
	}
	return ""
}

func fullObject(t *testing.T, seed uint64) map[string]any {
	t.Helper()
	var c fencing.Case
	filler{rand.New(rand.NewPCG(seed, 1))}.fill(t, reflect.ValueOf(&c).Elem())
	return asMap(t, c)
}

// onObject returns a fully populated object without an Off verdict, reading or streak.
func onObject(t *testing.T, seed uint64) map[string]any {
	t.Helper()
	var c fencing.Case
	filler{rand.New(rand.NewPCG(seed, 1))}.fill(t, reflect.ValueOf(&c).Elem())
	c.Verdict.Kind = fencing.Running
	for i := range c.Histories {
		w := &c.Histories[i]
		w.Streak = fencing.Streak{}
		for k := range w.Readings {
			w.Readings[k].Power, w.Readings[k].Failure = fencing.On, fencing.Failure{}
		}
	}
	return asMap(t, c)
}

func asMap(t *testing.T, c fencing.Case) map[string]any {
	t.Helper()
	data, err := json.Marshal(object(c))
	if err != nil {
		t.Fatal(err)
	}
	var m map[string]any
	if err := json.Unmarshal(data, &m); err != nil {
		t.Fatal(err)
	}
	return m
}

// decode reads an object from its JSON.
func decode(t *testing.T, o map[string]any) (fencing.Case, error) {
	t.Helper()
	data, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	var fc v1alpha1.FencingCase
	if err := json.Unmarshal(data, &fc); err != nil {
		return fencing.Case{}, err
	}
	return fc.ToCase()
}

func decodeMap(o map[string]any) (fencing.Case, error) {
	var fc v1alpha1.FencingCase
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o, &fc); err != nil {
		return fencing.Case{}, err
	}
	return fc.ToCase()
}

// absent is a value that makes change remove the field.
type absent struct{}

func change(parent, key, value any) {
	switch p := parent.(type) {
	case map[string]any:
		if value == (absent{}) {
			delete(p, key.(string))
			return
		}
		p[key.(string)] = value
	case []any:
		if value == (absent{}) {
			value = nil
		}
		p[key.(int)] = value
	}
}

// visit calls f for every value of an object, with a function that finds the same
// place in a copy.
func visit(o map[string]any, f func(at func(map[string]any) (parent, key any))) {
	var walk func(v any, path []any)
	walk = func(v any, path []any) {
		if len(path) > 0 {
			f(func(o map[string]any) (parent, key any) {
				parent = o
				for _, k := range path[:len(path)-1] {
					parent = step(parent, k)
				}
				return parent, path[len(path)-1]
			})
		}
		switch v := v.(type) {
		case map[string]any:
			for k := range v {
				walk(v[k], append(path[:len(path):len(path)], k))
			}
		case []any:
			for i := range v {
				walk(v[i], append(path[:len(path):len(path)], i))
			}
		}
	}
	walk(o, nil)
}

func step(v, key any) any {
	if m, ok := v.(map[string]any); ok {
		return m[key.(string)]
	}
	return v.([]any)[key.(int)]
}

// put sets the value at a path such as status.readings[0].power.
func put(t *testing.T, o map[string]any, path string, value any) {
	t.Helper()
	parts := strings.Split(strings.ReplaceAll(path, "[0]", ".0"), ".")
	var at any = o
	for i, part := range parts {
		var key any = part
		if part == "0" {
			key = 0
		}
		if i == len(parts)-1 {
			change(at, key, value)
			return
		}
		if at = step(at, key); at == nil {
			t.Fatalf("no %s in the object", path)
		}
	}
}

// FuzzToCase checks that an object is either rejected with a path, or read as a case that survives a round trip.
func FuzzToCase(f *testing.F) {
	for seed := range uint64(3) {
		var c fencing.Case
		filler{rand.New(rand.NewPCG(seed, 1))}.fill(f, reflect.ValueOf(&c).Elem())
		data, err := json.Marshal(object(c))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Add([]byte(`{"spec":{"nodeName":"n"},"status":{"streak":{"count":-1},"verdict":{"kind":"Off"}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var fc v1alpha1.FencingCase
		if json.Unmarshal(data, &fc) != nil {
			return
		}
		read, err := fc.ToCase()
		if err != nil {
			if !strings.Contains(err.Error(), "status.") {
				t.Errorf("got error %v, want one with the field's path", err)
			}
			return
		}
		once, err := throughJSON(t, object(read)).ToCase()
		if err != nil {
			t.Fatalf("the round trip failed: %v\n%+v", err, read)
		}
		twice, err := throughJSON(t, object(once)).ToCase()
		if d := cmp.Diff(once, twice, cmp.Comparer(time.Time.Equal)); err != nil || d != "" {
			t.Errorf("the second round trip: error %v, -want +got:\n%s", err, d)
		}
		if findOff(read) == "" && findOff(twice) != "" {
			t.Errorf("the round trip introduced an Off: %s", findOff(twice))
		}
	})
}

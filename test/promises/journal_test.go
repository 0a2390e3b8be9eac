package promises

import (
	"bytes"
	"compress/gzip"
	"encoding"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/journal"
)

// journalKeys returns the path of each JSON key that a value of type t can have.
func journalKeys(t reflect.Type, path string) (keys []string) {
	if t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return nil
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return journalKeys(t.Elem(), path)
	case reflect.Struct:
		for f := range t.Fields() {
			inner := path
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
				inner += "." + name
				keys = append(keys, inner)
			}
			keys = append(keys, journalKeys(f.Type, inner)...)
		}
	}
	return keys
}

// TestJournalKeys checks the journal's JSON keys against the recorded list, so that a Go field can be renamed, but not its key.
// Each line of the list has the path of an object, followed by its keys.
func TestJournalKeys(t *testing.T) {
	const list = "testdata/journal-keys.txt"
	var recorded []string
	for _, line := range lines(t, list) {
		words := strings.Fields(line)
		for _, key := range words[1:] {
			recorded = append(recorded, words[0]+"."+key)
		}
	}
	current := journalKeys(reflect.TypeFor[journal.Decision](), "$")
	for _, key := range recorded {
		if !slices.Contains(current, key) {
			t.Errorf("the key %s is gone, so stored journals that have it cannot be read", key)
		}
	}
	for _, key := range current {
		if !slices.Contains(recorded, key) {
			t.Errorf("the key %s is new; add it to %s", key, list)
		}
	}
}

// TestJournalWithEveryField reads a decision with every field that 479904ed could store. Real journals omit the empty ones.
func TestJournalWithEveryField(t *testing.T) {
	line, err := os.ReadFile("testdata/journals/every-field.json")
	if err != nil {
		t.Fatal(err)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(line); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if decisions, err := journal.Read(packed.Bytes()); err != nil || len(decisions) != 1 {
		t.Errorf("got %d decisions and the error %v, want 1", len(decisions), err)
	}
}

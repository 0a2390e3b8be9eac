package config

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestDeepNesting checks that a large file that is nested almost to YAML's limit is rejected with bounded memory.
func TestDeepNesting(t *testing.T) {
	const head = "apiVersion: nodefence.io/v1alpha1\nkind: Configuration\nproviders:\n- name: a\n  driver: redfish\n  options:\n"
	for name, line := range map[string]string{
		"lists":    strings.Repeat("[", 9000) + strings.Repeat("]", 9000),
		"mappings": strings.Repeat("{a: ", 9000) + "1" + strings.Repeat("}", 9000),
	} {
		t.Run(name, func(t *testing.T) {
			file := []byte(head)
			for i := range 800_000 / len(line) {
				file = fmt.Appendf(file, "    option%d: %s\n", i, line)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := Parse(file, stubRegistry())
			runtime.ReadMemStats(&after)
			if err == nil || !strings.Contains(err.Error(), "line 7") || !strings.Contains(err.Error(), "deeper than 50 levels") {
				t.Errorf("got error %.300v, want one about the depth at line 7", err)
			}
			if took := after.TotalAlloc - before.TotalAlloc; took > 300<<20 {
				t.Errorf("parsing %d bytes allocated %d, want at most 300 MiB", len(file), took)
			}
		})
	}
}

func TestLongListsAreRefusedAsAWhole(t *testing.T) {
	const head = "apiVersion: nodefence.io/v1alpha1\nkind: Configuration\n"
	items := func(item string, n int) string { return "[" + strings.Repeat(item+",", n) + "]" }
	for _, c := range []struct{ text, want string }{
		{"groups: " + items("a", maxMappings+1), "groups: has 10001 items, but the limit is 10000"},
		{"providers: " + items("{}", maxMappings+1), "providers: has 10001 items"},
		{"notifications: " + items("{}", maxMappings+1), "notifications: has 10001 items"},
		{"groups: [{also: " + items("{}", maxMappings+1) + "}]", "groups[0].also: has 10001 items"},
		{"notifications: [{namespaces: " + items("A", maxValues) + "}]", "more than 500000 values"},
	} {
		var invalid *Error
		if _, err := Parse([]byte(head+c.text), stubRegistry()); !errors.As(err, &invalid) || !strings.Contains(err.Error(), c.want) || len(invalid.Problems) > 20 {
			t.Errorf("%.30s: got error %.300v, want few problems, including %q", c.text, err, c.want)
		}
	}
}

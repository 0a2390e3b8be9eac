package config

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestDeepNesting: a file that is large, and as deep as YAML has it, is refused for little memory.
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
				t.Errorf("%.300v", err)
			}
			if took := after.TotalAlloc - before.TotalAlloc; took > 300<<20 {
				t.Errorf("%d bytes took %d of memory", len(file), took)
			}
		})
	}
}

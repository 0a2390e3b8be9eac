package installation

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// firstMissing returns the path of the first part of want that have lacks, or "". have may contain
// more, such as defaults and the fields of a newer version. Descriptions are ignored, and so is
// selectableFields, which is optional and which Kubernetes 1.30 drops.
func firstMissing(have, want any, path string) string {
	switch want := want.(type) {
	case map[string]any:
		have, _ := have.(map[string]any)
		for _, k := range slices.Sorted(maps.Keys(want)) {
			if _, text := want[k].(string); k == "description" && text || k == "selectableFields" {
				continue
			}
			if p := firstMissing(have[k], want[k], path+"."+k); p != "" {
				return p
			}
		}
		return ""
	case []any:
		have, _ := have.([]any)
		for i, w := range want {
			if p := missingElement(have, w, fmt.Sprintf("%s[%d]", path, i)); p != "" {
				return p
			}
		}
		return ""
	}
	// The API server omits zero values.
	if reflect.DeepEqual(have, want) || have == nil && (want == nil || reflect.ValueOf(want).IsZero()) {
		return ""
	}
	return path
}

// missingElement is firstMissing for one list element. It matches by name if there is one,
// otherwise by content. Order is ignored.
func missingElement(have []any, want any, path string) string {
	name := nameOf(want)
	for _, h := range have {
		if name != "" && nameOf(h) == name {
			return firstMissing(h, want, path+"("+name+")")
		}
		if name == "" && firstMissing(h, want, path) == "" {
			return ""
		}
	}
	if name != "" {
		return path + "(" + name + ")"
	}
	return path
}

func nameOf(v any) string {
	m, _ := v.(map[string]any)
	name, _ := m["name"].(string)
	return name
}

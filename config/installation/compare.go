package installation

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// lacks gives the path of the first thing that the manifest has and the cluster's object
// has not, empty when there is none. The object may have more: defaults, and the fields
// of a newer version. Descriptions do not count, nor does by which fields resources can be
// selected: Kubernetes 1.30 drops that, and all works without.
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
	// The API server leaves out what says the same as nothing.
	if reflect.DeepEqual(have, want) || have == nil && (want == nil || reflect.ValueOf(want).IsZero()) {
		return ""
	}
	return path
}

// lacksElement looks for an element by its name, or else for any that has all of it: the
// order of lists is of no account in what is compared here.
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

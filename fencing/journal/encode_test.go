package journal

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

const zeroTime = "0001-01-01T00:00:00Z"

// jsonText generates strings that look like JSON, as a BMC's error message may.
var jsonText = rapid.Map(
	rapid.SliceOfN(rapid.SampledFrom([]string{`"`, `\`, `:`, `,`, `}`, `0`, `":0,`, `":""}`, `null`, "\n", "é", zeroTime}), 0, 3),
	func(parts []string) string { return strings.Join(parts, "") },
)

// jsonValue generates decoded JSON of up to the given depth.
func jsonValue(depth int) *rapid.Generator[any] {
	scalar := rapid.OneOf(jsonText.AsAny(), rapid.SampledFrom([]any{nil, false, true, 0.0, 0.5, 10.0}))
	if depth == 0 {
		return scalar
	}
	inner := jsonValue(depth - 1)
	return rapid.OneOf(rapid.MapOfN(jsonText, inner, 0, 4).AsAny(), rapid.SliceOfN(inner, 0, 3).AsAny(), scalar)
}

// deleteZeroMembers does to decoded JSON what prune does to its text.
func deleteZeroMembers(v any) {
	switch v := v.(type) {
	case map[string]any:
		for key, member := range v {
			deleteZeroMembers(member)
			if slices.ContainsFunc([]any{nil, false, 0.0, "", zeroTime, []any{}}, func(zero any) bool { return reflect.DeepEqual(member, zero) }) {
				delete(v, key)
			}
		}
	case []any:
		for _, element := range v {
			deleteZeroMembers(element)
		}
	}
}

func TestEncodeOmitsExactlyTheZeroMembers(t *testing.T) {
	values := jsonValue(3)
	for seed := range 3000 {
		v := values.Example(seed)
		got, err := encode(v)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		deleteZeroMembers(v)
		if want, err := json.Marshal(v); err != nil || string(got) != string(want) {
			t.Fatalf("seed %d: got %s, want %s (%v)", seed, got, want, err)
		}
	}
}

package journal

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const zeroTime = "0001-01-01T00:00:00Z"

// jsonText generates strings that look like JSON, as a BMC's error message may.
var jsonText = rapid.Map(
	rapid.SliceOfN(rapid.SampledFrom([]string{`"`, `\`, `:`, `,`, `}`, `0`, `":0,`, `":""}`, `null`, "\n", "é", "After", `{`, `[`, `]`, zeroTime}), 0, 3),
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

func TestEncodeKeepsEveryMapEntry(t *testing.T) {
	type record struct {
		Before, Text string
		Entries      map[string]any
		After        int
	}
	entries := rapid.MapOfN(jsonText, jsonValue(2), 0, 4)
	for seed := range 3000 {
		r := record{Text: "x" + jsonText.Example(seed), Entries: entries.Example(seed)}
		got, err := encode(r)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if want, err := json.Marshal(struct{ Text, Entries any }{r.Text, r.Entries}); err != nil || string(got) != string(want) {
			t.Fatalf("seed %d: got %s, want %s (%v)", seed, got, want, err)
		}
	}
}

func TestEncodeOmitsExactlyTheZeroFields(t *testing.T) {
	type Leaf struct {
		Flag   bool
		Counts map[string]int
		Text   string
		Number float64
		At     time.Time
	}
	type tree struct {
		Leaf
		Pointer *Leaf
		List    []Leaf
		ByName  map[string]*Leaf
	}
	counted := Leaf{Counts: map[string]int{"Number": 0}}
	for want, v := range map[string]any{
		`null`:                                  nil,
		`{}`:                                    tree{List: []Leaf{}},
		`{"Flag":true,"Text":"0","Number":0.5}`: &Leaf{Flag: true, Text: "0", Number: 0.5},
		`{"Counts":{}}`:                         Leaf{Counts: map[string]int{}},
		`{"Number":0}`:                          counted.Counts,
		`{"Counts":{"Number":0},"Pointer":{}}`:  tree{Leaf: counted, Pointer: &Leaf{}},
		`{"List":[{"Counts":{"Number":0}},{}]}`: tree{List: []Leaf{counted, {}}},
		`{"ByName":{"Counts":{},"Pointer":null}}`: tree{ByName: map[string]*Leaf{"Counts": {}, "Pointer": nil}},
	} {
		if got, err := encode(v); err != nil || string(got) != want {
			t.Errorf("got %s and error %v, want %s", got, err, want)
		}
	}
}

package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
)

// zeroTime is the JSON form of the zero time.
const zeroTime = "0001-01-01T00:00:00Z"

// encode returns v as one line of JSON, without its zero members.
func encode(v any) ([]byte, error) {
	text, err := marshal(v)
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var tree any
	if err := d.Decode(&tree); err != nil {
		return nil, err
	}
	return marshal(prune(tree))
}

// Lines splits the JSON object for v into lines. Each is an object with some of its members, of at
// most maxBytes unless a single member is longer. Decoding all lines into one value restores v.
func Lines(v any, maxBytes int) ([]string, error) {
	text, err := encode(v)
	if err != nil {
		return nil, err
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, err
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(members)) {
		member := fmt.Sprintf("%q:%s", name, members[name])
		if last := len(lines) - 1; last >= 0 && len(lines[last])+len(member) < maxBytes {
			lines[last] = strings.TrimSuffix(lines[last], "}") + "," + member + "}"
			continue
		}
		lines = append(lines, "{"+member+"}")
	}
	return lines, nil
}

// marshal is json.Marshal without HTML escaping.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// prune removes the members with a zero value. It keeps empty objects, which distinguish a pointer
// from nil.
func prune(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, member := range v {
			if zero(member) {
				delete(v, key)
			} else {
				v[key] = prune(member)
			}
		}
	case []any:
		for i := range v {
			v[i] = prune(v[i])
		}
	}
	return v
}

func zero(v any) bool {
	switch v := v.(type) {
	case nil:
		return true
	case bool:
		return !v
	case string:
		return v == "" || v == zeroTime
	case json.Number:
		return v == "0"
	case []any:
		return len(v) == 0
	}
	return false
}

// trimTimeline keeps only the text that Decide looks up: the last entry's message, and the prefix
// that marks a hold. The case itself stores the full messages.
func trimTimeline(timeline []fencing.Entry) []fencing.Entry {
	kept := slices.Clone(timeline)
	for i := range max(0, len(kept)-1) {
		told, held := strings.CutPrefix(kept[i].Message, fencing.HeldPrefix)
		kept[i].Message = strings.TrimSuffix(kept[i].Message, told)
		if !held {
			kept[i].Message = ""
		}
	}
	return kept
}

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

// zeroTime is how JSON has the zero time.
const zeroTime = "0001-01-01T00:00:00Z"

// encode gives a value as one line of JSON without what is zero.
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

// Lines gives a value as several lines of JSON: each is an object with some of its members,
// and no longer than most unless a single member is. Decode adds one after the other.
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

// plain is JSON whose texts stay readable.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// prune drops the members that have their type's zero value. Empty objects stay: behind a
// pointer they are not the same as nothing.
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

// remembered is what decisions look up in a case's timeline: which holds were told, and
// when, and the last entry. The rest of the words are in the case itself.
func trimTimeline(timeline []fencing.Entry) []fencing.Entry {
	kept := slices.Clone(timeline)
	for i := range max(0, len(kept)-1) {
		told, held := strings.CutPrefix(kept[i].Message, "held: ")
		kept[i].Message = strings.TrimSuffix(kept[i].Message, told)
		if !held {
			kept[i].Message = ""
		}
	}
	return kept
}

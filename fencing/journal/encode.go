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

// encode returns v as one line of JSON, without its zero members and without HTML escaping.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return prune(bytes.TrimSuffix(b.Bytes(), []byte("\n"))), nil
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

// prune removes the members with a zero value from the output of a json.Encoder, which is valid and has no whitespace.
// It keeps empty objects, which distinguish a pointer from nil. It works on the text, because decoding it would take
// several times as long as encoding it, and every intent waits for this.
func prune(text []byte) []byte {
	var kept []byte
	for len(text) > 0 {
		n := 1
		if text[0] == '"' {
			n = quotedLength(text)
		}
		rest, isZero := cutZero(text[n:])
		switch {
		case !isZero:
			kept, text = append(kept, text[:n]...), rest
		case rest[0] == ',':
			text = rest[1:]
		default: // The member was the object's last.
			kept, text = bytes.TrimSuffix(kept, []byte(",")), rest
		}
	}
	return kept
}

// quotedLength returns the length of the string at the start of text, including its quotes.
func quotedLength(text []byte) int {
	end := 1
	for ; text[end] != '"'; end++ {
		if text[end] == '\\' {
			end++
		}
	}
	return end + 1
}

// cutZero removes a colon and a zero value from the start of text, and reports whether they were there.
func cutZero(text []byte) (rest []byte, found bool) {
	if !bytes.HasPrefix(text, []byte(":")) {
		return text, false
	}
	end := bytes.IndexAny(text, ",}")
	switch string(text[1:end]) {
	case `null`, `false`, `0`, `""`, `[]`, `"0001-01-01T00:00:00Z"`:
		return text[end:], true
	}
	return text, false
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

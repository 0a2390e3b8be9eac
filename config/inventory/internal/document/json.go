package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

// JSON returns the values of a JSON text. There may be several, as in JSON Lines.
func JSON(text []byte) ([]Node, error) {
	p := jsonParser{Decoder: json.NewDecoder(bytes.NewReader(text)), text: text, keys: map[string]string{}}
	p.UseNumber()
	if bytes.Contains(bytes.TrimSpace(text), []byte("\n")) {
		p.line = 1
	}
	for {
		token, err := p.Token()
		if errors.Is(err, io.EOF) {
			return p.stack, nil
		}
		if err == nil {
			err = p.push(token, "", 0)
		}
		if errors.Is(err, errTooLarge) {
			return nil, err
		}
		if err != nil { // its text quotes the input
			return nil, fmt.Errorf("invalid JSON near line %d", max(1, p.currentLine()))
		}
	}
}

type jsonParser struct {
	*json.Decoder
	text []byte
	// line is the line at offset.
	line   int32
	offset int64
	values int
	// stack holds the items of the unfinished lists and maps, so that each gets a slice of the exact size.
	stack []Node
	// keys interns the keys, which every record of a list repeats.
	keys map[string]string
}

func (p *jsonParser) currentLine() int32 {
	if p.line > 0 {
		p.line += int32(bytes.Count(p.text[p.offset:p.InputOffset()], []byte("\n")))
		p.offset = p.InputOffset()
	}
	return p.line
}

// push reads the value that starts with token, and appends it to the stack.
func (p *jsonParser) push(token json.Token, key string, depth int) error {
	if p.values++; p.values > maxValues || depth > maxDepth {
		return errTooLarge
	}
	n := Node{Key: key, Line: p.currentLine()}
	switch token := token.(type) {
	case nil:
	case string:
		n.Kind, n.Text = Scalar, token
	case json.Delim:
		n.Kind = List
		if token == '{' {
			n.Kind = Map
		}
		start := len(p.stack)
		if err := p.pushItems(n.Kind, depth+1); err != nil {
			return err
		}
		n.Items, p.stack = slices.Clone(p.stack[start:]), p.stack[:start]
	default:
		n.Kind, n.Text = Scalar, fmt.Sprint(token)
	}
	p.stack = append(p.stack, n)
	return nil
}

func (p *jsonParser) pushItems(kind Kind, depth int) error {
	for p.More() {
		token, err := p.Token()
		key := ""
		if err == nil && kind == Map {
			written, _ := token.(string) // Token allows no other key
			if key = p.keys[written]; key == "" {
				key, p.keys[written] = written, written
			}
			token, err = p.Token()
		}
		if err != nil {
			return err
		}
		if err := p.push(token, key, depth); err != nil {
			return err
		}
	}
	_, err := p.Token()
	return err
}

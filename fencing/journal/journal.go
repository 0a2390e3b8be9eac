package journal

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
)

const (
	// MaxDecisions is how many decisions a journal keeps.
	MaxDecisions = 40
	// MaxBytes bounds a journal as it is stored.
	MaxBytes = 48 << 10
	// maxPlain bounds what is unpacked: a journal that somebody has edited may be a few
	// bytes that unpack to gigabytes.
	maxPlain = 8 << 20
	// first is how many of a journal's first decisions are always kept.
	keptFirst = 4
)

// Append adds a decision to a journal. Where it becomes too long, old decisions go that
// changed nothing but words; the first ones stay. One that cannot be read is begun anew.
func Append(stored []byte, d Decision) ([]byte, error) {
	d.Case.Timeline = trimTimeline(d.Case.Timeline)
	line, err := encode(d)
	if err != nil {
		return nil, fmt.Errorf("record a decision: %w", err)
	}
	lines, err := unpack(stored)
	if err != nil {
		lines = nil
	}
	lines = append(lines, line)
	for len(lines) > MaxDecisions {
		lines = dropOne(lines)
	}
	for {
		packed, err := pack(lines)
		if err != nil || len(packed) <= MaxBytes {
			return packed, err
		}
		if len(lines) == 1 {
			return nil, nil // one decision that large is not kept
		}
		lines = dropOne(lines)
	}
}

// thin drops the decision that matters least.
func dropOne(lines [][]byte) [][]byte {
	drop := min(keptFirst, len(lines)-2)
	for i := drop; i < len(lines)-1; i++ {
		var d struct{ Outcome struct{ Actions []string } }
		if json.Unmarshal(lines[i], &d) != nil || len(d.Outcome.Actions) == 0 {
			drop = i
			break
		}
	}
	return append(lines[:drop:drop], lines[drop+1:]...)
}

// Read gives the decisions of a journal, oldest first. What it does not know is an error:
// a decision that is only half understood would be another one.
func Read(stored []byte) ([]Decision, error) {
	lines, err := unpack(stored)
	if err != nil {
		return nil, err
	}
	decisions := make([]Decision, 0, len(lines))
	for i, line := range lines {
		var d Decision
		if err := Decode(line, &d); err != nil {
			return decisions, fmt.Errorf("decision %d of the journal: %w", i+1, err)
		}
		decisions = append(decisions, d)
	}
	return decisions, nil
}

// Decode reads one value of the journal's form.
func Decode(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("the journal may have been recorded by another version of nodefence: %w", err)
	}
	return nil
}

// writers are used again: each holds most of a megabyte.
var writers sync.Pool

func pack(lines [][]byte) ([]byte, error) {
	var b bytes.Buffer
	w, ok := writers.Get().(*gzip.Writer)
	if !ok {
		w = gzip.NewWriter(nil)
	}
	defer writers.Put(w)
	w.Reset(&b)
	for _, line := range lines {
		if _, err := w.Write(append(line[:len(line):len(line)], '\n')); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

func unpack(stored []byte) ([][]byte, error) {
	if len(stored) == 0 {
		return nil, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(stored))
	if err != nil {
		return nil, fmt.Errorf("the journal is damaged: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(r, maxPlain+1))
	if err != nil {
		return nil, fmt.Errorf("the journal is damaged: %w", err)
	}
	if len(text) > maxPlain {
		return nil, errors.New("the journal exceeds the maximum size that nodefence writes")
	}
	return bytes.Split(bytes.TrimSuffix(text, []byte("\n")), []byte("\n")), nil
}

package diagram

import (
	"cmp"
	"strings"
	"time"
	"unicode"
)

// Tone selects the appearance of a state. It is never the only indication of the state.
type Tone uint8

// The tones.
const (
	// Plain is neutral.
	Plain Tone = iota
	// Healthy is a healthy state.
	Healthy
	// Lost is a failed state.
	Lost
	// Off is a machine without power.
	Off
	// Unclear is an unknown state.
	Unclear
	// Waiting is a state that waits for an operator.
	Waiting
)

// tones has the CSS class of each tone.
var tones = map[Tone]string{Plain: "plain", Healthy: "well", Lost: "lost", Off: "off", Unclear: "unclear", Waiting: "waits"}

// Span is a state with a duration.
type Span struct {
	From, To time.Time
	Label    string
	Tone     Tone
}

// Mark is an event.
type Mark struct {
	At    time.Time
	Label string
	Tone  Tone
}

// Lane is the timeline of one participant. Its spans are in order and do not overlap.
type Lane struct {
	Title string
	Spans []Span
	Marks []Mark
}

// Diagram is a timeline with several lanes.
type Diagram struct {
	// Title describes the diagram for screen readers.
	Title string
	Lanes []Lane
	// Now is the time of viewing if the timeline is still running, or else zero.
	Now time.Time
	// Clock labels the axis. The default is "UTC".
	Clock string
}

func (dia Diagram) clock() string { return cmp.Or(dia.Clock, "UTC") }

// Empty reports whether there is nothing to draw.
func (dia Diagram) Empty() bool { return len(dia.moments()) < 2 }

// Describe describes the diagram in one sentence per lane.
func (dia Diagram) Describe() []string {
	moments := dia.moments()
	second := func(t time.Time) string { return clock(t, moments[0]) }
	var all []string
	for _, l := range dia.Lanes {
		var parts []string
		for _, s := range l.Spans {
			parts = append(parts, s.Label+" from "+second(s.From)+" to "+second(s.To))
		}
		for _, m := range l.Marks {
			parts = append(parts, m.Label+" at "+second(m.At))
		}
		if len(parts) > 0 {
			all = append(all, OneLine(l.Title+": "+strings.Join(parts, ", ")+"."))
		}
	}
	return all
}

// OneLine replaces unprintable characters, so that untrusted text cannot move the cursor or start a
// line.
func OneLine(s string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, s))
}

package diagram

import (
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
)

const (
	// maxTitleWidth limits lane titles, in columns.
	maxTitleWidth = 32
	// minAxisWidth is in columns.
	minAxisWidth = 30
)

// lineRunes distinguishes tones without colour.
var lineRunes = map[Tone]rune{Plain: '─', Healthy: '─', Lost: '━', Off: '═', Unclear: '╌', Waiting: '┅'}

var colours = map[Tone]text.Color{Healthy: text.FgGreen, Lost: text.FgRed, Off: text.FgCyan, Unclear: text.FgYellow, Waiting: text.FgYellow}

// line is a row of characters with their tones.
type line struct {
	runes []rune
	tones []Tone
}

func newLine(width int) *line {
	return &line{runes: slices.Repeat([]rune{' '}, width), tones: make([]Tone, width)}
}

func (l *line) write(at int, label string, t Tone) {
	for _, r := range label {
		if at >= 0 && at < len(l.runes) {
			l.runes[at] = r
			l.tones[at] = t
		}
		at++
	}
}

func (l *line) render(colour bool) string {
	end := len(l.runes)
	for end > 0 && l.runes[end-1] == ' ' {
		end--
	}
	if !colour {
		return string(l.runes[:end])
	}
	var b strings.Builder
	for from := 0; from < end; {
		to := from
		for to < end && l.tones[to] == l.tones[from] {
			to++
		}
		label := string(l.runes[from:to])
		if c, ok := colours[l.tones[from]]; ok {
			label = c.EscapeSeq() + label + text.Reset.EscapeSeq()
		}
		b.WriteString(label)
		from = to
	}
	return b.String()
}

// Text draws the diagram as lines of text, at most width columns wide and without trailing
// spaces.
func (dia Diagram) Text(width int, colour bool) []string {
	if dia.Empty() {
		return nil
	}
	titles := length(dia.clock())
	for _, l := range dia.Lanes {
		titles = min(max(titles, length(OneLine(l.Title))), maxTitleWidth)
	}
	titles = max(min(titles, width-minAxisWidth-2), 0) + 2
	axis := width - titles
	c := canvas{width: float64(axis - 1), textWidth: func(s string) float64 { return float64(length(s)) }, sign: 2, gap: 1, edge: 3}
	d := dia.layOut(c)
	head := newLine(width)
	scale := newLine(width)
	head.write(0, dia.clock(), Plain)
	scale.write(titles, strings.Repeat("─", axis), Plain)
	for _, t := range d.ticks {
		head.write(titles+int(t.from), t.label, Plain)
		scale.write(titles+int(t.at), "┬", Plain)
	}
	for _, cut := range d.cuts {
		scale.write(titles+int(cut.at), "//", Plain)
	}
	out := []string{head.render(colour), scale.render(colour)}
	for _, r := range d.rows {
		r.title = c.shorten(r.title, float64(titles-2))
		for _, l := range r.textLines(titles, width, d.cuts) {
			out = append(out, l.render(colour))
		}
	}
	return out
}

func length(s string) int { return len([]rune(s)) }

func (r row) textLines(titles, width int, cuts []cut) []*line {
	all := make([]*line, 0, r.lines)
	for range r.lines {
		all = append(all, newLine(width))
	}
	all[0].write(0, r.title, Plain)
	for _, b := range r.bars {
		from := titles + int(b.from)
		to := max(titles+int(b.to), from+1)
		all[0].write(from, strings.Repeat(string(lineRunes[b.tone]), to-from), b.tone)
		for _, c := range cuts {
			if at := titles + int(c.at); at > from && at+2 < to {
				all[0].write(at, "//", b.tone)
			}
		}
		all[0].write(from, "├", b.tone)
		if b.label != "" {
			all[0].write(from+1, " "+b.label+" ", b.tone)
		}
	}
	for _, f := range r.flags {
		sign := "●"
		if f.ofBar {
			sign = "└"
		}
		at := titles + int(f.at)
		if f.left {
			if f.ofBar {
				sign = "┘"
			}
			all[f.row].write(at-length(f.label)-1, f.label+" "+sign, f.tone)
			continue
		}
		all[f.row].write(at, sign+" "+f.label, f.tone)
	}
	return all
}

package diagram

import (
	"cmp"
	"slices"
	"time"
)

// canvas holds the dimensions of a layout, in columns or pixels.
type canvas struct {
	// width is the length of the axis.
	width float64
	// sign is the width of a mark's symbol, and gap the space between labels.
	textWidth func(string) float64
	sign, gap float64
	// edge is the padding of a label inside a bar.
	edge float64
}

// bar is a positioned Span.
type bar struct {
	from, to float64
	tone     Tone
	// label is empty if fullLabel does not fit in the bar.
	label, fullLabel string
}

// flag is a positioned Mark, or a label that does not fit in its bar.
type flag struct {
	at float64
	// row is the line within the lane. The bars are on line 0.
	row int
	// left is set if the label is to the left of its position.
	left  bool
	label string
	tone  Tone
	// ofBar is set for a bar's label.
	ofBar bool
}

// row is a positioned Lane.
type row struct {
	title string
	bars  []bar
	flags []flag
	// lines is the number of text lines, including that of the bars.
	lines int
}

// tick is a time on the axis. Its label starts at from.
type tick struct {
	at, from float64
	label    string
}

// cut is a position where the axis is compressed.
type cut struct{ at float64 }

// drawing is a positioned Diagram.
type drawing struct {
	rows  []row
	ticks []tick
	cuts  []cut
}

func (dia Diagram) layOut(c canvas) drawing {
	moments := dia.moments()
	a := newAxis(moments)
	out := drawing{ticks: c.ticks(a, moments, dia.Now)}
	for _, part := range a.segments {
		if part.cut {
			out.cuts = append(out.cuts, cut{at: c.width * (float64(part.at) + float64(part.length)/2) / float64(a.length)})
		}
	}
	for _, l := range dia.Lanes {
		out.rows = append(out.rows, c.row(a, l))
	}
	return out
}

func (c canvas) row(a axis, l Lane) row {
	r := row{title: OneLine(l.Title), lines: 1}
	for _, s := range l.Spans {
		b := bar{from: c.width * a.place(s.From), to: c.width * a.place(s.To), tone: s.Tone, fullLabel: OneLine(s.Label)}
		if c.textWidth(b.fullLabel)+c.edge <= b.to-b.from {
			b.label = b.fullLabel
		} else {
			r.flags = append(r.flags, flag{at: b.from, label: b.fullLabel, tone: s.Tone, ofBar: true})
		}
		r.bars = append(r.bars, b)
	}
	for _, m := range l.Marks {
		f := flag{at: c.width * a.place(m.At), label: OneLine(m.Label), tone: m.Tone}
		if i := len(r.flags) - 1; i >= 0 && !r.flags[i].ofBar && f.at-r.flags[i].at < c.sign {
			both := r.flags[i].label + ", " + f.label
			if c.sign+c.textWidth(both) <= max(f.at, c.width-f.at) {
				r.flags[i].label = both
				r.flags[i].tone = f.tone
				continue
			}
		}
		r.flags = append(r.flags, f)
	}
	c.place(&r)
	return r
}

// interval is an occupied part of a line.
type interval struct{ from, to float64 }

// place puts each flag on the first line where it overlaps nothing.
func (c canvas) place(r *row) {
	lines := [][]interval{{}}
	for _, b := range r.bars {
		lines[0] = append(lines[0], interval{b.from, b.to - c.gap}) // a mark at the bar's end may follow directly
	}
	for i := range r.flags {
		f := &r.flags[i]
		f.left = f.at > c.width/2 && f.at+c.sign+c.textWidth(f.label) > c.width
		room := c.width - f.at
		if f.left {
			room = f.at
		}
		f.label = c.shorten(f.label, room-c.sign)
		t := interval{f.at, f.at + c.sign + c.textWidth(f.label)}
		if f.left {
			t = interval{f.at - c.sign - c.textWidth(f.label), f.at}
		}
		if f.ofBar {
			f.row = 1 // below the bar
		}
		for f.row < len(lines) && slices.ContainsFunc(lines[f.row], func(o interval) bool { return t.from < o.to+c.gap && o.from < t.to+c.gap }) {
			f.row++
		}
		for f.row >= len(lines) {
			lines = append(lines, nil)
		}
		lines[f.row] = append(lines[f.row], t)
	}
	r.lines = len(lines)
}

// shorten truncates s to a drawn width, with an ellipsis.
func (c canvas) shorten(s string, room float64) string {
	if c.textWidth(s) <= room {
		return s
	}
	letters := []rune(s)
	for len(letters) > 0 && c.textWidth(string(letters)+"…") > room {
		letters = letters[:len(letters)-1]
	}
	return string(letters) + "…"
}

// ticks returns the ticks that fit, preferring the ends, then the edges of cuts, then round times.
func (c canvas) ticks(a axis, moments []time.Time, now time.Time) []tick {
	if len(moments) == 0 {
		return nil
	}
	first := moments[0]
	last := moments[len(moments)-1]
	wanted := []time.Time{first, last}
	for _, p := range a.segments {
		if p.cut {
			wanted = append(wanted, p.to, p.from)
		}
	}
	wanted = append(wanted, a.roundTicks(int(c.width/(c.textWidth("00:00:00")+c.gap)))...)
	var all []tick
	for _, t := range wanted {
		label := clock(t, first)
		if t.Equal(first) && date(first) != date(last) {
			label = date(first) + " " + label
		}
		if t.Equal(now) {
			label = "now, " + label
		}
		k := tick{at: c.width * a.place(t), label: label}
		k.from = min(k.at, c.width-c.textWidth(label))
		if !slices.ContainsFunc(all, func(o tick) bool {
			return k.from < o.from+c.textWidth(o.label)+2*c.gap && o.from < k.from+c.textWidth(label)+2*c.gap
		}) {
			all = append(all, k)
		}
	}
	slices.SortFunc(all, func(a, b tick) int { return cmp.Compare(a.at, b.at) })
	return all
}

// clock formats a time, with the date if it differs from that of first.
func clock(t, first time.Time) string {
	label := t.UTC().Format(time.TimeOnly)
	if date(t) != date(first) || t.UTC().Year() != first.UTC().Year() {
		return date(t) + " " + label
	}
	return label
}

func date(t time.Time) string { return t.UTC().Format("2 Jan") }

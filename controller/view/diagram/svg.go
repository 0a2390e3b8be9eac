package diagram

import (
	_ "embed" // for Style
	"fmt"
	"html"
	"strings"
	"unicode"
)

// Style is the CSS that a page must include for SVG. SVGFile embeds it.
//
//go:embed diagram.css
var Style string

// Sizes in pixels. A drawing is laid out for one width and not scaled, so that its text matches the
// page's.
const (
	lineHeight = 26
	barHeight  = 20
	headHeight = 34
	laneGap    = 8
	fontSize   = 14
	// baseline and middle are the vertical offsets of text and symbols in a line.
	baseline, middle = 15, 10
	// margin leaves room for symbols at both ends of the axis.
	margin = 7
	// minBarWidth keeps an instant visible.
	minBarWidth = 5
	// narrowLayoutBelow is the width below which titles appear above their lanes.
	narrowLayoutBelow = 600
)

// textWidth returns an upper estimate in pixels, because fonts differ.
func textWidth(s string) float64 {
	sum := 0.0
	for _, r := range s {
		switch {
		case strings.ContainsRune("ijlt.,:;|'!/()- ", r):
			sum += 5
		case unicode.IsUpper(r) || strings.ContainsRune("mw", r):
			sum += 11
		default:
			sum += 8
		}
	}
	return sum
}

// SVG returns an inline SVG element, width pixels wide. It needs Style and no script.
func (dia Diagram) SVG(width int) string { return dia.svg(width, 0) }

// SVGFile returns a standalone SVG file with a border.
func (dia Diagram) SVGFile(width int) string { return dia.svg(width-2*border, border) }

// border is in pixels.
const border = 12

func (dia Diagram) svg(width, around int) string {
	if dia.Empty() {
		return ""
	}
	left := 0.0
	lead := 22.0
	if width >= narrowLayoutBelow {
		lead = 0
		for _, l := range dia.Lanes {
			left = min(max(left, 1.1*textWidth(OneLine(l.Title))), float64(width)/4)
		}
		left += laneGap
	}
	c := canvas{width: float64(width) - left - 2*margin, textWidth: textWidth, sign: 14, gap: 8, edge: 14}
	d := dia.layOut(c)
	room := left - laneGap
	if lead > 0 {
		room = float64(width)
	}
	s := layers{left: left + margin}
	y := float64(headHeight)
	for _, r := range d.rows {
		fmt.Fprintf(&s.labels, `<text class="title" x="0" y="%s">%s</text>`, px(y+baseline), escape(c.shorten(r.title, room/1.1)))
		s.draw(r, y+lead, d.cuts)
		y += lead + float64(r.lines*lineHeight) + laneGap
	}
	for _, t := range d.ticks {
		fmt.Fprintf(&s.below, `<path class="grid" d="M%s 20V%s"/><text class="soft" x="%s" y="14">%s</text>`, px(s.left+t.at), px(y), px(s.left+t.from), escape(t.label))
	}
	if lead == 0 {
		fmt.Fprintf(&s.below, `<text class="soft" x="0" y="14">%s</text>`, escape(dia.clock()))
	}
	return head(dia, width, int(y), around) + s.below.String() + s.bars.String() + s.labels.String() + "</svg>"
}

// head returns the opening markup. A drawing with a border is standalone and embeds Style.
func head(dia Diagram, width, height, around int) string {
	whole := fmt.Sprintf(`x="-%d" y="-%d" width="%d" height="%d"`, around, around, width+2*around, height+2*around)
	begin := fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" class="picture" role="img" width="%d" height="%d" viewBox="-%d -%d %d %d" font-size="%d" aria-label="%s">`,
		width+2*around, height+2*around, around, around, width+2*around, height+2*around, fontSize, escape(dia.Title+". "+strings.Join(dia.Describe(), " ")))
	if around == 0 {
		return begin
	}
	return begin + "<style>" + Style + `</style><rect class="paper" ` + whole + "/>"
}

// layers orders the output so that nothing covers a label.
type layers struct {
	// left is the x coordinate of the axis.
	left                float64
	below, bars, labels strings.Builder
}

// draw adds a lane at height y.
func (l *layers) draw(r row, y float64, cuts []cut) {
	for _, b := range r.bars {
		at := l.left + b.from
		fmt.Fprintf(&l.bars, `<g class="%s"><title>%s</title><rect x="%s" y="%s" width="%s" height="%d" rx="3"/></g>`,
			tones[b.tone], escape(b.fullLabel), px(at), px(y), px(max(minBarWidth, b.to-b.from-1)), barHeight)
		for _, c := range cuts {
			if b.from < c.at-10 && c.at+10 < b.to {
				x := l.left + c.at
				fmt.Fprintf(&l.bars, `<path class="cut" d="M%s %sl6 -%dM%s %sl6 -%d"/>`, px(x-5), px(y+barHeight), barHeight, px(x), px(y+barHeight), barHeight)
			}
		}
		if b.label != "" {
			fmt.Fprintf(&l.labels, `<text x="%s" y="%s">%s</text>`, px(at+7), px(y+baseline), escape(b.label))
		}
	}
	for _, f := range r.flags {
		at := l.left + f.at
		top := y + float64(f.row*lineHeight)
		side := 1.0
		anchor := "start"
		if f.left {
			side = -1
			anchor = "end"
		}
		if f.ofBar {
			fmt.Fprintf(&l.bars, `<path class="lead" d="M%s %sV%sh%s"/>`, px(at+1), px(y+barHeight), px(top+middle), px(side*6))
		} else {
			fmt.Fprintf(&l.bars, `<g class="%s"><circle cx="%s" cy="%s" r="5"/></g>`, tones[f.tone], px(at), px(top+middle))
		}
		fmt.Fprintf(&l.labels, `<text x="%s" y="%s" text-anchor="%s">%s</text>`, px(at+side*9), px(top+baseline), anchor, escape(f.label))
	}
}

func px(v float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0") }

// escape returns s as XML text, replacing characters that XML forbids.
func escape(s string) string { return html.EscapeString(OneLine(strings.ToValidUTF8(s, "?"))) }

package main

import (
	"fmt"
	"html"
	"slices"
	"strings"
	"time"
)

// bar is one line of a plot, made of consecutive stages.
type bar struct {
	label string
	parts []stage
}

type stage struct {
	name string
	took time.Duration
}

var colours = []string{"#4e79a7", "#f28e2b", "#e15759", "#76b7b2", "#59a14f", "#b07aa1", "#edc948"}

// plot returns an SVG that is legible on light and dark backgrounds.
func plot(title string, bars []bar) string {
	const left, width, line, top = 400, 520, 26, 64
	var longest time.Duration
	var names []string
	for _, b := range bars {
		var sum time.Duration
		for _, p := range b.parts {
			sum += p.took
			if !slices.Contains(names, p.name) {
				names = append(names, p.name)
			}
		}
		longest = max(longest, sum)
	}
	var s strings.Builder
	fmt.Fprintf(&s, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`+"\n", left+width+90, top+line*len(bars)+10)
	fmt.Fprintf(&s, `<rect width="100%%" height="100%%" fill="#fff"/><text x="10" y="22" font-size="16">%s</text>`+"\n", html.EscapeString(title))
	x := 10
	for i, name := range names {
		if len(names) > 1 {
			fmt.Fprintf(&s, `<rect x="%d" y="36" width="12" height="12" fill="%s"/><text x="%d" y="47">%s</text>`+"\n", x, colours[i%len(colours)], x+17, html.EscapeString(name))
			x += 34 + 7*len(name)
		}
	}
	for i, b := range bars {
		y := top + line*i
		from := float64(left)
		sum := time.Duration(0)
		fmt.Fprintf(&s, `<text x="%d" y="%d" text-anchor="end">%s</text>`, left-8, y+15, html.EscapeString(b.label))
		for _, p := range b.parts {
			long := float64(width) * p.took.Seconds() / longest.Seconds()
			fmt.Fprintf(&s, `<rect x="%.1f" y="%d" width="%.1f" height="%d" fill="%s"/>`, from, y, long, line-6, colours[slices.Index(names, p.name)%len(colours)])
			from += long
			sum += p.took
		}
		fmt.Fprintf(&s, `<text x="%.1f" y="%d">%s</text>`+"\n", from+6, y+15, formatDuration(sum))
	}
	return s.String() + "</svg>\n"
}

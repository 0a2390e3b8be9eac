package ui

import (
	"html/template"

	"github.com/nodefence/nodefence/controller/view/diagram"
)

// widths lists the diagram widths in pixels. The style sheet shows the one that fits the screen.
var widths = []int{1080, 700, 340}

// pictures holds one rendering per width, or none for an empty diagram.
type pictures struct{ Pictures []template.HTML }

func draw(dia diagram.Diagram) pictures {
	var all pictures
	if dia.Empty() {
		return all
	}
	for _, width := range widths {
		all.Pictures = append(all.Pictures, template.HTML(dia.SVG(width))) //nolint:gosec // package diagram escapes all text
	}
	return all
}

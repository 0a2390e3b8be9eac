package ui

import (
	"html/template"

	"github.com/nodefence/nodefence/controller/view/diagram"
)

// widths lists the picture widths in pixels. The style sheet shows the one that fits the screen.
var widths = []int{1080, 700, 340}

// pictures holds one rendering per width, or none for an empty picture.
type pictures struct{ Pictures []template.HTML }

func draw(p diagram.Picture) pictures {
	var all pictures
	if p.Empty() {
		return all
	}
	for _, width := range widths {
		all.Pictures = append(all.Pictures, template.HTML(p.SVG(width))) //nolint:gosec // package picture makes text of all words
	}
	return all
}

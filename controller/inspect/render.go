package inspect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/nodefence/nodefence/controller/picture"
)

// Page is what people read: parts with a title, text and a table.
type Page []Part

// Part is one of them. What is empty is left out.
type Part struct {
	Title string
	// Picture stands above the words.
	Picture picture.Picture
	Text    []string
	Head    []string
	Rows    []Row
}

// Row is a line of a table.
type Row struct {
	Cells []string
	// Tone is how it looks where there are colours.
	Tone Tone
}

// Tone is how much a line wants to be seen.
type Tone uint8

// The tones.
const (
	// Plain needs nobody.
	Plain Tone = iota
	// Good: all is well.
	Good
	// Alarming: somebody should look.
	Alarming
)

var colours = map[Tone]text.Colors{Good: {text.FgGreen}, Alarming: {text.FgRed}}

// Style is what the place can show that the page is written to.
type Style struct {
	// Width is how many columns there are.
	Width int
	// Colour is set where colours are wanted.
	Colour bool
}

// lettersInMarkdown is how many columns a picture has in a document.
const markdownWidth = 100

// narrowest is the least width that a column is cut to.
const minColumnWidth = 12

// Illustrated gives the page with a picture in its first part.
func (p Page) Illustrated(by picture.Picture) Page {
	if len(p) == 0 {
		return Page{{Picture: by}}
	}
	p = slices.Clone(p)
	p[0].Picture = by
	return p
}

// SVG gives the page's first picture as a file; empty where there is none.
func (p Page) SVG() string {
	for _, part := range p {
		if !part.Picture.Empty() {
			return part.Picture.Document(svgWidth)
		}
	}
	return ""
}

// svgWidth is that of a picture as a file, in pixels.
const svgWidth = 1000

// Text gives the page for a terminal.
func (p Page) Text(s Style) string {
	if s.Colour {
		text.EnableColors()
	}
	parts := make([]string, 0, len(p))
	for _, part := range p {
		var b strings.Builder
		if part.Title != "" {
			fmt.Fprintln(&b, picture.OneLine(part.Title)+":")
		}
		if drawn := part.Picture.Letters(s.Width, s.Colour); len(drawn) > 0 {
			fmt.Fprintln(&b, strings.Join(drawn, "\n")+"\n")
		}
		for _, t := range part.Text {
			fmt.Fprintln(&b, trimLines(text.WrapSoft(picture.OneLine(t), s.Width)))
		}
		if len(part.Rows) > 0 {
			fmt.Fprintln(&b, trimLines(part.table(s).Render()))
		}
		parts = append(parts, b.String())
	}
	return strings.Join(parts, "\n")
}

// Markdown gives the page as a document.
func (p Page) Markdown() string {
	var b strings.Builder
	for i, part := range p {
		if part.Title != "" {
			fmt.Fprintf(&b, "%s %s\n\n", strings.Repeat("#", min(i+1, 2)), markdown.Replace(part.Title))
		}
		if drawn := part.Picture.Letters(markdownWidth, false); len(drawn) > 0 {
			// Letters are shown wherever Markdown is. Nothing in them can end the block.
			fmt.Fprintf(&b, "```text\n%s\n```\n\n", strings.ReplaceAll(strings.Join(drawn, "\n"), "`", "'"))
		}
		for _, t := range part.Text {
			fmt.Fprintf(&b, "%s\n\n", markdown.Replace(picture.OneLine(t)))
		}
		if len(part.Rows) > 0 {
			t := part.table(Style{})
			fmt.Fprintf(&b, "%s\n\n", t.RenderMarkdown())
		}
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// markdown keeps what a device or a person wrote from becoming markup.
var markdown = strings.NewReplacer(`\`, `\\`, "<", "&lt;", "[", `\[`, "*", `\*`, "`", "\\`", "_", `\_`)

// table lays the rows out; without a width for Markdown.
func (p Part) table(s Style) table.Writer {
	t := table.NewWriter()
	style := table.StyleDefault
	style.Options = table.OptionsNoBordersAndSeparators
	style.Box.PaddingLeft = ""
	style.Box.PaddingRight = "  "
	style.Format.Header = text.FormatUpper
	t.SetStyle(style)
	add := func(cells []string, tone Tone, appendTo func(table.Row)) {
		row := make(table.Row, 0, len(cells))
		for _, c := range cells {
			c = picture.OneLine(c)
			switch {
			case s.Width == 0:
				c = markdown.Replace(c)
			case s.Colour && tone != Plain:
				c = colours[tone].Sprint(c)
			}
			row = append(row, c)
		}
		appendTo(row)
	}
	if len(p.Head) > 0 {
		add(p.Head, Plain, func(r table.Row) { t.AppendHeader(r) })
	}
	for _, r := range p.Rows {
		add(r.Cells, r.Tone, func(r table.Row) { t.AppendRow(r) })
	}
	if s.Width > 0 {
		configs := make([]table.ColumnConfig, 0, len(p.Head))
		for i, w := range p.widths(s.Width) {
			configs = append(configs, table.ColumnConfig{Number: i + 1, WidthMax: w, WidthMaxEnforcer: text.WrapSoft})
		}
		t.SetColumnConfigs(configs)
	}
	return t
}

// widths gives each column what it needs, and takes from the widest what is too much.
func (p Part) widths(maxWidth int) []int {
	var widths []int
	for _, cells := range append([]Row{{Cells: p.Head}}, p.Rows...) {
		for i, c := range cells.Cells {
			if i == len(widths) {
				widths = append(widths, 1)
			}
			widths[i] = max(widths[i], text.StringWidthWithoutEscSequences(picture.OneLine(c)))
		}
	}
	for {
		sum := 0
		widest := 0
		for i, w := range widths {
			sum += w + 2
			if w > widths[widest] {
				widest = i
			}
		}
		if sum-2 <= maxWidth || widths[widest] <= minColumnWidth {
			return widths
		}
		widths[widest] = max(minColumnWidth, widths[widest]-(sum-2-maxWidth))
	}
}

// trimLines drops the blanks at the end of each line, also where a colour ends after them.
func trimLines(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " ")
		if coloured, ok := strings.CutSuffix(lines[i], text.EscapeReset); ok {
			lines[i] = strings.TrimRight(coloured, " ") + text.EscapeReset
		}
	}
	return strings.Join(lines, "\n")
}

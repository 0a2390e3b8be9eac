// Package document renders text, tables and diagrams for a terminal, or as Markdown.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package document

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/nodefence/nodefence/controller/view/diagram"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// Document is a view that can be rendered as text or Markdown.
type Document []Section

// Section is one part of a Document. Empty fields are omitted.
type Section struct {
	Title string
	// Diagram appears above the text.
	Diagram diagram.Diagram
	Text    []string
	Head    []string
	Rows    []Row
}

// Row is a table row.
type Row struct {
	Cells []string
	// Tone selects the colour.
	Tone Tone
}

// Tone is the emphasis of a row.
type Tone uint8

// The tones.
const (
	// Plain is neutral.
	Plain Tone = iota
	// Good marks a healthy result.
	Good
	// Alarming marks something that needs attention.
	Alarming
)

var colours = map[Tone]text.Colors{Good: {text.FgGreen}, Alarming: {text.FgRed}}

// Style describes the terminal.
type Style struct {
	// Width is the number of columns.
	Width int
	// Colour enables colours.
	Colour bool
}

// markdownWidth is the width of a diagram in Markdown, in columns.
const markdownWidth = 100

const (
	// minColumnWidth is the width to which a column can be narrowed, so that its table fits.
	minColumnWidth = 12
	// readableWidth replaces minColumnWidth in a table that cannot fit.
	readableWidth = 30
)

// WithDiagram returns a copy of the document with a diagram in its first section.
func (d Document) WithDiagram(dia diagram.Diagram) Document {
	if len(d) == 0 {
		return Document{{Diagram: dia}}
	}
	d = slices.Clone(d)
	d[0].Diagram = dia
	return d
}

// SVG returns the document's first diagram as an SVG file, or "" if it has none.
func (d Document) SVG() string {
	for _, section := range d {
		if !section.Diagram.Empty() {
			return section.Diagram.SVGFile(svgWidth)
		}
	}
	return ""
}

// svgWidth is in pixels.
const svgWidth = 1000

// Text renders the document for a terminal.
func (d Document) Text(s Style) string {
	if s.Colour {
		text.EnableColors()
	}
	parts := make([]string, 0, len(d))
	for _, section := range d {
		var b strings.Builder
		if section.Title != "" {
			fmt.Fprintln(&b, diagram.OneLine(section.Title)+":")
		}
		if drawn := section.Diagram.Text(s.Width, s.Colour); len(drawn) > 0 {
			fmt.Fprintln(&b, strings.Join(drawn, "\n")+"\n")
		}
		for _, t := range section.Text {
			fmt.Fprintln(&b, trimLines(wrap(diagram.OneLine(t), s.Width)))
		}
		if len(section.Rows) > 0 {
			fmt.Fprintln(&b, trimLines(section.table(s).Render()))
		}
		parts = append(parts, b.String())
	}
	return strings.Join(parts, "\n")
}

// wrap breaks s into lines. A command that selects a cluster gets a line of its own, however long it is.
func wrap(s string, width int) string {
	before, command, after := cmdline.Cut(s)
	if command == "" || text.StringWidthWithoutEscSequences(s) <= width {
		return text.WrapSoft(s, width)
	}
	if before != "" {
		command = text.WrapSoft(before, width) + "\n" + command
	}
	if text.StripEscape(after) == "" {
		return command + after
	}
	return command + "\n" + wrap(after, width)
}

// Markdown renders the document as Markdown.
func (d Document) Markdown() string {
	var b strings.Builder
	for i, section := range d {
		if section.Title != "" {
			fmt.Fprintf(&b, "%s %s\n\n", strings.Repeat("#", min(i+1, 2)), markdown.Replace(section.Title))
		}
		if drawn := section.Diagram.Text(markdownWidth, false); len(drawn) > 0 {
			// A text block renders everywhere. Backticks are replaced so that no label can close
			// it.
			fmt.Fprintf(&b, "```text\n%s\n```\n\n", strings.ReplaceAll(strings.Join(drawn, "\n"), "`", "'"))
		}
		for _, t := range section.Text {
			fmt.Fprintf(&b, "%s\n\n", markdown.Replace(diagram.OneLine(t)))
		}
		if len(section.Rows) > 0 {
			t := section.table(Style{})
			fmt.Fprintf(&b, "%s\n\n", t.RenderMarkdown())
		}
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// markdown escapes text from devices and users.
var markdown = strings.NewReplacer(`\`, `\\`, "<", "&lt;", "[", `\[`, "*", `\*`, "`", "\\`", "_", `\_`)

// table lays out the rows. A zero width selects Markdown.
func (sec Section) table(s Style) table.Writer {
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
			c = diagram.OneLine(c)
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
	if len(sec.Head) > 0 {
		add(sec.Head, Plain, func(r table.Row) { t.AppendHeader(r) })
	}
	for _, r := range sec.Rows {
		add(r.Cells, r.Tone, func(r table.Row) { t.AppendRow(r) })
	}
	if s.Width > 0 {
		configs := make([]table.ColumnConfig, 0, len(sec.Head))
		for i, w := range sec.widths(s.Width) {
			configs = append(configs, table.ColumnConfig{Number: i + 1, WidthMax: w, WidthMaxEnforcer: wrap})
		}
		t.SetColumnConfigs(configs)
	}
	return t
}

// widths returns the column widths, narrowing the widest columns until the table fits. A table stays too wide rather than
// split a name, because users copy and search for names.
func (sec Section) widths(maxWidth int) []int {
	var widths, minWidths []int
	for _, row := range append([]Row{{Cells: sec.Head}}, sec.Rows...) {
		for i, c := range row.Cells {
			if i == len(widths) {
				widths, minWidths = append(widths, 1), append(minWidths, 1)
			}
			c = diagram.OneLine(c)
			widths[i] = max(widths[i], text.StringWidthWithoutEscSequences(c))
			minWidths[i] = max(minWidths[i], min(widths[i], minColumnWidth), longestName(c))
		}
	}
	if tableWidth(minWidths) > maxWidth {
		for i := range minWidths {
			minWidths[i] = max(minWidths[i], min(widths[i], readableWidth))
		}
	}
	for excess := tableWidth(widths) - maxWidth; excess > 0; excess = tableWidth(widths) - maxWidth {
		widest := -1
		for i, w := range widths {
			if w > minWidths[i] && (widest < 0 || w > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest] = max(minWidths[widest], widths[widest]-excess)
	}
	return widths
}

// tableWidth returns the width of the columns and the gaps between them.
func tableWidth(widths []int) int {
	sum := 2 * (len(widths) - 1)
	for _, w := range widths {
		sum += w
	}
	return sum
}

// markup matches a word that is part of a raw JSON or XML response, which can be long and is not a name.
var markup = regexp.MustCompile(`[{}<>]|":`)

// longestName returns the width of the longest word in s that may be a name or an address.
func longestName(s string) (width int) {
	for word := range strings.FieldsSeq(s) {
		if !markup.MatchString(word) {
			width = max(width, text.StringWidthWithoutEscSequences(word))
		}
	}
	return width
}

// trimLines removes trailing spaces, including those before a colour reset.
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

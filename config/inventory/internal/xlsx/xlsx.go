// Package xlsx reads the text of the cells of an Excel workbook (ECMA-376), with merged cells and hyperlinks.
//
// A damaged workbook is an error, never a shorter sheet. Errors do not quote the content.
package xlsx

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"
)

const (
	// MaxColumns is the number of columns that may have values.
	MaxColumns = 200
	// maxBytes bounds each uncompressed part, and maxTotalBytes all parts that are read.
	maxBytes      = 64 << 20
	maxTotalBytes = 2 * maxBytes
	// maxCells bounds the cells of a workbook, including the empty ones to the left of a value.
	maxCells = 4_000_000
	// maxDepth bounds the nesting of XML elements, each of which the decoder keeps. Excel needs about 10 levels.
	maxDepth = 100
	// maxTokenBytes bounds a tag or a text, because attributes take ten times their size. A cell has at most 32,767 characters.
	maxTokenBytes = 1 << 20
)

var (
	errMissing  = errors.New("is a damaged workbook, or not an Excel workbook; save it as .xlsx or CSV")
	errDamaged  = errors.New("is a damaged workbook; open it and save it again")
	errTooLarge = fmt.Errorf("is a workbook with more than %d cells, or more than %d bytes in one part or %d in all; save the sheet with the machines as CSV", maxCells, maxBytes, maxTotalBytes)
	errTooWide  = fmt.Errorf("has a sheet with more than %d columns; hide that sheet, or delete the columns that init does not need", MaxColumns)
	errBadXML   = fmt.Errorf("is a damaged workbook, whose XML is nested deeper than %d levels or has a tag of more than %d bytes; open it and save it again", maxDepth, maxTokenBytes)
)

// Sheet is a worksheet. A hidden sheet has no rows.
type Sheet struct {
	Name   string
	Hidden bool
	Rows   []Row
}

// Row is a row that has at least one value.
type Row struct {
	Number int
	Cells  []string
	// Links holds the targets of hyperlinks by column index.
	Links map[int]string
}

type workbook struct {
	parts        map[string]*zip.File
	shared       []string
	bytes, cells int
}

// Read returns the sheets of a workbook.
func Read(data []byte) ([]Sheet, error) {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, errDamaged
	}
	w := workbook{parts: map[string]*zip.File{}}
	for _, f := range archive.File {
		w.parts[strings.ToLower(strings.ReplaceAll(f.Name, `\`, "/"))] = f
	}
	var sheets []Sheet
	var ids []string
	const main = "xl/workbook.xml"
	if err := w.scan(main, func(_ *xml.Decoder, e xml.StartElement) error {
		if e.Name.Local == "sheet" {
			state := attribute(e, "state")
			sheets = append(sheets, Sheet{Name: attribute(e, "name"), Hidden: state != "" && state != "visible"})
			ids = append(ids, attribute(e, "id"))
		}
		return nil
	}); err != nil {
		return nil, err
	}
	targets, err := w.relationships(main)
	if err != nil {
		return nil, err
	}
	if err := w.scan("xl/sharedStrings.xml", func(d *xml.Decoder, e xml.StartElement) error {
		if e.Name.Local != "si" {
			return nil
		}
		content, err := readContent(d)
		w.shared = append(w.shared, content.text)
		return errors.Join(err, w.count(1))
	}); err != nil && !errors.Is(err, errMissing) { // a workbook with inline strings has none
		return nil, err
	}
	for i := range sheets {
		if sheets[i].Hidden {
			continue
		}
		part, absolute := strings.CutPrefix(targets[ids[i]], "/")
		if !absolute {
			part = path.Join("xl", part)
		}
		if sheets[i].Rows, err = w.readSheet(part); err != nil {
			return nil, err
		}
	}
	return sheets, nil
}

func (w *workbook) count(cells int) error {
	if w.cells += cells; w.cells > maxCells {
		return errTooLarge
	}
	return nil
}

// scan calls visit for each element of a part. It reads to the end, where archive/zip verifies the checksum.
func (w *workbook) scan(name string, visit func(*xml.Decoder, xml.StartElement) error) error {
	f := w.parts[strings.ToLower(name)]
	if f == nil {
		return errMissing
	}
	// archive/zip reads no more than the declared size.
	if w.bytes += int(min(f.UncompressedSize64, maxTotalBytes)); f.UncompressedSize64 > maxBytes || w.bytes > maxTotalBytes {
		return errTooLarge
	}
	r, err := f.Open()
	if err != nil {
		return errDamaged
	}
	defer r.Close()
	for d := xml.NewTokenDecoder(newTokenLimiter(r)); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if e, ok := token.(xml.StartElement); ok {
			err = visit(d, e)
		}
		for _, limit := range []error{errTooLarge, errTooWide, errBadXML} {
			if errors.Is(err, limit) {
				return limit
			}
		}
		if err != nil { // its text can quote a cell
			return errDamaged
		}
	}
}

// tokenLimiter is an xml.TokenReader that enforces maxDepth and maxTokenBytes.
type tokenLimiter struct {
	input *io.LimitedReader
	from  *xml.Decoder
	depth int
}

func newTokenLimiter(r io.Reader) *tokenLimiter {
	input := &io.LimitedReader{R: r}
	return &tokenLimiter{input: input, from: xml.NewDecoder(input)}
}

// Token returns the next raw token. The decoder that calls it matches the tags.
func (l *tokenLimiter) Token() (xml.Token, error) {
	l.input.N = maxTokenBytes
	token, err := l.from.RawToken()
	if l.input.N == 0 {
		return nil, errBadXML
	}
	switch token.(type) {
	case xml.StartElement:
		if l.depth++; l.depth > maxDepth {
			return nil, errBadXML
		}
	case xml.EndElement:
		l.depth--
	}
	return token, err
}

// relationships returns the targets that a part refers to, by ID.
func (w *workbook) relationships(part string) (map[string]string, error) {
	targets := map[string]string{}
	err := w.scan(path.Join(path.Dir(part), "_rels", path.Base(part)+".rels"), func(_ *xml.Decoder, e xml.StartElement) error {
		targets[attribute(e, "Id")] = attribute(e, "Target")
		return nil
	})
	return targets, err
}

// attribute ignores the namespace, which differs between the transitional and the strict format.
func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// content is what a cell or a shared string contains.
type content struct{ value, text, formula string }

var escapedCharacter = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

// readContent reads up to the end of the current element. It joins runs of rich text and omits phonetic hints.
func readContent(d *xml.Decoder) (content, error) {
	var value, text, formula []byte
	inside := ""
	for depth := 1; depth > 0; {
		token, err := d.Token()
		switch token := token.(type) {
		case xml.StartElement:
			if inside = token.Name.Local; inside == "rPh" {
				err = d.Skip()
			} else {
				depth++
			}
		case xml.EndElement:
			inside = ""
			depth--
		case xml.CharData:
			switch inside {
			case "v":
				value = append(value, token...)
			case "t":
				text = append(text, token...)
			case "f":
				formula = append(formula, token...)
			}
		}
		if err != nil {
			return content{}, err
		}
	}
	return content{unescape(string(value)), unescape(string(text)), string(formula)}, nil
}

// unescape decodes the characters that XML cannot hold, such as _x000D_ for a carriage return.
func unescape(s string) string {
	if !strings.Contains(s, "_x") {
		return s
	}
	return escapedCharacter.ReplaceAllStringFunc(s, func(escape string) string {
		code, _ := strconv.ParseUint(escape[2:6], 16, 16) // matched as hexadecimal
		return string(rune(code))
	})
}

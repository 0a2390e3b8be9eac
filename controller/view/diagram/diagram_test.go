package diagram

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func at(seconds float64) time.Time {
	return noon.Add(time.Duration(seconds * float64(time.Second)))
}

// outage returns the diagram of a node that was down for the given number of seconds.
func outage(until float64) Diagram {
	return Diagram{Title: "What happened", Lanes: []Lane{
		{Title: "node-1", Spans: []Span{{at(0), at(50), "silent", Lost}, {at(50), at(until), "not Ready", Lost}, {at(until), at(until + 30), "Ready", Healthy}}},
		{Title: "nodefence", Marks: []Mark{{at(15), "case opened", Plain}, {at(50.2), "proved off", Off}, {at(50.4), "tainted", Off}, {at(until + 30), "case closed", Plain}}},
		{Title: "shop/db", Spans: []Span{{at(0), at(62), "down", Lost}}, Marks: []Mark{{at(62), "runs on node-2", Healthy}}},
	}}
}

// TestText checks the text rendering of a 3-minute outage and a 9-hour outage.
func TestText(t *testing.T) {
	for name, tt := range map[string]struct {
		until float64
		want  string
	}{
		"minutes": {180, `
UTC        12:00:00    12:00:30     12:01:00    12:01:30     12:02:00    12:02:30          12:03:30
           ┬───────────┬────────────┬───────────┬────────────┬───────────┬─────────────────────────┬
node-1     ├ silent ━━━━━━━━━━━├ not Ready ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━├ Ready ─────
nodefence        ● case opened  ● proved off, tainted                                  case closed ●
shop/db    ├ down ━━━━━━━━━━━━━━━━━━● runs on node-2
`},
		"a night": {9 * 3600, `
UTC        12:00:00           12:00:30            12:01:02                     21:00:00    21:00:30
           ┬──────────────────┬───────────────────┬──────────────//────────────┬───────────────────┬
node-1     ├ silent ━━━━━━━━━━━━━━━━━━━━━━├ not Ready ━━━━━━━━━━━//━━━━━━━━━━━━├ Ready ────────────
nodefence           ● case opened          ● proved off, tainted                       case closed ●
shop/db    ├ down ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━● runs on node-2
`},
	} {
		got := strings.Join(outage(tt.until).Text(100, false), "\n") + "\n"
		if got != tt.want[1:] {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, tt.want)
		}
	}
}

// TestEmpty checks that a diagram without a time range draws nothing.
func TestEmpty(t *testing.T) {
	for name, p := range map[string]Diagram{
		"nothing": {}, "only the current time": {Now: noon}, "an empty lane": {Lanes: []Lane{{Title: "node-1"}}, Now: noon},
		"one moment": {Lanes: []Lane{{Marks: []Mark{{At: noon}}}}, Now: noon},
	} {
		if !p.Empty() || len(p.Text(100, true)) > 0 || p.SVG(1000) != "" || strings.TrimSpace(p.SVGFile(1000)) != "" {
			t.Errorf("%s: got a drawing, want none", name)
		}
	}
}

// TestArbitraryDiagrams checks that random diagrams stay within their width, have no overlapping labels, and escape their text.
func TestArbitraryDiagrams(t *testing.T) {
	const trap = "</text><script>\x1b[2J\u202e&\n\xff"
	label := []string{"silent", "", "a name that is so long that it has no room beside anything else, wherever it stands, and goes on", trap, "…", "é漢"}
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 0))
		word := func() string { return label[r.IntN(len(label))] }
		moment := func() time.Time { // from a hundredth of a second to centuries
			return noon.Add(time.Duration(r.Float64() * float64(uint64(1)<<(20+r.IntN(43)))))
		}
		dia := Diagram{Title: word()}
		if r.IntN(2) == 0 {
			dia.Now = moment()
		}
		for range r.IntN(12) {
			l := Lane{Title: word()}
			for from := moment(); r.IntN(4) > 0; {
				to := moment()
				if to.After(from) {
					l.Spans = append(l.Spans, Span{from, to, word(), Tone(r.IntN(6))})
					from = to
				}
			}
			for r.IntN(5) > 0 {
				l.Marks = append(l.Marks, Mark{moment(), word(), Tone(r.IntN(6))})
			}
			dia.Lanes = append(dia.Lanes, l)
		}
		for _, width := range []int{40, 60, 100, 160} {
			for _, line := range dia.Text(width, false) {
				if length(line) > width || strings.ContainsAny(line, "\x1b\u202e\n") {
					t.Fatalf("seed %d: want at most %d columns and no control characters, got %q", seed, width, line)
				}
			}
		}
		for _, svg := range []string{dia.SVG(350), dia.SVGFile(1000)} {
			if err := wellFormed(svg); err != nil {
				t.Fatalf("seed %d: %v\n%s", seed, err, svg)
			}
		}
		c := canvas{width: 300, textWidth: textWidth, sign: 14, gap: 8, edge: 14}
		for _, row := range dia.layOut(c).rows {
			if err := checkLabels(c, row); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	}
}

// wellFormed returns an error if the SVG is not valid XML, or has an element that is not a known static one.
func wellFormed(svg string) error {
	known := []string{"svg", "g", "text", "title", "rect", "circle", "path", "style"}
	d := xml.NewDecoder(strings.NewReader(svg))
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if e, is := token.(xml.StartElement); is && !slices.Contains(known, e.Name.Local) {
			return fmt.Errorf("unexpected element %s", e.Name.Local)
		}
	}
}

// checkLabels returns an error if a row's labels overlap or extend beyond the canvas.
func checkLabels(c canvas, r row) error {
	type label struct {
		from, to float64
		label    string
	}
	lines := map[int][]label{}
	for _, f := range r.flags {
		w := label{f.at, f.at + c.sign + c.textWidth(f.label), f.label}
		if f.left {
			w = label{f.at - c.sign - c.textWidth(f.label), f.at, f.label}
		}
		if w.from < -0.01 || w.to > c.width+0.01 {
			return fmt.Errorf("label %+v is outside the canvas", w)
		}
		for _, o := range lines[f.row] {
			if w.from < o.to && o.from < w.to {
				return fmt.Errorf("label %+v overlaps %+v", w, o)
			}
		}
		lines[f.row] = append(lines[f.row], w)
	}
	return nil
}

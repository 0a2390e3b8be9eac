package inspect

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing/journal"
)

// Replayed is a recorded decision that was made again. Its JSON form is stable.
type Replayed struct {
	// Case is the name of the case.
	Case string `json:"case"`
	// Number counts the decisions of the case from 1.
	Number int       `json:"number"`
	At     time.Time `json:"at"`
	// Was is what came of it then, Is what comes of it now.
	Was  string `json:"was"`
	Is   string `json:"is"`
	Same bool   `json:"same"`
	// Rule is the rule of safety at which they part, such as S1; empty where they are the same.
	Rule string `json:"rule,omitempty"`
}

// now says by which rule a decision is another one, and what comes of it.
func (r Replayed) now() string { return r.Rule + ": " + r.Is }

// Replay makes recorded decisions again, each from the case as it was then.
func Replay(name string, decisions []journal.Decision) []Replayed {
	all := make([]Replayed, 0, len(decisions))
	for i, d := range decisions {
		again := journal.OutcomeOf(d.Decide())
		all = append(all, Replayed{
			Case: name, Number: i + 1, At: d.Observation.Now,
			Was: d.Outcome.String(), Is: again.String(), Same: again.Same(d.Outcome), Rule: d.Outcome.PartsAt(again),
		})
	}
	return all
}

// ReplayPage gives them for people: what is now as it was has its outcome once.
func ReplayPage(all []Replayed) Page {
	p := Part{Head: []string{"#", "time", "recorded", "replayed"}}
	differ := 0
	for _, r := range all {
		row := Row{Cells: []string{fmt.Sprint(r.Number), timeOfDay(r.At), r.Was, "unchanged"}}
		if !r.Same {
			differ++
			row.Cells[3] = r.now()
			row.Tone = Alarming
		}
		p.Rows = append(p.Rows, row)
	}
	summary := fmt.Sprintf("%s replayed, none changed.", counted(len(all), "decision"))
	if differ > 0 {
		summary = fmt.Sprintf("%d of %d decisions would now differ.", differ, len(all))
	}
	return Page{p, {Text: []string{summary}}}
}

// ReplayAllPage gives the decisions of many cases for people: of each case the first one that
// is another now, because what followed would have followed from it. Some cases were left out.
func ReplayAllPage(all []Replayed, leftOut int) Page {
	p := Part{Head: []string{"case", "time", "recorded", "replayed"}}
	cases := map[string]bool{}
	differs := map[string]bool{}
	for _, r := range all {
		cases[r.Case] = true
		if !r.Same && !differs[r.Case] {
			differs[r.Case] = true
			p.Rows = append(p.Rows, Row{Cells: []string{r.Case, r.At.UTC().Format("2006-01-02 15:04:05"), r.Was, r.now()}, Tone: Alarming})
		}
	}
	text := []string{fmt.Sprintf("Cases that would now differ: %d of %d.", len(differs), len(cases))}
	if leftOut > 0 {
		text = append(text, fmt.Sprintf("Cases skipped because they have no decisions to replay or their group is not in the configuration: %d.", leftOut))
	}
	if len(p.Rows) == 0 {
		return Page{{Text: text}}
	}
	return Page{p, {Text: text}}
}

package scenario

import (
	"fmt"
	"strings"
)

// Play runs the scenario that Draw generates from seed. It returns the file with its transcript,
// and any safety violations, including a taint or case that remains after the repair.
func Play(seed uint64) (file string, wrong []string, err error) {
	var out strings.Builder
	steps, err := Parse(strings.NewReader(Draw(seed)))
	if err != nil {
		return "", nil, err
	}
	w := New()
	for _, s := range steps {
		got, err := w.Exec(s.Commands)
		fmt.Fprintf(&out, "%s%s%s\n%s\n", s.Comment, s.Commands, separator, got)
		if err != nil {
			return out.String(), nil, err
		}
	}
	c := w.ctl.stored
	if w.node.Taint.Present {
		w.violations = append(w.violations, "S10: the node recovered long ago, but is still tainted")
	}
	if c.Open() {
		w.violations = append(w.violations, fmt.Sprintf("S9: the node recovered long ago, but the case is still %s", c.State))
	}
	return out.String(), w.violations, nil
}

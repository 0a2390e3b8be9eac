package config

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// Amount is a number of nodes or a percentage of all nodes.
type Amount struct {
	Value   int
	Percent bool
}

// String returns the amount as written in the file, such as 3 or 40%.
func (a Amount) String() string {
	s := strconv.Itoa(a.Value)
	if a.Percent {
		s += "%"
	}
	return s
}

// MarshalText returns the same text as String.
func (a Amount) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText accepts only digits, with an optional percent sign.
func (a *Amount) UnmarshalText(text []byte) error {
	digits, percent := strings.CutSuffix(string(text), "%")
	n, err := strconv.ParseUint(digits, 10, 31)
	if err != nil {
		return fmt.Errorf("is %q, but must be a number of nodes such as 3, or a percentage such as 40%%", text)
	}
	*a = Amount{Value: int(n), Percent: percent}
	return nil
}

// Options are a driver's options as JSON. They may contain secrets, so they are never printed
// (S13).
type Options json.RawMessage

// String returns only the size of the options.
func (o Options) String() string { return fmt.Sprintf("[%d bytes of options]", len(o)) }

// GoString returns only the size of the options.
func (o Options) GoString() string { return o.String() }

// MarshalJSON returns the options themselves, so that a marshalled Configuration can be parsed
// again.
func (o Options) MarshalJSON() ([]byte, error) { return json.RawMessage(o).MarshalJSON() }

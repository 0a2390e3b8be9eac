package journal

import (
	"encoding/json"

	"github.com/nodefence/nodefence/fencing"
)

// LastMode returns the mode under which a journal's last decision was made. It decodes nothing else, so it is much cheaper than
// Read, and works for a journal of another version. found is false if the journal is empty or damaged.
func LastMode(stored []byte) (mode fencing.Mode, found bool) {
	lines, err := unpack(stored)
	if err != nil || len(lines) == 0 {
		return mode, false
	}
	var last struct {
		Policy *struct {
			Mode fencing.Mode `json:"Mode"` // A journal omits the zero value, Observe.
		} `json:"Policy"`
	}
	if json.Unmarshal(lines[len(lines)-1], &last) != nil || last.Policy == nil {
		return mode, false
	}
	return last.Policy.Mode, true
}

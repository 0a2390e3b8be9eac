package impact

import "time"

// Fragile are the workloads that do not survive the loss of one node: none of their pods would run until it is back. Its
// JSON form is stored.
type Fragile struct {
	// At is when that was so.
	At    time.Time `json:"at"`
	Total int       `json:"total"`
	// First are some of them.
	First []FragileWorkload `json:"first,omitempty"`
}

// FragileWorkload is one of them.
type FragileWorkload struct {
	// Name is its kind, namespace and name, and Node the one that must not be lost.
	Name string `json:"name"`
	Node string `json:"node"`
	// Why its pods run nowhere else, and what its owner can change.
	Why    string `json:"why"`
	Remedy string `json:"remedy"`
}

// mostFragile bounds those that are named: some 10 KiB.
const maxFragile = 25

// Add takes in what the loss of one node costs.
func (f *Fragile) Add(l Loss) {
	for i := range l.Workloads {
		w := &l.Workloads[i]
		if w.Outcome != Gone {
			continue
		}
		f.Total++
		if len(f.First) < maxFragile {
			f.First = append(f.First, FragileWorkload{w.String(), l.Nodes[0], w.Reasons[0].Message, w.Reasons[0].Remedy})
		}
	}
}

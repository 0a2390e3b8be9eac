package impact

import "time"

// Fragile lists the workloads that would have no running pod after the loss of a single node. Its
// JSON form is stored.
type Fragile struct {
	// At is the time of the analysis.
	At    time.Time `json:"at"`
	Total int       `json:"total"`
	// First holds the first of the Total workloads.
	First []FragileWorkload `json:"first,omitempty"`
}

// FragileWorkload is an entry of Fragile.
type FragileWorkload struct {
	// Name has the kind, namespace and name. Node is the node that it depends on.
	Name string `json:"name"`
	Node string `json:"node"`
	// Why explains why it cannot move, and Remedy what its owner can change.
	Why    string `json:"why"`
	Remedy string `json:"remedy"`
}

// maxFragile limits First to about 10 KiB.
const maxFragile = 25

// Add records the workloads that the loss of one node stops.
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

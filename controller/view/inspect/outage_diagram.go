package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/controller/view/diagram"
	"github.com/nodefence/nodefence/fencing"
)

// maxLanes limits the node lanes and the workload lanes.
const maxLanes = 8

// Diagram draws the outages. Like Outage, it reveals only the names of the nodes.
func (o Outages) Diagram() diagram.Diagram {
	all := slices.Concat(o.Down, o.Over)
	dia := diagram.Diagram{Title: "Outages in " + o.Namespace}
	if len(o.Down) > 0 {
		dia.Now = o.AsOf
	}
	seen := map[string]bool{}
	for _, w := range all {
		if !seen[w.Node] && len(seen) < maxLanes {
			seen[w.Node] = true
			dia.Lanes = append(dia.Lanes, lostNodeLane(w))
		}
	}
	dia.Lanes = append(dia.Lanes, workloadLanes(slices.Concat(o.Workloads(), o.Over), o.AsOf)...)
	return dia
}

// lostNodeLane shows when a node failed and when it was proved off and tainted.
func lostNodeLane(w Outage) diagram.Lane {
	lane := diagram.Lane{Title: w.Node, Marks: []diagram.Mark{{At: w.DownSince, Label: "unresponsive", Tone: diagram.Lost}}}
	for _, s := range w.Steps {
		switch s.What {
		case "proved":
			lane.Marks = append(lane.Marks, diagram.Mark{At: s.At, Label: w.proof(), Tone: diagram.Off})
		case "tainted":
			lane.Marks = append(lane.Marks, diagram.Mark{At: s.At, Label: "tainted", Tone: diagram.Off})
		}
	}
	return lane
}

// workloadLanes returns lanes for the first workloads, those that are down first, and a count of
// the rest.
func workloadLanes(all []Outage, end time.Time) []diagram.Lane {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b Outage) int { return fencing.TrueFirst(a.Down, b.Down) })
	var lanes []diagram.Lane
	for _, o := range all[:min(len(all), maxLanes)] {
		lane := workloadLane(o, end)
		if len(lane.Spans)+len(lane.Marks) > 0 { // an empty lane means that no outcome was recorded
			lanes = append(lanes, lane)
		}
	}
	if more := all[min(len(all), maxLanes):]; len(more) > 0 {
		down := 0
		for _, o := range more {
			if o.Down {
				down++
			}
		}
		lanes = append(lanes, diagram.Lane{Title: fmt.Sprintf("and %d more: %d not recovered", len(more), down)})
	}
	return lanes
}

// workloadLane shows how long a workload lacked pods. Its other replicas may have kept running.
func workloadLane(o Outage, end time.Time) diagram.Lane {
	lane := diagram.Lane{Title: o.Namespace + "/" + o.Name}
	until := end
	if o.RunsSince != nil {
		until = *o.RunsSince
		label := "runs again"
		if len(o.RunsOn) > 0 {
			label = "runs on " + strings.Join(o.RunsOn, ", ")
		}
		lane.Marks = []diagram.Mark{{At: until, Label: label, Tone: diagram.Healthy}}
	}
	if (o.Down || o.RunsSince != nil) && o.DownSince.Before(until) {
		lane.Spans = []diagram.Span{{From: o.DownSince, To: until, Label: "affected", Tone: diagram.Lost}}
	}
	return lane
}

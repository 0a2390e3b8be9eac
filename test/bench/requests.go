package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// nodeName finds the node in the name of a Node, Lease, case, pod or Event, or in a field selector.
var nodeName = regexp.MustCompile(`fleet-\d+`)

// purposes names the controller's requests by verb and resource.
var purposes = map[string]string{
	"create fencingcases":       "create the case",
	"update fencingcases":       "store the case",
	"create events":             "Events",
	"patch events":              "Events",
	"list pods":                 "record the workloads",
	"list poddisruptionbudgets": "record the workloads",
	"get nodes":                 "final safety check: Node",
	"list fencingrequests":      "final safety check: pauses",
	"get namespaces":            "final safety check: claims",
	"patch nodes":               "apply the taint",
	"get secrets":               "BMC credentials",
	"update leases":             "renew Leases",
	"get leases":                "confirm the leadership",
	"update fencingmachines":    "periodic check",
}

func purposeOf(r controlplane.Request) string {
	if r.Object.Resource == "leases" && r.Object.Namespace == corev1.NamespaceNodeLease {
		return "final safety check: node Lease"
	}
	if r.URI == "/readyz" {
		return "check the connection"
	}
	kind := r.Verb + " " + r.Object.Resource
	return cmp.Or(purposes[kind], kind)
}

// countRestarts counts the watches that ended after a time, and the watched collections that were listed again. A move to another
// connection ends all watches of the old one. A watch also expires by itself after 5 to 10 minutes.
func countRestarts(all []controlplane.Request, since time.Time) (ended, relists int) {
	for _, r := range all {
		switch {
		case r.Finished.Before(since):
		case r.Verb == "watch":
			ended++
		case r.Verb == "list" && strings.Contains(r.URI, "resourceVersion=") && !strings.Contains(r.URI, "Selector=") && r.Object.Resource != "poddisruptionbudgets":
			relists++
		}
	}
	return ended, relists
}

// usage counts the requests for one purpose.
type usage struct {
	// took has the time of each request in the API server.
	took []time.Duration
	// perNode is the mean for a tainted node, up to its taint.
	perNode float64
}

// usages holds the usage of each purpose.
type usages map[string]usage

// countRequests counts the requests since the first loss. A tainted node is charged with the requests about it up to its
// taint, and with an equal share of those up to the last taint that are about no particular node.
func countRequests(all []controlplane.Request, losses []story.Loss) usages {
	tainted := map[string]time.Time{}
	var last time.Time
	for _, l := range losses {
		if l.Tainted.IsZero() {
			continue
		}
		tainted[l.Node] = l.Tainted
		if l.Tainted.After(last) {
			last = l.Tainted
		}
	}
	counts := usages{}
	for _, r := range all {
		if r.Received.Before(losses[0].Failed) {
			continue
		}
		u := counts[purposeOf(r)]
		u.took = append(u.took, r.Finished.Sub(r.Received))
		node := nodeName.FindString(r.Object.Name + " " + r.URI)
		if node == "" && r.Received.Before(last) || r.Received.Before(tainted[node]) {
			u.perNode += 1 / float64(len(tainted))
		}
		counts[purposeOf(r)] = u
	}
	return counts
}

func (all usages) sum() (sum usage) {
	for _, u := range all {
		sum = usage{append(sum.took, u.took...), sum.perNode + u.perNode}
	}
	return sum
}

func (all usages) print(out io.Writer) {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "PURPOSE\tREQUESTS\tPER NODE UP TO ITS TAINT\tMEDIAN TIME IN THE API SERVER\tP99")
	line := func(purpose string, u usage) {
		if took := slices.Sorted(slices.Values(u.took)); len(took) > 0 {
			fmt.Fprintf(t, "%s\t%d\t%.2f\t%s\t%s\n", purpose, len(took), u.perNode, formatDuration(at(took, .5)), formatDuration(at(took, .99)))
		}
	}
	for _, purpose := range slices.Sorted(maps.Keys(all)) {
		line(purpose, all[purpose])
	}
	line("total", all.sum())
	_ = t.Flush() // there is nowhere to report the error
}

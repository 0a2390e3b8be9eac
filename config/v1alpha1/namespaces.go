package v1alpha1

import (
	"slices"
	"strings"
)

// NamespacesOf returns the workloads' namespaces, sorted and comma-separated, for display in a list
// of cases.
func NamespacesOf(workloads []WorkloadOutage) string {
	names := make([]string, 0, len(workloads))
	for i := range workloads {
		names = append(names, workloads[i].Namespace)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ",")
}

package ui

import (
	"reflect"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing/message"
)

// limited is the beginning of a list. More counts the rest.
type limited[T any] struct {
	First []T
	More  int
}

func limit[T any](all []T, n int) limited[T] {
	return limited[T]{First: all[:min(len(all), n)], More: max(0, len(all)-n)}
}

// Total returns the length of the whole list.
func (l limited[T]) Total() int { return len(l.First) + l.More }

// nodesPage is the data of nodes.html.
type nodesPage struct {
	// Text, Domain and Condition are the filters. Each may be empty.
	Text, Domain string
	Condition    inspect.NodeCondition
	Conditions   []inspect.NodeCondition
	Nodes        limited[nodeView]
}

// countedInTemplate is message.Plural for a template, whose numbers have several integer types.
func countedInTemplate(n any, noun string) string {
	return message.Plural(int(reflect.ValueOf(n).Int()), noun)
}

// unnamed returns how many names n omits.
func unnamed(n *v1alpha1.Names) int { return max(0, int(n.Total)-len(n.Names)) }

// moment converts any of the API's time types, and returns zero for nil.
func moment(t any) time.Time {
	switch t := t.(type) {
	case time.Time:
		return t
	case metav1.MicroTime:
		return t.Time
	case *metav1.MicroTime:
		if t != nil {
			return t.Time
		}
	}
	return time.Time{}
}

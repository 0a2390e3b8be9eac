package inspect_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// Without an outage to list, status and history state the count of the pods, or why there is none.
func TestCommandsStateTheCountOfPods(t *testing.T) {
	const check = " To check the pods, run: kubectl -n shop get pods -o wide"
	for want, o := range map[string]inspect.Outages{
		"12 of 12 pods are Ready.": {Pods: &kube.PodCount{Total: 12, Ready: 12}},
		"11 of 12 pods are Ready. 1 pod is unready on a Ready node. nodefence has recorded no outage that explains this." + check: {Pods: &kube.PodCount{Total: 12, Ready: 11}},
		"1 of 2 pods are Ready. 1 pod is on a failed node." + check:                                                               {Pods: &kube.PodCount{Total: 2, Ready: 1, OnFailedNodes: 1}},
		"0 of 3 pods are Ready. 2 pods are on failed nodes. 1 pod is waiting for a node. A node failure may affect workloads that are not listed yet." + check: {
			Pods: &kube.PodCount{Total: 3, OnFailedNodes: 2, Unscheduled: 1}, Unlisted: true,
		},
		"No pods found. If you expected pods, check the spelling of the namespace.": {Pods: &kube.PodCount{}},
		"No pods found.":                     {Pods: &kube.PodCount{}, Unread: 1},
		"The pods were not counted." + check: {},
		"The pods were not counted, and the workloads of a failed node without a case are not listed, because the Nodes cannot be read: forbidden.": {NodesUnknown: "forbidden"},
	} {
		o.Namespace, o.AsOf = "shop", viewtest.Now
		for _, doc := range []document.Document{o.StatusDocument(), o.HistoryDocument()} {
			if text := doc[0].Text; text[len(text)-1] != want {
				t.Errorf("got %q, want %q", text, want)
			}
		}
	}
}

// The outages that history lists do not show that there are no others.
func TestHistoryWarnsThatItIsIncomplete(t *testing.T) {
	for want, change := range map[string]func(*inspect.Outages){
		"not listed yet":       func(o *inspect.Outages) { o.Unlisted = true },
		"Out of date":          func(o *inspect.Outages) { o.Stale = true },
		"Nodes cannot be read": func(o *inspect.Outages) { o.NodesUnknown = "forbidden" },
	} {
		o := inspect.OutagesIn("shop", viewtest.Now, inspect.OutagesOf(taintedCase()))
		change(&o)
		if section := o.HistoryDocument()[0]; len(section.Rows) == 0 || !strings.Contains(strings.Join(section.Text, " "), want) {
			t.Errorf("got %+v, want the outages and %q", section, want)
		}
	}
}

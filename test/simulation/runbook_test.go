package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/test/crdtable"
	"github.com/nodefence/nodefence/test/golden"
)

// runbookExample is an incident in docs/runbook.md, whose output comes from a run with the manual's configuration in Confirm mode.
type runbookExample struct {
	*product
	name string
}

// publish compares a block of the example with the runbook.
func (e runbookExample) publish(part, language, text string) {
	e.t.Helper()
	marker := e.name + " " + part
	golden.Section(e.t, "../../docs/runbook.md", "<!-- example: "+marker+" -->\n", "<!-- end of "+marker+" -->\n", "```"+language+"\n"+strings.TrimSpace(text)+"\n```\n")
}

// publishNotification waits for the alert with the reason, and publishes its headline and its advice.
func (e runbookExample) publishNotification(reason string) {
	e.t.Helper()
	var alert []receivedAlert
	e.await(pageDeadline, "an alert for "+reason, func() bool {
		alert = slices.DeleteFunc(e.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["reason"] != reason })
		return len(alert) > 0
	})
	e.publish("notification", "text", strings.Join(strings.Split(alert[0].Annotations["description"], "\n")[:2], "\n"))
}

// publishStatus publishes the table of open cases, half a minute later.
func (e runbookExample) publishStatus() {
	e.t.Helper()
	e.run(30 * time.Second)
	cases := slices.DeleteFunc(e.newViewer().status().Document(time.Now()), func(s document.Section) bool { return s.Title != "Open cases" })
	e.publish("status", "console", "$ nodefence status\n...\n"+cases.Text(document.Style{Width: 100}))
}

// publishCaseList publishes the default columns of the only case, in kubectl's format.
func (e runbookExample) publishCaseList() {
	e.t.Helper()
	cases, _ := e.api.list(v1alpha1.FencingCases, "", "")
	if len(cases) != 1 {
		e.t.Fatalf("got %d cases, want 1", len(cases))
	}
	all, err := crdtable.New(v1alpha1.FencingCases, cases)
	if err != nil {
		e.t.Fatal(err)
	}
	var headings, cells []string
	for i, c := range all.ColumnDefinitions {
		if c.Priority == 0 { // The others need -o wide.
			text, _ := all.Rows[0].Cells[i].(string)
			headings, cells = append(headings, strings.ToUpper(c.Name)), append(cells, text)
		}
	}
	var table strings.Builder
	columns := tabwriter.NewWriter(&table, 6, 4, 3, ' ', 0)
	fmt.Fprintf(columns, "%s\n%s\n", strings.Join(headings, "\t"), strings.Join(cells, "\t"))
	_ = columns.Flush() // A strings.Builder never fails.
	e.publish("cases", "console", "$ kubectl get fencingcases\n"+table.String())
}

// publishExplanation publishes the answer with which explain begins.
func (e runbookExample) publishExplanation() {
	e.t.Helper()
	explanation, err := inspect.Cluster{Now: time.Now(), Cases: e.cases(), Nodes: []inspect.Node{{Name: "node-1", Ready: string(ready(e.node("node-1")))}}}.Explain("node-1")
	if err != nil {
		e.t.Fatal(err)
	}
	e.publish("explanation", "console", "$ nodefence explain node-1\n"+explanation.Document()[:1].Text(document.Style{Width: 100})+"...")
}

// publishRequest makes the request of a command, publishes the response, and requires the failover.
func (e runbookExample) publishRequest(command string, spec v1alpha1.FencingRequestSpec) {
	e.t.Helper()
	spec.NodeName = "node-1"
	name := e.createRequest(spec)
	e.await(time.Minute, "tainted", func() bool { return e.tainted("node-1") })
	status := e.requestStatus(name)
	e.publish("command", "console", fmt.Sprintf("$ nodefence %s --reason %q\n%s: %s", command, spec.Reason, strings.ToLower(status.Answer), status.Message))
}

func TestRunbookExamples(t *testing.T) {
	for name, incident := range map[string]func(runbookExample){
		"failover": func(e runbookExample) {
			e.losePower()
			e.publishNotification("TaintApplied")
			e.publishStatus()
			e.wantPagesAfter(time.Minute)
		},
		"hang": func(e runbookExample) {
			e.hangKernel()
			e.publishNotification("PoweredOn")
			e.publishStatus()
			e.publishExplanation()
			e.publishRequest("fence node-1 --power-on", v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true, Reason: "kernel hang, seen on the console"})
			e.await(10*time.Minute, "back in service", func() bool { return e.schedulable("node-1") })
		},
		"unreachable": func(e runbookExample) {
			e.unplug()
			e.publishNotification("Unreachable")
			e.publishStatus()
			e.publishCaseList()
			e.publishRequest("confirm-off node-1", v1alpha1.FencingRequestSpec{Action: "ConfirmOff", Reason: "no power, checked at the PDU"})
		},
	} {
		s := confirmingSite(onIPMI, 6)
		s.exactTiming = true
		withProduct(t, s, func(p *product) { incident(runbookExample{p, name}) })
	}
}

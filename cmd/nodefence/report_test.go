package main

import "testing"

func TestReportOfANode(t *testing.T) {
	kubeconfig, _ := fixtureServer(t, true)
	if out, errs, err := run(t, "report", "node-1", "--kubeconfig", kubeconfig); err != nil || out != goldenView(t, "report-node-1.md") {
		t.Errorf("got error %v, want the text of report-node-1.md\n%s\n%s", err, errs, out)
	}
}

package main

import (
	"strings"
	"testing"
)

func TestReportPrintsEveryKindOfFailureLast(t *testing.T) {
	const events = `{"Action":"output","Package":"fails","Test":"TestA","Output":"got 1, want 2\n"}
{"Action":"fail","Package":"fails","Test":"TestA"}
{"Action":"fail","Package":"fails"}
{"Action":"output","Package":"hangs","Test":"TestB","Output":"panic: test timed out\n"}
{"Action":"fail","Package":"hangs"}
{"Action":"output","Package":"leaks","Output":"found unexpected goroutines\n"}
{"Action":"fail","Package":"leaks"}
{"Action":"output","Package":"passes","Test":"TestC","Output":"a log line\n"}
{"Action":"pass","Package":"passes","Test":"TestC"}
{"Action":"output","Package":"passes","Test":"TestD","Output":"  a log line\n  ipmitool is missing\n--- SKIP: TestD\n"}
{"Action":"skip","Package":"passes","Test":"TestD"}
{"Action":"pass","Package":"passes","Elapsed":1.5}
`
	const want = `FAIL fails TestA
FAIL fails 0.0s
FAIL hangs 0.0s
FAIL hangs TestB
FAIL leaks 0.0s
ok   passes 1.5s
skipped: passes TestD: ipmitool is missing

FAIL fails TestA
got 1, want 2

FAIL hangs TestB
panic: test timed out
found unexpected goroutines
1 passed, 3 failed, 1 skipped
`
	var out strings.Builder
	r := newReport(&out)
	if err := r.read(strings.NewReader(events)); err != nil {
		t.Fatal(err)
	}
	if err := r.close(); err == nil || out.String() != want {
		t.Errorf("got the error %v and\n%s\nwant an error and\n%s", err, &out, want)
	}
}

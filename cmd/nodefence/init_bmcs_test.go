package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/onboard"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestInitBadBMCs checks that each faulty BMC is listed with the reason, and does not prevent init from finding the
// other machines.
func TestInitBadBMCs(t *testing.T) {
	r := newRoom(t)
	list := "node,bmc\n"
	want := map[string]string{}
	elsewhere := r.redfish(lab.New(lab.Config{Name: "elsewhere"}))
	for name, c := range map[string]struct {
		quirk redfishbmc.Quirk
		why   string
	}{
		"hangs":     {redfishbmc.HangForever, "no complete response within the deadline"},
		"half":      {redfishbmc.CutHalfway, "before its response was complete"},
		"page":      {redfishbmc.HTMLBody, "instead of JSON"},
		"endless":   {redfishbmc.EndlessBody, "more than"},
		"redirects": {redfishbmc.Redirect(307, elsewhere.URL()), "redirect"},
		"mismatch":  {redfishbmc.WrongMachine(), "a different machine responds: UUID is"},
		"unnamed":   {redfishbmc.UUIDZero, "no identifier that can be compared"},
	} {
		b := r.redfish(r.node(name))
		b.Set(c.quirk)
		list += name + "," + b.Addr() + "\n"
		want[name] = c.why
	}
	list += "unreachable,127.0.0.1:1\n"
	r.node("unreachable")
	want["unreachable"] = "it presents no certificate"
	good := r.redfish(r.node("good"))
	list += "good," + good.Addr() + "\n"

	out, errs, err := r.init("--inventory", clitest.File(t, "list.csv", list), "--account", r.account("bmc"), "--timeout", "10s", "-o", "json")
	if clitest.ExitStatus(err) != cli.ExitFindings {
		t.Fatalf("got error %v, want findings\n%s", err, errs)
	}
	var got onboard.InitResult
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatalf("got error %v, want valid JSON\n%s", err, out)
	}
	if len(got.Nodes) != 1 || got.Nodes[0].Node != "good" {
		t.Errorf("got the matched nodes %+v, want only the node good", got.Nodes)
	}
	for _, l := range got.WithoutMachine {
		if w := want[l.Name]; w == "" || !strings.Contains(l.Why, w) || !strings.Contains(l.Nearest, "list.csv") {
			t.Errorf("got %+v, want %q", l, w)
		}
		delete(want, l.Name)
	}
	if len(want) > 0 {
		t.Errorf("not listed: %v", want)
	}
	if n := len(elsewhere.Requests()); n > 0 {
		t.Errorf("%d requests followed a BMC's redirect, want 0", n)
	}
	r.parsed(got.Configuration)
}

// TestInitDuplicateUUID checks that a UUID that two machines report identifies neither.
func TestInitDuplicateUUID(t *testing.T) {
	r := newRoom(t)
	one := r.redfish(r.node("one"))
	two := r.redfish(r.node("two"))
	two.Set(redfishbmc.SystemUUID(r.nodes[0].Status.NodeInfo.SystemUUID))
	three := r.redfish(r.node("three"))
	out, errs, err := r.init("--inventory", clitest.File(t, "list", "one "+one.Addr()+"\ntwo "+two.Addr()+"\nthree "+three.Addr()+"\n"), "--account", r.account("bmc"))
	if clitest.ExitStatus(err) != cli.ExitFindings || strings.Count(strings.Join(strings.Fields(errs), " "), "reports the same system UUID") != 2 {
		t.Errorf("got error %v, want two findings about the duplicate UUID\n%s", err, errs)
	}
	if got := r.addresses(r.parsed(out)); strings.Contains(got, "at "+one.Addr()) || strings.Contains(got, "at "+two.Addr()) || !strings.Contains(got, "at "+three.Addr()) {
		t.Errorf("got the addresses below, want only the machine with a unique UUID:\n%s", got)
	}
}

// TestInitStopsAfterARejectedPassword checks that init sends a rejected password to no further machine.
func TestInitStopsAfterARejectedPassword(t *testing.T) {
	r := newRoom(t)
	list := "node,bmc,account\n"
	var bmcs []*redfishbmc.BMC
	for i := range 4 {
		b := r.redfish(r.node(fmt.Sprintf("node-%d", i)))
		list += fmt.Sprintf("node-%d,%s,%s\n", i, b.Addr(), []string{"bad", "bad", "bad", "bmc"}[i])
		bmcs = append(bmcs, b)
	}
	bad := clitest.File(t, "bad.yaml", "username: admin\npassword: "+clitest.Canary+"\n")
	out, errs, err := r.init("--inventory", clitest.File(t, "list.csv", list), "--account", "bad="+bad, "--account", r.account("bmc"))
	if clitest.ExitStatus(err) != cli.ExitFindings {
		t.Errorf("got error %v, want findings\n%s", err, errs)
	}
	logins := 0
	for _, b := range bmcs[:3] {
		for _, q := range b.Requests() {
			if q.Method == "POST" {
				logins++
			}
		}
	}
	if logins != 1 {
		t.Errorf("the wrong password was sent %d times, want once", logins)
	}
	for _, want := range []string{"the account bad was rejected;", "more failed logins may lock it"} {
		if !strings.Contains(strings.Join(strings.Fields(errs), " "), want) {
			t.Errorf("%q is missing in\n%s", want, errs)
		}
	}
	if strings.Contains(out+errs, clitest.Canary) {
		t.Error("the output contains a password")
	}
	if got := r.addresses(r.parsed(out)); !strings.Contains(got, "node-3: redfish at "+bmcs[3].Addr()) {
		t.Errorf("the machine of the other account is not found:\n%s", got)
	}
}

// TestInitRejectedAccountSkipsOtherDrivers checks that an account that a BMC has rejected is not then tried on a vCenter.
func TestInitRejectedAccountSkipsOtherDrivers(t *testing.T) {
	r := newRoom(t)
	center := r.vcenter(r.node("virtual"))
	b := r.redfish(r.node("metal"))
	bad := clitest.File(t, "bad.yaml", "username: admin\npassword: "+clitest.Canary+"\n")
	list := clitest.File(t, "list.csv", "node,bmc,type\nvirtual,"+center.Addr()+",vSphere\nmetal,"+b.Addr()+",\n")
	_, errs, err := r.init("--inventory", list, "--account", "bad="+bad)
	if clitest.ExitStatus(err) != cli.ExitFindings || center.Count("Login") != 0 || !strings.Contains(strings.Join(strings.Fields(errs), " "), "the account bad was rejected at") {
		t.Errorf("got error %v and %d vCenter logins, want a rejected account and no login\n%s", err, center.Count("Login"), errs)
	}
}

// TestInitSendsNothingFirst checks that init sends credentials only to machines whose certificate has been accepted.
func TestInitSendsNothingFirst(t *testing.T) {
	r := newRoom(t)
	mine := r.redfish(r.node("mine"))
	other := r.redfish(r.node("other"))
	old := r.ipmi(r.node("old"))
	list := clitest.File(t, "list.txt", "mine "+mine.Addr()+"\nother "+other.Addr()+"\nold "+old.Addr()+"\n")
	args := []string{"init", "--kubeconfig", r.kubeconfig, "--inventory", list, "--account", r.account("bmc"), "--timeout", "1m"}
	out, errs, err := run(t, args...)
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, "No password was sent yet") || len(mine.Requests())+len(other.Requests()) != 0 {
		t.Errorf("got error %v and %d requests, want findings and no request\n%s", err, len(mine.Requests())+len(other.Requests()), errs)
	}
	for _, line := range strings.Split(out, "\n") {
		if len([]rune(line)) > 100 {
			t.Errorf("a line has more than 100 columns: %s", line)
		}
	}
	// Use the format that openssl prints.
	colons := onboard.WithColons(mine.Fingerprint())
	out, errs, err = run(t, append(args, "--accept", clitest.File(t, "a.txt", "sha256 Fingerprint="+colons+"\n"))...)
	if clitest.ExitStatus(err) != cli.ExitFindings || len(other.Requests()) != 0 || len(mine.Requests()) == 0 {
		t.Errorf("got error %v and %d requests to the other machine, want findings and requests only to the accepted machine\n%s", err, len(other.Requests()), errs)
	}
	got := r.addresses(r.parsed(out))
	if !strings.Contains(got, "mine: redfish at "+mine.Addr()) || !strings.Contains(strings.Join(strings.Fields(errs), " "), onboard.NotAccepted) {
		t.Errorf("got %s, want the accepted machine, and the other reported as not accepted\n%s", got, errs)
	}
}

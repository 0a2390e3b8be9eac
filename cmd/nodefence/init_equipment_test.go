package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// These tests cover ordinary equipment that init cannot use as it is listed. Each follows the advice too.

const vendorDefaultUUID = "03000200-0400-0500-0006-000700080009"

// initWith runs init on an inventory of names, addresses and serial numbers. It returns the messages on one line.
func (r *room) initWith(rows string, args ...string) (configuration, said string, err error) {
	r.t.Helper()
	list := clitest.File(r.t, "list.csv", "name,bmc,serial\n"+rows+"\n")
	out, errs, err := r.init(append(args, "--inventory", list, "--account", r.account("bmc"))...)
	return out, strings.Join(strings.Fields(errs), " "), err
}

// expectAdvice expects init to fail with each of the wanted texts, and returns its messages.
func (r *room) expectAdvice(rows string, args []string, wanted ...string) string {
	r.t.Helper()
	_, said, err := r.initWith(rows, args...)
	for _, want := range wanted {
		if err == nil || !strings.Contains(said, want) {
			r.t.Errorf("got the error %v and %s\nwant a failure with %q", err, said, want)
		}
	}
	return said
}

func (r *room) expectConfiguration(rows string, args ...string) string {
	r.t.Helper()
	out, said, err := r.initWith(rows, args...)
	if err != nil {
		r.t.Fatalf("after following the advice: got the error %v and %s", err, said)
	}
	return out
}

func TestInitAdvisesOnAnAccountThatWorksOnlyOverIPMI(t *testing.T) {
	r := newRoom(t)
	m := r.node("one")
	web := r.redfish(m)
	web.Set(redfishbmc.Unauthorized.At(redfishbmc.Everything))
	r.expectAdvice("one,"+web.Addr()+",", []string{"--ipmi"}, "was rejected", "ipmi://HOST")
	r.expectConfiguration("one,ipmi://" + r.ipmi(m).Addr() + ",")
}

func TestInitAdvisesOnAMachineWithoutAnIdentity(t *testing.T) {
	r := newRoom(t)
	b := r.redfish(r.node("one"))
	b.Set(redfishbmc.SystemUUID(vendorDefaultUUID))
	row := "one," + b.Addr() + ","
	r.expectAdvice(row, nil, "column serial")
	r.expectConfiguration(row + "SN-one")

	b.Set(redfishbmc.SystemUUID(vendorDefaultUUID), redfishbmc.SerialDefault)
	r.expectAdvice(row, nil, "no usable serial number", "--unverified and set identity.allowUnproved")
	unverified := strings.Replace(r.expectConfiguration(row, "--unverified"), "requireFingerprint: true", "fingerprint: "+b.Fingerprint(), 1)
	check := func(status int, text string) string {
		out, _ := r.expect(status, "check", clitest.File(t, "nodefence.yaml", text), "--account", r.account("bmc"))
		return out
	}
	if out := check(cli.ExitFindings, unverified); !strings.Contains(out, "README.md#identity") || strings.Contains(out, "allowUnproved") {
		t.Errorf("check names no next step, or advises disabling the guard:\n%s", out)
	}
	check(0, strings.Replace(unverified, "  mode: Observe", "  identity: {allowUnproved: true}\n  mode: Observe", 1))
}

// A BMC with another usable identifier probably belongs to another machine.
func TestInitDoesNotAdviseAllowUnprovedOnAMismatch(t *testing.T) {
	for uuid, serial := range map[string]string{"6d1f3c52-8b7a-4e09-a3d4-5c2e91b7f860": "", vendorDefaultUUID: "SN-another"} {
		r := newRoom(t)
		b := r.redfish(r.node("one"))
		b.Set(redfishbmc.SystemUUID(uuid))
		if said := r.expectAdvice("one,"+b.Addr()+","+serial, nil, "check the address"); strings.Contains(said, "allowUnproved") {
			t.Errorf("got %s\nwant no advice to set allowUnproved", said)
		}
	}
}

func TestInitAdvisesOnSeveralSystemsWithoutUUIDs(t *testing.T) {
	for _, withoutUUID := range []int{1, 2} {
		r := newRoom(t)
		chassis := r.redfish(r.node("one"), r.node("two"))
		for i := range withoutUUID {
			r.nodes[i].Status.NodeInfo.SystemUUID = vendorDefaultUUID
		}
		r.expectAdvice(fmt.Sprintf("one,%s,SN-one\ntwo,%[1]s,SN-two", chassis.Addr()), nil, "https://HOST/redfish/v1/Systems/1")
		r.expectConfiguration(fmt.Sprintf("one,https://%s/redfish/v1/Systems/1,SN-one\ntwo,https://%[1]s/redfish/v1/Systems/2,SN-two", chassis.Addr()))
	}
}

func TestCheckSaysIfThePowerOffIsUnverified(t *testing.T) {
	r := newRoom(t)
	b := r.redfish(r.node("one"))
	generated := r.expectConfiguration("one," + b.Addr() + ",")
	warns := func(mode string) bool {
		file := clitest.File(t, "nodefence.yaml", strings.Replace(generated, "mode: Observe", "mode: "+mode, 1))
		_, errs := r.expect(0, "check", file, "--account", r.account("bmc"))
		return strings.Contains(errs, "warning: permission to power off: not checked")
	}
	if warns("Fence") {
		t.Error("got a warning about a BMC that shows its roles")
	}
	b.Set(redfishbmc.Forbidden.At(redfishbmc.AreaOther))
	if !warns("Fence") || warns("Confirm") {
		t.Error("for a BMC that hides its roles: want a warning in Fence mode only")
	}
}

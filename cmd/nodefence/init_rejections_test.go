package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab/prismapi"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

// expectInitFailure runs init on the inventory, which must fail with the advice. It returns what init has printed, on one line.
func (r *room) expectInitFailure(advice, inventory string, args ...string) string {
	r.t.Helper()
	out, errs, err := r.init(append([]string{"--inventory", clitest.File(r.t, "hosts.csv", inventory)}, args...)...)
	said := strings.Join(strings.Fields(errs), " ")
	if err == nil || !strings.Contains(said, advice) || strings.Contains(out+errs, "adminpass") {
		r.t.Errorf("got the error %v, want a failure with %q and without the password\n%s", err, advice, errs)
	}
	return said
}

// standaloneHost starts a Proxmox host that runs one node, and returns its address.
func (r *room) standaloneHost(node string, token pveapi.Token) string {
	s := pveapi.Start(token)
	r.t.Cleanup(s.Close)
	s.StandAlone()
	s.Put(pveapi.VM{ID: 100, Name: node, Node: "pve-1", UUID: r.node(node).UUID().String(), Uptime: 3600, Status: "running"})
	return s.StartHosts(r.t, 1, time.Now().AddDate(1, 0, 0)).Servers[0].Listener.Addr().String()
}

func TestInitGivesTheHypervisorsAdviceOnARejection(t *testing.T) {
	for advice, start := range map[string]func(*room) string{
		"must be an API token name": func(r *room) string { return r.pveCluster("node").rows },
		"an expired password":       func(r *room) string { return "vcenter," + r.vcenter(r.node("node-0")).Addr() + ",vSphere\n" },
		"for an API key": func(r *room) string {
			r.node("node-0")
			prism := prismapi.Start(prismapi.Records{}, prismapi.Account{Name: "admin", Password: "adminpass"})
			t.Cleanup(prism.Close)
			return "prism," + prism.Addr() + ",Nutanix\n"
		},
	} {
		r := newRoom(t)
		root := "root=" + clitest.File(t, "root.yaml", "username: root@pam\npassword: adminpass\n")
		if said := r.expectInitFailure(advice, "name,address,type\n"+start(r), "--account", root); strings.Contains(said, "user name or password") {
			t.Errorf("got %s, want only the driver's advice", said)
		}
	}
}

func TestInitNamesThePrivilegeThatShowsGuests(t *testing.T) {
	r := newRoom(t)
	host := r.standaloneHost("node-0", pveapi.Token{ID: "admin", Secret: "adminpass", SeesNoGuests: true})
	r.expectInitFailure("VM.Audit", "name,address,type\npve-1,"+host+",Proxmox\n", "--account", r.account("pve"))

	r = newRoom(t)
	c := r.pveCluster("node")
	c.Delete(101) // The token may read only the other guests.
	r.expectInitFailure("VM.Audit", "name,address,type\n"+c.rows, "--account", r.account("pve"))

	r = newRoom(t)
	vcenter := r.vcenter(r.node("other"))
	r.nodes = nil
	r.node("node-0")
	r.expectInitFailure("Read-only role", "name,address,type\nvcenter,"+vcenter.Addr()+",vSphere\n", "--account", r.account("vcenter"))
}

// Hosts without a cluster each generate their own secret, for a token of the same name.
func TestInitLeadsToAnAccountForEachStandaloneHost(t *testing.T) {
	r := newRoom(t)
	var accounts []string
	plain, withUsers, withAccounts := "name,address,type\n", "name,address,type,user\n", "name,address,type,account\n"
	for i := range 2 {
		name, secret := fmt.Sprint("pve-", i), fmt.Sprint("secret-", i)
		row := name + "," + r.standaloneHost(fmt.Sprint("node-", i), pveapi.Token{ID: "nodefence@pve!fence", Secret: secret}) + ",Proxmox"
		plain += row + "\n"
		withUsers += row + ",nodefence@pve!fence\n"
		withAccounts += row + "," + name + "\n"
		accounts = append(accounts, "--account", name+"="+clitest.File(t, name+".yaml", "username: nodefence@pve!fence\npassword: "+secret+"\n"))
	}
	r.expectInitFailure("column account", plain, accounts[:2]...)
	if said := r.expectInitFailure("column account", plain, accounts...); strings.Contains(said, "VM.Audit") {
		t.Errorf("got %s, want no advice about privileges while a host is unread", said)
	}
	r.expectInitFailure("column account", withUsers, accounts...)

	written, errs, err := r.init(append(accounts, "--inventory", clitest.File(t, "hosts.csv", withAccounts))...)
	if err != nil || len(r.parsed(written).Groups) != 2 {
		t.Fatalf("got the error %v, want a group for each host\n%s%s", err, written, errs)
	}
	out, errs, err := run(t, append([]string{"check", "--kubeconfig", r.kubeconfig, "--config", clitest.File(t, "nodefence.yaml", written)}, accounts...)...)
	if err != nil || strings.Count(out, "Proved") != 2 || strings.Contains(out, "Problems and warnings") {
		t.Errorf("check: got the error %v, want both machines fenceable\n%s%s", err, out, errs)
	}
}

func TestInitReadsAProxmoxAPIWithoutAType(t *testing.T) {
	r := newRoom(t)
	list := "pve-1 https://" + r.standaloneHost("node-0", pveapi.Token{ID: "admin", Secret: "adminpass"}) + "/api2/json\n"
	written, errs, err := r.init("--inventory", clitest.File(t, "hosts", list), "--account", r.account("pve"))
	if err != nil {
		t.Fatalf("got the error %v, want none\n%s", err, errs)
	}
	r.fenceable(written, r.account("pve"))
}

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab/prismapi"
)

func (r *room) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// fenceable checks that check proves the identity of every machine with the configuration that init wrote.
func (r *room) fenceable(written, account string) {
	r.t.Helper()
	out, errs, err := run(r.t, "check", "--kubeconfig", r.kubeconfig, "--config", clitest.File(r.t, "nodefence.yaml", written), "--account", account)
	if err != nil || strings.Count(out, "Proved") != len(r.nodes) {
		r.t.Errorf("got error %v, want every identity proved\n%s%s\n%s", err, out, errs, written)
	}
}

// TestInitNutanix checks that one inventory row is enough for Prism Central, and that a VM with an undetermined power
// state does not hide the VMs after it.
func TestInitNutanix(t *testing.T) {
	r := newRoom(t)
	records := prismapi.Records{Clusters: []prismapi.Cluster{prismapi.Healthy("east")}}
	for i, state := range []string{"UNDETERMINED", "ON", "ON"} {
		m := r.node(fmt.Sprint("node-", i))
		r.nodes[i].Spec.ProviderID = "nutanix://" + m.UUID().String()
		records.VMs = append(records.VMs, prismapi.VM{ID: m.UUID().String(), Name: m.Name(), State: state, Cluster: "east"})
	}
	prism := prismapi.Start(records, prismapi.Account{Name: "admin", Password: "adminpass"})
	t.Cleanup(prism.Close)
	out, errs, err := r.init("--inventory", clitest.File(t, "list.csv", "Name,Prism Central\n,https://"+prism.Addr()+"/console/\n"), "--account", r.account("prism"))
	if err != nil || strings.Count(r.addresses(r.parsed(out)), "nutanix at "+prism.Addr()) != 3 {
		t.Fatalf("got error %v, want three Nutanix machines\n%s%s", err, out, errs)
	}
	prism.With(func(all *prismapi.Records) { all.VMs[0].State = "ON" })
	r.fenceable(out, r.account("prism"))
}

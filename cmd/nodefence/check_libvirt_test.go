package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	client "github.com/digitalocean/go-libvirt"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
)

// TestCheckWarnsOfDomainsThatCannotBeProvedOff covers libvirt domains that will not read Off when they stop.
func TestCheckWarnsOfDomainsThatCannotBeProvedOff(t *testing.T) {
	running := domainRecord{running: true}
	for name, c := range map[string]struct {
		records []domainRecord
		want    string
	}{
		"virsh create":                            {[]domainRecord{{running: true, transient: true}}, "virsh define"},
		"a migration without --persistent":        {[]domainRecord{{reason: client.DomainShutoffMigrated}, {running: true, transient: true}}, "virsh define"},
		"virsh save, and restore on another host": {[]domainRecord{{reason: client.DomainShutoffSaved}, running}, "saved copy"},
		"a managed save on another host":          {[]domainRecord{running, {managedSave: true}}, "saved copy"},
		"a migration with --persistent":           {[]domainRecord{{reason: client.DomainShutoffMigrated}, running}, ""},
	} {
		for _, mode := range []string{"Confirm", "Fence"} {
			got := checkDomain(t, mode, c.records...)
			if strings.Contains(got, "Problems and warnings") != (c.want != "") || !strings.Contains(strings.Join(strings.Fields(got), " "), c.want) {
				t.Errorf("%s, in %s mode: got the output below, want a problem or warning only with %q\n%s", name, mode, c.want, got)
			}
		}
	}
}

// domainRecord is what one libvirt host reports about the domain.
type domainRecord struct {
	running, transient, managedSave bool
	reason                          client.DomainShutoffReason
}

// checkDomain runs check for one healthy node, whose provider lists a simulated host for each record. It returns all output.
func checkDomain(t *testing.T, mode string, records ...domainRecord) string {
	t.Helper()
	const (
		uuid                                 = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
		procIsPersistent, procHasManagedSave = 151, 183
	)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var addresses []string
	var known []byte
	for _, r := range records {
		d, err := libvirthost.Simulate(t.Context())
		must(err)
		t.Cleanup(d.Close)
		must(d.Define("node-1", uuid))
		if !r.running {
			must(d.Do("node-1", libvirthost.Destroy))
		}
		s, err := d.ServeSSH(libvirthost.Account{Name: "fence", Password: "example-secret", ReadOnly: mode != "Fence"})
		must(err)
		t.Cleanup(s.Close)
		s.Change(func(procedure uint32, packet []byte) []byte {
			switch {
			case procedure == procIsPersistent && r.transient:
				return libvirthost.WithBody(packet, 0)
			case procedure == procHasManagedSave && r.managedSave:
				return libvirthost.WithBody(packet, 1)
			case procedure == libvirthost.ProcGetState && !r.running:
				return libvirthost.WithBody(packet, libvirthost.ShutOff, uint32(r.reason))
			}
			return packet
		})
		keys, err := os.ReadFile(d.KnownHosts())
		must(err)
		known = append(known, keys...)
		addresses = append(addresses, strconv.Quote("test+ssh://"+s.Addr()+"/default"))
	}
	config := fmt.Sprintf(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- name: kvm
  driver: libvirt
  credentials: {secret: {namespace: nodefence, name: kvm}}
  options: {knownHostsFile: %q, hosts: [%s]}
groups:
- name: workers
  selector: {}
  provider: kvm
  mode: %s
  machine: {template: %s, system: "{{ .SystemUUID }}"}
`, clitest.File(t, "known_hosts", string(known)), strings.Join(addresses, ", "), mode, addresses[0])

	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}}
	node.Status.NodeInfo.SystemUUID = uuid
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	cluster := clitest.NewAPIServer(t, clitest.Routes{
		"/api/v1/nodes": clitest.List("v1", "Node", node),
		"/api/v1/namespaces/nodefence/secrets/kvm": clitest.JSON(&corev1.Secret{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
			Data:     map[string][]byte{"username": []byte("fence"), "password": []byte("example-secret")},
		}),
	})
	file := clitest.File(t, "nodefence.yaml", config)
	out, errs, err := run(t, "check", "--config", file, "--kubeconfig", cluster.Kubeconfig)
	if !strings.Contains(out, "node-1") {
		t.Fatalf("got error %v and no row for the node\n%s%s", err, out, errs)
	}
	return out + errs
}

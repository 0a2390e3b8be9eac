package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers/all"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

// room is a machine room, with the API server of the cluster that runs there.
type room struct {
	t          *testing.T
	nodes      []corev1.Node
	api        *clitest.APIServer
	kubeconfig string
}

func newRoom(t *testing.T) *room {
	t.Helper()
	r := &room{t: t}
	r.api = clitest.NewAPIServer(t, clitest.Routes{"/api/v1/nodes": clitest.Computed(func(*http.Request) clitest.Response { return clitest.List("v1", "Node", r.nodes...) })})
	r.kubeconfig = r.api.Kubeconfig
	return r
}

// node adds a Node with a running machine.
func (r *room) node(name string, labels ...string) *lab.Machine {
	r.t.Helper()
	m := lab.New(lab.Config{Name: name, Serial: "SN-" + name, Running: true})
	r.t.Cleanup(m.Close)
	n := r.cloudNode(name, "", labels...)
	n.Status.NodeInfo.SystemUUID = m.UUID().String()
	return m
}

// cloudNode adds a Node with a provider ID.
func (r *room) cloudNode(name, providerID string, labels ...string) *corev1.Node {
	n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"kubernetes.io/hostname": name}}}
	n.Spec.ProviderID = providerID
	for i := 0; i < len(labels); i += 2 {
		n.Labels[labels[i]] = labels[i+1]
	}
	r.nodes = append(r.nodes, n)
	return &r.nodes[len(r.nodes)-1]
}

func (r *room) redfish(machines ...*lab.Machine) *redfishbmc.BMC {
	r.t.Helper()
	var systems []redfishbmc.System
	for _, m := range machines {
		systems = append(systems, redfishbmc.System{Machine: m})
	}
	b, err := redfishbmc.Start(redfishbmc.Config{Systems: systems})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = b.Close() })
	return b
}

func (r *room) ipmi(m *lab.Machine) *ipmibmc.BMC {
	r.t.Helper()
	return r.ipmiReporting(m, m.UUID())
}

// ipmiReporting starts an IPMI BMC that reports guid as the machine's system GUID.
func (r *room) ipmiReporting(m *lab.Machine, guid lab.UUID) *ipmibmc.BMC {
	r.t.Helper()
	b, err := ipmibmc.Start(m, ipmibmc.Config{GUID: guid})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = b.Close() })
	return b
}

func (r *room) vcenter(machines ...*lab.Machine) *vcenter.Server {
	r.t.Helper()
	s, err := vcenter.Start(vcenter.Config{Machines: machines, Accounts: []vcenter.Account{{Name: "admin", Password: "adminpass"}}})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(s.Close)
	return s
}

// account returns an --account value with credentials that all of the room's machines accept.
func (r *room) account(name string) string {
	return name + "=" + clitest.File(r.t, name+".yaml", "username: admin\npassword: adminpass\n")
}

// init runs nodefence init. If it stops to show certificates, init accepts them all and runs it again.
func (r *room) init(args ...string) (out, errs string, err error) {
	r.t.Helper()
	args = append([]string{"init", "--kubeconfig", r.kubeconfig, "--pause", "0s"}, args...)
	out, errs, err = run(r.t, args...)
	if clitest.ExitStatus(err) == cli.ExitFindings && strings.Contains(errs, "No password was sent yet") {
		return run(r.t, append(args, "--accept", clitest.File(r.t, "accepted.txt", out))...)
	}
	return out, errs, err
}

// parsed parses a generated configuration. It checks that the text is valid, uses Observe mode and a safe proof window,
// and contains no overlong line or password.
func (r *room) parsed(text string) *config.Configuration {
	r.t.Helper()
	c, err := config.Parse([]byte(text), all.Registry())
	if err != nil {
		r.t.Fatalf("got error %v, want a valid configuration\n%s", err, text)
	}
	if _, errs, err := run(r.t, "check", "--file-only", "--config", clitest.File(r.t, "nodefence.yaml", text)); err != nil || strings.Contains(errs, "warning") {
		r.t.Errorf("check: got error %v, want no error or warning\n%s", err, errs)
	}
	for i := range c.Groups {
		g, least := &c.Groups[i], 30*time.Second
		if g.ManagementPaths()[0].Source().BMC {
			least = 45 * time.Second
		}
		if g.Policy().Hold < least && g.Name != "libvirt" {
			r.t.Errorf("group %s: got the proof window %s, want at least %s", g.Name, g.Policy().Hold, least)
		}
		if mode := c.Groups[i].Mode.String(); mode != "Observe" {
			r.t.Errorf("group %s has mode %s, want Observe", c.Groups[i].Name, mode)
		}
	}
	for _, line := range strings.Split(text, "\n") {
		if len(line) > 150 {
			r.t.Errorf("got a line of %d characters, want at most 150: %s", len(line), line)
		}
	}
	if strings.Contains(text, "adminpass") {
		r.t.Error("the configuration contains a password")
	}
	return c
}

// addresses returns each node's group and address, one node per line.
func (r *room) addresses(c *config.Configuration) string {
	r.t.Helper()
	var b strings.Builder
	for _, n := range r.nodes {
		view := config.NodeView{Name: n.Name, Labels: n.Labels, Annotations: n.Annotations, ProviderID: n.Spec.ProviderID, SystemUUID: n.Status.NodeInfo.SystemUUID}
		g, err := c.Group(view)
		if err != nil || g == nil {
			fmt.Fprintf(&b, "%s: no group %v\n", n.Name, err)
			continue
		}
		m, err := g.ManagementPaths()[0].Machine(view)
		if err != nil {
			fmt.Fprintf(&b, "%s: %s: %v\n", n.Name, g.Name, err)
			continue
		}
		fmt.Fprintf(&b, "%s: %s at %s\n", n.Name, g.Name, m.Address)
	}
	return b.String()
}

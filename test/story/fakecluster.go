package story

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/test/controlplane"
)

// FakeFleet has what played clusters share: the program, and a fleet's machines with their BMCs. In a played cluster the
// controller is real and the API server is not, so that one machine carries more nodes than its control plane could.
type FakeFleet struct {
	program string
	// built is the folder of a program that was built for it.
	built    string
	fleet    Fleet
	nodes    []*corev1.Node
	podsEach int
}

const (
	// maxBMCs keeps within the files that a process may have open. The machines of further nodes are in the group
	// unread, and the others are read so much more often that there are as many readings.
	maxBMCs = 10_000
	unread  = "unread"
	// defaultSurveyEvery is the default of survey.every.
	defaultSurveyEvery = 15 * time.Minute
)

// NewFakeFleet starts the BMCs. Without a program it builds that of the tree.
func NewFakeFleet(ctx context.Context, program string, o FleetOptions, progress io.Writer) (s *FakeFleet, err error) {
	s = &FakeFleet{podsEach: o.PodsEach}
	if program == "" {
		s.program, err = buildNodefence(ctx, progress)
		s.built = filepath.Dir(s.program)
	} else {
		s.program, err = filepath.Abs(program)
	}
	if err != nil {
		return nil, err
	}
	for i := range o.Nodes {
		o.BMCs = i < maxBMCs
		n, node, err := newFleetNode(i, o)
		if err != nil {
			s.Close()
			return nil, err
		}
		if !o.BMCs {
			node.Labels[fleetLabel] = unread
			node.Annotations = s.nodes[i%maxBMCs].Annotations
		}
		s.fleet.nodes = append(s.fleet.nodes, n)
		s.nodes = append(s.nodes, node)
	}
	return s, nil
}

// Close ends the BMCs.
func (s *FakeFleet) Close() {
	s.fleet.close()
	os.RemoveAll(s.built)
}

// FakeCluster is a controller in a played cluster.
type FakeCluster struct {
	dir       string
	api       *fakeAPI
	server    *httptest.Server
	nodefence *controlplane.Process
}

const fakeClusterConfig = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: fleet, driver: ipmi, credentials: {secret: {namespace: nodefence, name: bmc}}}
- {name: unread, driver: ipmi, credentials: {secret: {namespace: nodefence, name: bmc}}}
groups:
- {name: fleet, selector: {matchLabels: {%[1]s: "true"}}, provider: fleet, machine: {annotation: %[2]s}, survey: {every: %[3]s}}
- {name: unread, selector: {matchLabels: {%[1]s: unread}}, provider: unread, machine: {annotation: %[2]s}, survey: {every: 0s}}
`

// StartCluster starts a controller among so many of the stage's nodes. All are well, and an earlier leader has got to know
// their machines.
func (s *FakeFleet) StartCluster(nodes int, flags ...string) (*FakeCluster, error) {
	dir, err := os.MkdirTemp("", "nodefence-played-")
	if err != nil {
		return nil, err
	}
	p := &FakeCluster{dir: dir, api: &fakeAPI{source: s, size: nodes}}
	p.server = httptest.NewUnstartedServer(p.api.routes())
	p.server.EnableHTTP2 = true
	p.server.StartTLS()
	cluster := &rest.Config{Host: p.server.URL, BearerToken: "played"}
	cluster.CAFile = filepath.Join(dir, "ca.crt")
	every := defaultSurveyEvery * time.Duration(min(nodes, maxBMCs)) / time.Duration(nodes)
	err = errors.Join(
		os.WriteFile(cluster.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.server.Certificate().Raw}), 0o600),
		os.WriteFile(filepath.Join(dir, "nodefence.yaml"), fmt.Appendf(nil, fakeClusterConfig, fleetLabel, fleetAddress, every), 0o600),
		controlplane.WriteKubeconfig(cluster, filepath.Join(dir, "kubeconfig")))
	if err == nil {
		p.nodefence, err = controlplane.StartProcess(dir, "nodefence", nil, s.program, append([]string{"controller",
			"--config", "nodefence.yaml", "--kubeconfig", "kubeconfig", "--namespace", namespace, "--listen", "127.0.0.1:0", "--page"}, flags...)...)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// Footprint reads what the controller uses.
func (p *FakeCluster) Footprint() (Footprint, error) { return footprint(p.nodefence) }

// Idle is an error unless the controller leads, reads machines, and has asked for nothing that an idle one would not.
func (p *FakeCluster) Idle() error {
	if call := p.api.unexpected.Load(); call != nil {
		return fmt.Errorf("the controller of %d played nodes is not idle: it has called %s", p.api.size, *call)
	}
	if !p.api.surveys.Load() {
		return fmt.Errorf("the controller of %d played nodes has read no machine", p.api.size)
	}
	return nil
}

// Close ends the controller and its cluster.
func (p *FakeCluster) Close() {
	if p.nodefence != nil {
		p.nodefence.Kill()
	}
	p.server.Close()
	os.RemoveAll(p.dir)
}

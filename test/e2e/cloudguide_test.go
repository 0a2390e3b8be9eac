//go:build integration

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab/ec2api"
)

const (
	awsZone = "eu-west-1a"
	awsNode = "node-2" // the node whose instance the test stops
)

// TestFirstHourInTheCloud runs the commands in docs/providers/aws.md on a real control plane, with a mock EC2 API on
// loopback. It omits those that need AWS itself (the aws command), a registry or running pods.
func TestFirstHourInTheCloud(t *testing.T) {
	t.Parallel()
	ctx, c := bareCluster(t, 25*time.Minute, controlplane.Options{NodeMonitorGracePeriod: 20 * time.Second, NodeMonitorPeriod: time.Second})
	key := ec2api.Key{ID: "AKIDEXAMPLE", Secret: "example-secret", ReadOnly: true}
	ec2 := ec2api.Start(key)
	t.Cleanup(ec2.Close)
	nodes := map[string]*controlplane.NodeAgent{}
	start := func(i int, name string, launched time.Time) {
		id := instanceOf(i)
		ec2.Put(ec2api.Instance{ID: id, Zone: awsZone, State: "running", Launched: launched})
		var err error
		nodes[name], err = c.StartNode(ctx, controlplane.NodeOptions{Name: name, BootID: uuid.NewString(), ProviderID: "aws:///" + awsZone + "/" + id, LeaseDuration: 12 * time.Second})
		must(t, err)
	}
	for i, name := range []string{"node-1", awsNode, "node-3"} {
		start(i, name, time.Now().Add(-time.Hour))
	}
	g, _ := installationGuide(t, c, "aws.md")
	g.env = append(g.env, "AWS_ACCESS_KEY_ID="+key.ID, "AWS_SECRET_ACCESS_KEY="+key.Secret, "AWS_EC2_METADATA_DISABLED=true")

	const look, role, deploy, stop, enable = "1. Generate the configuration", "2. Create an IAM role", "3. Deploy the controller", "4. Stop an instance", "5. Enable failover"
	g.until(ctx, t, g.blocks[look][0], instanceOf(0), instanceOf(1), instanceOf(2))
	g.until(ctx, t, "kubectl get nodes", "node-1", awsNode, "node-3")
	g.step(ctx, t, look, 1)
	g.useLoopbackAPI(t, filepath.Join(g.dir, "cluster", "values.yaml"), ec2)
	g.run(ctx, t, "nodefence check cluster/values.yaml --file-only --strict")
	must(t, c.CreateStatefulSet(ctx, "default", "db", awsNode))
	_, err := c.WaitRunning(ctx, "default", "db-0", "")
	must(t, err)
	g.step(ctx, t, deploy, 0)
	defer g.controller(ctx, t)()
	g.step(ctx, t, deploy, 1)
	drill := func(want string) {
		g.passDrill(ctx, t, g.block(t, stop, 0), want, map[string]func(){
			"Now cut the power": func() {
				nodes[awsNode].Kill()
				instance := ec2.Get(instanceOf(1))
				instance.State = "stopped"
				ec2.Put(instance)
			},
			"Now power the machine on": func() { start(1, awsNode, time.Now()) },
		})
	}
	drill("ObserveOnly")

	g.step(ctx, t, role, 0)
	policy, err := os.ReadFile(filepath.Join(g.dir, "policy.json"))
	must(t, err)
	if !json.Valid(policy) {
		t.Errorf("the policy is not valid JSON: %s", policy)
	}
	g.step(ctx, t, enable, 0)
	g.mount(ctx, t)
	g.step(ctx, t, enable, 1)
	drill("TaintApplied")
}

func instanceOf(i int) string { return fmt.Sprintf("i-%017x", i+1) }

// useLoopbackAPI points a configuration file to the mock EC2 API.
func (g *guide) useLoopbackAPI(t *testing.T, configuration string, ec2 *ec2api.Server) {
	t.Helper()
	ca := filepath.Join(g.dir, "ca.pem")
	must(t, os.WriteFile(ca, ec2.CAPEM(), 0o600))
	body, err := os.ReadFile(configuration)
	must(t, err)
	const driver = "  driver: aws\n"
	there := fmt.Sprintf("%s    options: {endpoint: %q}\n    tls: {caFile: %q}\n", driver, ec2.URL(), ca)
	must(t, os.WriteFile(configuration, []byte(strings.Replace(string(body), driver, there, 1)), 0o600))
}

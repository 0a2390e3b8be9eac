package all_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
)

// TestEndpoints checks that drivers name their API servers. The controller looks these servers up in advance,
// because the machine's address does not name them.
func TestEndpoints(t *testing.T) {
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/nodefence")
	const kubeconfig = `{kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
clusters: [{name: c, cluster: {server: "https://management.test"}}], users: [{name: u, user: {token: t}}]}`
	for _, c := range []struct{ driver, options, address, want string }{
		{"aws", "", "aws:///eu-west-1a/i-0123456789abcdef0", "https://ec2.eu-west-1.amazonaws.com https://sts.eu-west-1.amazonaws.com"},
		{"azure", "", "", "https://management.azure.com https://login.microsoftonline.com"},
		{"gcp", "", "", "https://compute.googleapis.com"},
		{"hetzner", "", "hcloud://1", "https://api.hetzner.cloud"},
		{"hetzner", "", "hrobot://1", "https://robot-ws.your-server.de"},
		{"openstack", `{"authURL": "https://keystone.test"}`, "", "https://keystone.test"},
		{"webhook", `{"url": "https://power.test"}`, "", "https://power.test"},
		{"kubevirt", "", "", "https://management.test"},
		{"metal3", "", "", "https://management.test"},
		{"tinkerbell", "", "", "https://management.test"},
	} {
		d, err := all.Registry()[c.driver](providers.Settings{Options: []byte(c.options), Now: time.Now})
		if err != nil {
			t.Fatalf("creating driver %s: %v", c.driver, err)
		}
		located, ok := d.(interface {
			Endpoints(context.Context, providers.Machine) []string
		})
		if !ok {
			t.Fatalf("%s has no Endpoints method", c.driver)
		}
		m := providers.Machine{Address: c.address, Credentials: providers.Credentials{Password: kubeconfig}}
		if got := strings.Join(located.Endpoints(t.Context(), m), " "); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.driver, got, c.want)
		}
	}
}

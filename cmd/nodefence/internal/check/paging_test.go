package check

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/providers/all"
)

func TestPagingFindings(t *testing.T) {
	routes := clitest.Routes{
		"/api/v1/nodes": clitest.List("v1", "Node", corev1.Node{Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Address: "192.0.2.1"}}}}),
		"/api/v1/services": clitest.List("v1", "Service",
			corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "am", Namespace: "monitoring"}, Spec: corev1.ServiceSpec{ClusterIPs: []string{"192.0.2.2"}}},
			corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "alias", Namespace: "monitoring"}, Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName}}),
	}
	for name, url := range map[string]string{
		"pager": "pagerduty://events.example.com/" + clitest.Canary, "chat": "telegram://" + clitest.Canary + "@telegram?chats=1", "ntfy": "ntfy://ntfy.tools.svc/" + clitest.Canary,
	} {
		routes["/api/v1/namespaces/nodefence/secrets/"+name] = clitest.JSON(&corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, Data: map[string][]byte{"url": []byte(url)}})
	}
	cl, err := cli.NewCluster(&rest.Config{Host: clitest.NewAPIServer(t, routes).URL, QPS: -1})
	if err != nil {
		t.Fatal(err)
	}
	secret := func(name, more string) string {
		return "{name: " + name + ", kind: Shoutrrr, credentials: {secret: {name: " + name + "}}, " + more + "},"
	}
	at := func(host string) string { return "{name: am, kind: Alertmanager, url: 'http://" + host + ":9093'}," }
	const outside = "heartbeat: {url: 'https://switch.example.com/ping'}"
	// An empty expectation stands for the status ok.
	for _, c := range []struct{ channels, heartbeat, pager, deadMan string }{
		{"", "", "no channel accepts", "no heartbeat"},
		{secret("pager", "severity: Warning"), outside, "", ""},
		{secret("pager", "severity: Critical"), "heartbeat: {url: 'http://checks.tools.svc.cluster.local./ping'}", "no channel accepts", "inside the cluster"},
		{secret("pager", "notices: [Step]"), "heartbeat: {credentials: {secret: {name: absent}}}", "no channel accepts", "cannot be read"},
		{secret("pager", "namespaces: [shop]"), outside, "no channel accepts", ""},
		{secret("pager", "groups: [workers, forgotten]"), outside, "of group databases,", ""},
		{secret("pager", "notices: [Held]") + secret("chat", ""), outside, "", ""},
		{secret("chat", ""), outside, "only to chat or email", ""},
		{secret("ntfy", "") + at("am.monitoring"), outside, "all channels", ""},
		{secret("chat", "") + at("am.monitoring.svc"), outside, "may leave only chat", ""},
		{secret("pager", "") + at("am"), outside, "", ""},
		{at("am"), outside, "all channels", ""},
		{at("192.0.2.1"), outside, "all channels", ""},
		{at("192.0.2.2"), outside, "all channels", ""},
		{at("192.0.2.3"), outside, "", ""},
		{at("alias.monitoring.svc"), outside, "", ""},
		{at("example.com"), outside, "", ""},
	} {
		cfg, err := config.Parse([]byte(strings.Replace(clitest.Config, "SECRET", "bmc", 1)+"notifications: ["+c.channels+"]\n"+c.heartbeat), all.Registry())
		if err != nil {
			t.Fatal(err)
		}
		findings := pagingFindings(t.Context(), cfg, cl.API)
		unheard := strings.Contains(c.channels, "notices") || slices.Contains([]string{"no channel accepts", "of group databases,", "only to chat or email"}, c.pager)
		if f := findings[2]; (f.Status == installation.Weak) != unheard {
			t.Errorf("%s: got %+v, want a warning about Machine notices: %t", c.channels, f, unheard)
		}
		for i, want := range []string{c.pager, c.deadMan} {
			status := installation.Weak
			if want == "" {
				status = installation.OK
			}
			if f := findings[i]; f.Status != status || !strings.Contains(f.Message, want) || strings.Contains(f.Message, clitest.Canary) {
				t.Errorf("%s %s: got %+v, want the status %s and %q", c.channels, c.heartbeat, f, status, want)
			}
		}
	}
}

package check

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/installation"
)

// toolFindings serves objects by path, one list item per page. "403" or "500" is a status. It adds
// the API groups of the paths, and empty lists of workloads.
func toolFindings(t *testing.T, objects map[string][]string) []installation.Finding {
	t.Helper()
	var groups []string
	for p := range objects {
		if parts := strings.Split(p, "/"); parts[1] == "apis" && len(parts) > 3 {
			groups = append(groups, fmt.Sprintf(`{"name":%q,"preferredVersion":{"version":%q}}`, parts[2], parts[3]))
		}
	}
	served := map[string][]string{"/apis": {`{"groups":[` + strings.Join(groups, ",") + `]}`}, deployments: {""}, daemonSets: {""}}
	maps.Copy(served, objects)
	server := clitest.NewAPIServer(t, clitest.Routes{"*": clitest.Computed(func(r *http.Request) clitest.Response {
		items, token := served[r.URL.Path], r.URL.Query().Get("continue")
		switch {
		case len(items) == 0:
			return clitest.NotFound
		case items[0] == "403":
			return clitest.Forbidden
		case items[0] == "500":
			return clitest.Failure(http.StatusInternalServerError, "internal error")
		case !r.URL.Query().Has("limit"):
			return clitest.Text(items[0])
		case strings.HasSuffix(r.URL.Path, "/settings") && !strings.Contains(items[len(token)], strings.TrimPrefix(r.URL.Query().Get("fieldSelector"), "metadata.name=")+`"`):
			return clitest.Text(`{"items":[]}`)
		case len(token)+1 < len(items):
			return clitest.Text(fmt.Sprintf(`{"metadata":{"continue":"%sx"},"items":[%s]}`, token, items[len(token)]))
		}
		return clitest.Text(fmt.Sprintf(`{"items":[%s]}`, items[len(token)]))
	})})
	return failoverToolFindings(t.Context(), &toolScan{api: typedcorev1.NewForConfigOrDie(&rest.Config{Host: server.URL, QPS: -1}).RESTClient()})
}

const deployments, daemonSets = "/apis/apps/v1/deployments", "/apis/apps/v1/daemonsets"

// TestFailoverTools uses objects in the form of the sources that docs/storage.md cites.
func TestFailoverTools(t *testing.T) {
	type objects = map[string][]string
	const (
		longhorn  = "/apis/longhorn.io/v1beta2/settings"
		harvester = "/apis/harvesterhci.io/v1beta1/settings"
		checks    = "/apis/remediation.medik8s.io/v1alpha1/nodehealthchecks"
		config    = "/api/v1/namespaces/ns/configmaps/manager-config"
		kueueAPI  = "/apis/kueue.x-k8s.io/v1beta2/workloads"

		rookAPI    = "/apis/ceph.rook.io/v1/cephclusters"
		rookConfig = "/api/v1/namespaces/ns/configmaps/rook-ceph-operator-config"
		fences     = "/apis/csiaddons.openshift.io/v1alpha1/networkfences"
	)
	policy := func(value string) objects {
		return objects{longhorn: {fmt.Sprintf(`{"metadata":{"name":"node-down-pod-deletion-policy"},"value":%q}`, value)}}
	}
	reset := func(value string) objects {
		return objects{harvester: {fmt.Sprintf(`{"metadata":{"name":"vm-force-reset-policy"},"default":"{\"enable\":true,\"period\":15}","value":%q}`, value)}}
	}
	running := func(name, image string, args ...string) string {
		return fmt.Sprintf(`{"metadata":{"namespace":"ns","name":"tool"},"spec":{"template":{"spec":{"containers":[{"name":"sidecar"},{"name":%q,"image":%q,"args":["%s"],
			"volumeMounts":[{"name":"c","mountPath":"/config.yaml","subPath":"key"},{"name":"c","mountPath":"/etc/kueue"}]}],"volumes":[{"name":"c","configMap":{"name":"manager-config"}}]}}}}`,
			name, image, strings.Join(args, `","`))
	}
	stork := func(args ...string) objects {
		return objects{deployments: {running("web", "nginx"), running("stork", "mirror:5000/openstorage/stork:24.3@sha256:0a", args...)}}
	}
	kueue := func(file string, args ...string) objects {
		if file != "403" {
			file = fmt.Sprintf(`{"data":{"key":%q}}`, file)
		}
		return objects{kueueAPI: nil, config: {file}, deployments: {running("manager", "example.com/kueue/kueue:v0.15.0", args...)}}
	}
	// rook returns a cluster with CSI-Addons. An empty setting is absent.
	rook := func(tag, inConfigMap, inEnvironment string) objects {
		operator := running("c", "mirror:5000/rook/ceph"+tag, "ceph", "operator")
		if inEnvironment != "" {
			operator = strings.Replace(operator, `"args"`, fmt.Sprintf(`"env":[{"name":%q,"value":%q}],"args"`, rookSetting, inEnvironment), 1)
		}
		found := objects{rookAPI: nil, fences: nil, deployments: {operator}}
		if inConfigMap == "403" {
			found[rookConfig] = []string{inConfigMap}
		} else if inConfigMap != "" {
			found[rookConfig] = []string{fmt.Sprintf(`{"data":{%q:%q}}`, rookSetting, inConfigMap)}
		}
		return found
	}
	const gateOn, on, maybe = "featureGates: {FailureRecoveryPolicy: true}", "+", "?"
	for name, c := range map[string]struct {
		objects objects
		want    string
	}{
		"nothing installed":        {nil, ""},
		"nothing readable":         {objects{deployments: {"403"}, daemonSets: {"403"}}, ""},
		"no discovery":             {objects{"/apis": {"500"}}, on + "other"},
		"Longhorn by default":      {policy("do-nothing"), ""},
		"Longhorn deletes":         {policy("delete-statefulset-pod"), on + "Longhorn"},
		"Longhorn, a later policy": {policy("delete-all"), on + "Longhorn"},
		"Longhorn forbidden":       {objects{longhorn: {"403"}}, maybe + "Longhorn"},
		"Longhorn's other setting": {objects{longhorn: {`{"metadata":{"name":"backup-target"},"value":"s3"}`}}, ""},
		"Harvester by default":     {reset(""), on + "Harvester"},
		"Harvester disabled":       {reset(`{"enable":false,"period":15}`), ""},
		"Harvester invalid":        {reset("{"), maybe + "Harvester"},
		"Harvester's group only":   {objects{harvester: nil}, ""},
		"Kueue by default":         {kueue("kind: Configuration", "--config=/config.yaml"), ""},
		"Kueue by flag":            {kueue("", "--feature-gates=A=false,FailureRecoveryPolicy=true"), on + "Kueue"},
		"Kueue off by flag":        {kueue("", "--feature-gates", "AllAlpha=true,FailureRecoveryPolicy=false"), ""},
		"Kueue by AllAlpha":        {kueue("", "--feature-gates", "AllAlpha=true"), on + "Kueue"},
		"Kueue by file":            {kueue(gateOn, "--config=/config.yaml"), on + "Kueue"},
		"Kueue by directory":       {kueue(gateOn, "--config=/etc/kueue/key"), on + "Kueue"},
		"Kueue's file elsewhere":   {kueue(gateOn, "--config=/other"), maybe + "Kueue"},
		"Kueue's file forbidden":   {kueue("403", "--config=/config.yaml"), maybe + "Kueue"},
		"Kueue forbidden":          {objects{kueueAPI: nil, deployments: {"403"}}, maybe + "Kueue"},
		"Stork by default":         {stork("--driver=pxd", "--health-monitor-interval=120"), on + "Stork"},
		"Stork disabled":           {stork("--driver=pxd", "--health-monitor=false"), ""},
		"Stork with a stray false": {stork("-d", "pxd", "--health-monitor", "false"), on + "Stork"},
		"Stork by variable":        {stork("--driver=pxd", "--health-monitor=$(ON)"), on + "Stork"},
		"Stork without a driver":   {stork("--verbose"), ""},
		"Stork scaled to zero":     {objects{deployments: {strings.Replace(running("stork", "stork", "--driver=pxd"), `"spec":{`, `"spec":{"replicas":0,`, 1)}}, ""},
		"Trident by itself":        {objects{"/apis/trident.netapp.io/v1/x": nil, checks: {`{"spec":{"remediationTemplate":{"kind":"Other"}}}`}}, ""},
		"Trident as remediator":    {objects{checks: {`{"spec":{"remediationTemplate":{"kind":"TridentNodeRemediationTemplate"}}}`}}, on + "Trident"},
		"Trident as a later step":  {objects{checks: {`{"spec":{"escalatingRemediations":[{},{"remediationTemplate":{"kind":"TridentNodeRemediationTemplate"}}]}}`}}, on + "Trident"},
		"podmon":                   {objects{deployments: {running("podmon", "x", "--csisock=unix:/s")}}, on + "Dell"},
		"podmon on nodes":          {objects{daemonSets: {running("podmon", "x", "-csisock=unix:/s", "-mode=node")}}, ""},
		"another podmon":           {objects{deployments: {running("podmon", "x")}}, ""},
		"Piraeus":                  {objects{deployments: {"403"}, daemonSets: {running("c", "example.com/piraeus-ha-controller:v1.2.1")}}, on + "Piraeus"},
		"Rook v1.11.11":            {rook(":v1.11.11", "", ""), ""},
		"Rook v1.12.0":             {rook(":v1.12.0", "", ""), on + "Rook"},
		"Rook v1.14.11":            {rook(":v1.14.11", "", ""), on + "Rook"},
		"Rook v1.14.12":            {rook(":v1.14.12", "", ""), ""},
		"Rook v1.15.3":             {rook(":v1.15.3", "", ""), on + "Rook"},
		"Rook v1.15.4":             {rook(":v1.15.4", "", ""), ""},
		"Rook v1.20.6":             {rook(":v1.20.6", "", ""), ""},
		"Rook by tag and digest":   {rook(":v1.15.0-1@sha256:0a", "", ""), on + "Rook"},
		"Rook by digest":           {rook("@sha256:0a", "", ""), maybe + "Rook"},
		"Rook off by ConfigMap":    {rook(":v1.15.3", "false", ""), ""},
		"Rook off by environment":  {rook(":v1.15.3", "", "false"), ""},
		"Rook's ConfigMap wins":    {rook(":v1.15.3", "true", "false"), on + "Rook"},
		"Rook's setting forbidden": {rook(":v1.15.3", "403", ""), maybe + "Rook"},
		"Rook forbidden":           {objects{rookAPI: nil, fences: nil, deployments: {"403"}}, maybe + "Rook"},
		"Rook without CSI-Addons":  {objects{rookAPI: nil, deployments: rook(":v1.15.3", "", "")[deployments]}, ""},
		"Rook's toolbox":           {objects{rookAPI: nil, fences: nil, deployments: {running("tools", "rook/ceph:v1.15.3")}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := ""
			for _, f := range toolFindings(t, c.objects) {
				if f.Status != installation.Weak || f.Remedy == "" && c.want != on+"other" {
					t.Errorf("%+v must be a warning with a remedy", f)
				}
				certainty := on
				if strings.HasPrefix(f.Message, "cannot tell") {
					certainty = maybe
				}
				got += certainty + strings.Fields(strings.TrimPrefix(f.What, "failover by "))[0]
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

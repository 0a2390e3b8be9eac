package check

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"k8s.io/client-go/dynamic"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/watchdog"
)

func wantWarning(t *testing.T, got []installation.Finding, want string) {
	t.Helper()
	if want == "" && len(got) == 0 {
		return
	}
	if want == "" || len(got) != 1 || got[0].Status != installation.Weak || !strings.Contains(got[0].Message, want) {
		t.Errorf("got the findings %+v, want the warning %q", got, want)
	}
}

func TestStorageFindings(t *testing.T) {
	cfg, err := config.Parse([]byte(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: watchdog, driver: watchdog}]
groups: [{name: workers, selector: {matchLabels: {pool: workers}}, provider: watchdog, proof: {storageFence: [rbd]}}]
`), providers.Registry{"watchdog": func(s providers.Settings) (providers.Driver, error) { return watchdog.NewWithReader(s, nil) }})
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct{ resource, items, want string }{
		"the host network": {},
		"the pod network":  {"pods", `{"spec": {}}`, "storage of n1: a fence could miss one of the node's client addresses, because Ceph's monitors run on the pod network"},
		"no class":         {"networkfenceclasses", "", "rbd does not exist"},
		"an invalid list":  {"csiaddonsnodes", "?", "not checked"},
		"no plugin":        {"csiaddonsnodes", "", "no connection to the driver rbd"},
		"a failed plugin":  {"csiaddonsnodes", `{"spec": {"driver": {"name": "rbd"}}, "status": {"state": "Failed"}}`, "no connection to the driver rbd"},
		"another driver":   {"csiaddonsnodes", `{"spec": {"driver": {"name": "nfs"}}, "status": {"state": "Connected"}}`, "no connection to the driver rbd"},
		"an earlier address": {"fencingmachines",
			`{"metadata": {"name": "n1"}, "status": {"storage": {"bootID": "b", "clients": [{"class": "rbd", "cidrs": ["10.244.1.0/32"]}]}}}`, "has changed"},
	} {
		t.Run(name, func(t *testing.T) {
			items := map[string]string{
				"nodes": `{"metadata": {"name": "unmanaged"}}, {"metadata": {"name": "n1", "labels": {"pool": "workers"}},
					"status": {"nodeInfo": {"bootID": "b"}, "addresses": [{"type": "InternalIP", "address": "192.0.2.1"}]}}`,
				"pods":                `{"spec": {"hostNetwork": true}}`,
				"networkfenceclasses": `{"metadata": {"name": "rbd"}, "spec": {"provisioner": "rbd", "parameters": {"clusterID": "rook-ceph"}}}`,
				"csiaddonsnodes": `{"spec": {"driver": {"name": "rbd", "nodeID": "n1"}}, "status": {"state": "Connected", "capabilities": ["service.NODE_SERVICE"],
					"networkFenceClientStatus": [{"networkFenceClassName": "rbd", "ClientDetails": [{"cidrs": ["192.0.2.1/32"]}]}]}}`,
			}
			items[tt.resource] = tt.items
			server := clitest.NewAPIServer(t, clitest.Routes{"*": clitest.Computed(func(r *http.Request) clitest.Response {
				resource := path.Base(r.URL.Path)
				kind := cmp.Or(map[string]string{"nodes": "Node", "pods": "Pod"}[resource], "Custom")
				return clitest.Text(fmt.Sprintf(`{"apiVersion": "v1", "kind": "%sList", "items": [%s]}`, kind, items[resource]))
			})})
			api := &rest.Config{Host: server.URL, QPS: -1}
			wantWarning(t, storageFindings(t.Context(), cfg, typedcorev1.NewForConfigOrDie(api), dynamic.NewForConfigOrDie(api)), tt.want)
		})
	}
}

func TestDriverFencingNeedsAClass(t *testing.T) {
	for name, tt := range map[string]struct{ enabled, class, want string }{
		"a class":                {"true", `{"spec": {"provisioner": "rook-ceph.rbd.csi.ceph.com"}}`, ""},
		"another driver's class": {"true", `{"spec": {"provisioner": "rook-ceph.cephfs.csi.ceph.com"}}`, "three years"},
		"no csi-addons":          {"true", "", "three years"},
		"no permission":          {"true", "403", "cannot tell"},
		"fencing is off":         {"false", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			objects := map[string][]string{daemonSets: {`{"spec": {"template": {"spec": {"containers": [{
				"args": ["--type=rbd", "--drivername=$(DRIVER_NAME)", "--enable-fencing=` + tt.enabled + `"],
				"env": [{"name": "DRIVER_NAME", "value": "rook-ceph.rbd.csi.ceph.com"}]}]}}}}`}}
			if tt.class != "" {
				objects["/apis/csiaddons.openshift.io/v1alpha1/networkfenceclasses"] = []string{tt.class}
			}
			wantWarning(t, toolFindings(t, objects), tt.want)
		})
	}
}

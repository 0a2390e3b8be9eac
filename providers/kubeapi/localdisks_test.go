package kubeapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/kubevirt"
)

// Everything that a guest has written to such a volume ends with the instance, including its etcd member and its certificates.
func TestPowerOffKeepsEphemeralVolumes(t *testing.T) {
	const writable, image = `"disk": {"bus": "virtio"}`, `"containerDisk": {"image": "example.com/node"}`
	for name, x := range map[string]struct {
		options, disk, volume string
		kept                  bool
	}{
		"containerDisk":     {"{}", writable, image, true},
		"emptyDisk":         {"{}", writable, `"emptyDisk": {"capacity": "2Gi"}`, true},
		"ephemeral":         {"{}", writable, `"ephemeral": {"persistentVolumeClaim": {"claimName": "base"}}`, true},
		"discardLocalDisks": {`{"discardLocalDisks": true}`, writable, image, false},
		"read-only":         {"{}", `"disk": {"readonly": true}`, image, false},
		"CD-ROM":            {"{}", `"cdrom": {"bus": "sata"}`, image, false},
		"persistent":        {"{}", writable, `"dataVolume": {"name": "data"}`, false},
		"cloud-init":        {"{}", writable, `"cloudInitNoCloud": {"userData": "#cloud-config"}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			var stopped atomic.Bool
			s := startServer(t, true, func(w http.ResponseWriter, r, _ *http.Request) bool {
				switch {
				case strings.HasSuffix(r.URL.Path, "/stop"):
					stopped.Store(true)
				case strings.Contains(r.URL.Path, "/virtualmachineinstances/"):
					w.Header().Set("Content-Type", "application/json")
					_, _ = fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Object", "status": {"phase": "Running"}, "spec": {
						"domain": {"devices": {"disks": [{"name": "root", "disk": {}}, {"name": "second", %s}]}},
						"volumes": [{"name": "root", "persistentVolumeClaim": {"claimName": "root"}}, {"name": "second", %s}]}}`, x.disk, x.volume)
				default:
					return false
				}
				return true
			})
			drivertest.CheckLocalDisks(t, newDriver(t, kubevirt.New, x.options), s.machine(1), x.kept, stopped.Load)
		})
	}
}

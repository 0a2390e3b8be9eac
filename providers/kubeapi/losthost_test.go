package kubeapi_test

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/kubevirt"
)

// A deleted VirtualMachine keeps running on an isolated host node.
func TestDeletedMachineIsNotMissingWhileAHostIsLost(t *testing.T) {
	for ready, want := range map[string]fencing.FailureKind{"True": fencing.NotFound, "Unknown": fencing.Failed} {
		s := startServer(t, false, func(w http.ResponseWriter, r, _ *http.Request) bool {
			w.Header().Set("Content-Type", "application/json")
			if strings.HasSuffix(r.URL.Path, "/nodes") {
				fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "NodeList", "items": [{"metadata": {"name": "host-1"}, "status": {"conditions": [{"type": "Ready", "status": %q}]}}]}`, ready)
				return true
			}
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "NotFound", "code": 404, "details": {"group": "kubevirt.io", "kind": "virtualmachines", "name": %q}}`, path.Base(r.URL.Path))
			return true
		})
		if f := newDriver(t, kubevirt.New, "{}").Read(t.Context(), s.machine(1)).Failure; f.Kind != want || f.HostLost != (want == fencing.Failed) {
			t.Errorf("the host's Ready condition is %s: got %+v, want %s", ready, f, want)
		}
	}
}

// hostLoss describes a KubeVirt cluster in which the node "lost" has failed. Each time is in minutes before now, and 0 omits it.
type hostLoss struct {
	// created, host and migration describe the machine's instance. hostHeartbeat is that of the node "healthy".
	created, hostHeartbeat int
	host, migration        string
	// ready, transition and heartbeat describe the node "lost".
	ready                 string
	transition, heartbeat int
	// unseen is set if the driver has not read the running machine, and recreated if the stopped machine is another object.
	unseen, recreated bool
}

// object returns the JSON fields of the object at a path, or "" to leave it to apiServer.
func (h hostLoss) object(at string, stopped bool) string {
	ago := func(minutes int) string {
		if minutes == 0 {
			return ""
		}
		return time.Now().Add(-time.Duration(minutes) * time.Minute).Format(time.RFC3339)
	}
	const node = `"metadata": {"name": %q, "annotations": {"kubevirt.io/heartbeat": %q}}, "status": {"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}`
	nodes := map[string]string{
		"healthy": fmt.Sprintf(node, "healthy", ago(h.hostHeartbeat), "True", ago(600)),
		"lost":    fmt.Sprintf(node, "lost", ago(h.heartbeat), h.ready, ago(h.transition)),
	}
	switch {
	case strings.HasSuffix(at, "/nodes"):
		return fmt.Sprintf(`"items": [{%s}, {%s}]`, nodes["healthy"], nodes["lost"])
	case strings.Contains(at, "/virtualmachines/"):
		return fmt.Sprintf(`"metadata": {"uid": "%t"}, "spec": {"runStrategy": "Manual"}, "status": {"printableStatus": "Stopped"}`, stopped && h.recreated)
	case strings.Contains(at, "/virtualmachineinstances/") && !stopped:
		return fmt.Sprintf(`"metadata": {"creationTimestamp": %q}, "status": {"phase": "Running", "nodeName": %q, "migrationState": {%s}}`, ago(h.created), h.host, h.migration)
	}
	return nodes[path.Base(at)]
}

// A new driver, like that of a leader that took over from one on the dead host, reads a machine before and after it stops.
func TestDeadHostBlocksOnlyTheMachinesThatMayRunThere(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*hostLoss)
		off    bool
	}{
		"on another host throughout":     {func(*hostLoss) {}, true},
		"migrated away in time":          {func(h *hostLoss) { h.migration = `"sourceNode": "lost", "targetNode": "healthy", "completed": true` }, true},
		"on the lost host":               {func(h *hostLoss) { h.host = "lost" }, false},
		"never seen running":             {func(h *hostLoss) { h.unseen = true }, false},
		"another machine of that name":   {func(h *hostLoss) { h.recreated = true }, false},
		"started after the loss":         {func(h *hostLoss) { h.created = 5 }, false},
		"started just before the loss":   {func(h *hostLoss) { h.created = 12 }, false},
		"migrating to the lost host":     {func(h *hostLoss) { h.migration = `"targetNode": "lost"` }, false},
		"failed migration":               {func(h *hostLoss) { h.migration = `"targetNode": "lost", "completed": true, "failed": true` }, false},
		"lost after the last reading":    {func(h *hostLoss) { h.transition = -5 }, false},
		"virt-handler is still running":  {func(h *hostLoss) { h.heartbeat = -5 }, false},
		"the kubelet is still running":   {func(h *hostLoss) { h.ready = "False" }, false},
		"the lost host's clock is ahead": {func(h *hostLoss) { h.created, h.heartbeat = 9, 4 }, false},
		"the own host's clock is ahead":  {func(h *hostLoss) { h.transition, h.hostHeartbeat = -5, -60 }, false},
		"no creation time":               {func(h *hostLoss) { h.created = 0 }, false},
		"no transition time":             {func(h *hostLoss) { h.transition = 0 }, false},
		"no heartbeat":                   {func(h *hostLoss) { h.heartbeat = 0 }, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := hostLoss{created: 60, host: "healthy", hostHeartbeat: 1, ready: "Unknown", transition: 10, heartbeat: 11}
			tc.change(&h)
			var stopped atomic.Bool
			s := startServer(t, false, func(w http.ResponseWriter, r, _ *http.Request) bool {
				fields := h.object(r.URL.Path, stopped.Load())
				if fields != "" {
					w.Header().Set("Content-Type", "application/json")
					fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Object", %s}`, fields)
				}
				return fields != ""
			})
			d := newDriver(t, kubevirt.New, "{}")
			if !h.unseen {
				if r := d.Read(t.Context(), s.machine(1)); (r.Power == fencing.On) != (h.host == "healthy") {
					t.Fatalf("while running: got %s (%s), want On only on the healthy host", r.Power, r.Failure.Message)
				}
			}
			stopped.Store(true)
			if r := d.Read(t.Context(), s.machine(1)); r.SaysOff() != tc.off || strings.Contains(r.Failure.Message, "host node lost") == tc.off {
				t.Errorf("got %s (%s); want Off: %t, and otherwise the name of the lost host", r.Power, r.Failure.Message, tc.off)
			}
		})
	}
}

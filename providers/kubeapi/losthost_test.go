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
	"github.com/nodefence/nodefence/providers"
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

// hostLoss is a KubeVirt cluster at the time of one reading. Each time is a minute of the test, and 0 omits it.
type hostLoss struct {
	now        int
	machineUID string
	// These fields describe the machine's instance. It has none if host is empty.
	host, migration   string
	created, migrated int
	graceSeconds      int
	// hostHeartbeat is that of the node "healthy".
	hostHeartbeat int
	// These fields describe the node "lost".
	ready, nodeUID        string
	transition, heartbeat int
	listForbidden         bool
	// powerOff replaces the reading with a command.
	powerOff bool
}

func minute(n int) time.Time { return time.Date(2026, 1, 1, 0, n, 0, 0, time.UTC) }

// object returns the JSON fields of the object at a path, or "" to leave it to apiServer.
func (h hostLoss) object(at string) string {
	text := func(n int) string {
		if n == 0 {
			return ""
		}
		return minute(n).Format(time.RFC3339)
	}
	const node = `"metadata": {"name": %q, "uid": %q, "annotations": {"kubevirt.io/heartbeat": %q}}, "status": {"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}`
	nodes := map[string]string{
		"healthy": fmt.Sprintf(node, "healthy", "", text(h.hostHeartbeat), "True", text(1)),
		"lost":    fmt.Sprintf(node, "lost", h.nodeUID, text(h.heartbeat), h.ready, text(h.transition)),
	}
	switch {
	case strings.HasSuffix(at, "/nodes"):
		return fmt.Sprintf(`"items": [{%s}, {%s}]`, nodes["healthy"], nodes["lost"])
	case strings.Contains(at, "/virtualmachines/"):
		return fmt.Sprintf(`"metadata": {"uid": "m%s"}, "spec": {"runStrategy": "Manual"}, "status": {"printableStatus": "Stopped"}`, h.machineUID)
	case strings.Contains(at, "/virtualmachineinstances/") && h.host != "":
		return fmt.Sprintf(`"metadata": {"creationTimestamp": %q}, "spec": {"terminationGracePeriodSeconds": %d}, "status": {"phase": "Running", "nodeName": %q, "migrationState": {%s "startTimestamp": %q}}`,
			text(h.created), h.graceSeconds, h.host, h.migration, text(h.migrated))
	}
	return nodes[path.Base(at)]
}

// readInTurn has one driver read the machine in each state that has a time. It returns the last reading, and how often the
// driver listed the nodes.
func readInTurn(t *testing.T, states ...hostLoss) (last fencing.Reading, lists int32) {
	t.Helper()
	var current atomic.Pointer[hostLoss]
	var listed atomic.Int32
	current.Store(&states[0])
	s := startServer(t, false, func(w http.ResponseWriter, r, _ *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/nodes") {
			listed.Add(1)
			if current.Load().listForbidden {
				w.WriteHeader(http.StatusForbidden)
				return true
			}
		}
		fields := current.Load().object(r.URL.Path)
		if fields != "" {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Object", %s}`, fields)
		}
		return fields != ""
	})
	d, err := kubevirt.New(providers.Settings{Now: func() time.Time { return minute(current.Load().now) }})
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range states {
		if h.now == 0 {
			continue
		}
		current.Store(&h)
		if h.powerOff {
			if err := d.PowerOff(t.Context(), s.machine(1)); err != nil {
				t.Fatal(err)
			}
		} else if last = d.Read(t.Context(), s.machine(1)); (last.Power == fencing.On) != (h.host == "healthy") {
			t.Fatalf("minute %d: got %s (%s), want On only on the healthy host", h.now, last.Power, last.Failure.Message)
		}
	}
	return last, listed.Load()
}

// lossReadings are three readings: before a host is lost, afterwards, and after the machine has stopped.
type lossReadings struct{ before, after, stopped hostLoss }

// unrelatedLoss has the machine start in minute 10, and another host fail in minute 50.
func unrelatedLoss() lossReadings {
	return lossReadings{
		before:  hostLoss{now: 49, hostHeartbeat: 49, host: "healthy", created: 10, ready: "True", transition: 1, heartbeat: 49},
		after:   hostLoss{now: 60, hostHeartbeat: 59, host: "healthy", created: 10, ready: "Unknown", transition: 50, heartbeat: 49},
		stopped: hostLoss{now: 70, hostHeartbeat: 69, ready: "Unknown", transition: 50, heartbeat: 49},
	}
}

func TestDeadHostBlocksOnlyTheMachinesThatMayRunThere(t *testing.T) {
	migration := func(began int, fields string) func(*lossReadings) {
		return func(r *lossReadings) { r.after.migrated, r.after.migration = began, fields+"," }
	}
	const completed = `"targetNode": "healthy", "completed": true`
	for name, tc := range map[string]struct {
		change func(*lossReadings)
		off    bool
	}{
		"on another host throughout":          {func(*lossReadings) {}, true},
		"migrated away in time":               {migration(40, completed), true},
		"the host had recovered in time":      {func(r *lossReadings) { r.before.transition = 46 }, true},
		"the host reconnected briefly":        {func(r *lossReadings) { r.before.transition = 47 }, false},
		"it reconnected between readings":     {func(r *lossReadings) { r.before.ready = "Unknown" }, false},
		"it was last steady before the start": {func(r *lossReadings) { r.before.now, r.before.created, r.before.heartbeat = 9, 1, 9 }, false},
		"the grace period has passed":         {func(r *lossReadings) { r.after.graceSeconds = 1800 }, true},
		"a copy may still be shutting down":   {func(r *lossReadings) { r.after.graceSeconds, r.before.transition = 1800, 40 }, false},
		"a stop has reset the grace period":   {func(r *lossReadings) { r.before.graceSeconds = 3600 }, false},
		"a new leader":                        {func(r *lossReadings) { r.before.now = 0 }, false},
		"the nodes could not be listed":       {func(r *lossReadings) { r.before.listForbidden = true }, false},
		"on the lost host":                    {func(r *lossReadings) { r.after.host = "lost" }, false},
		"not seen since the loss":             {func(r *lossReadings) { r.after.now = 0 }, false},
		"another machine of that name":        {func(r *lossReadings) { r.stopped.machineUID = "2" }, false},
		"another node of that name":           {func(r *lossReadings) { r.stopped.nodeUID = "2" }, false},
		"started after the loss":              {func(r *lossReadings) { r.after.created = 55 }, false},
		"started just before the loss":        {func(r *lossReadings) { r.after.created = 47 }, false},
		"migrating to the lost host":          {migration(40, `"targetNode": "lost"`), false},
		"failed migration":                    {migration(40, `"targetNode": "lost", "completed": true, "failed": true`), false},
		"a retry may hide a failed migration": {migration(55, completed), false},
		"a retry that has not begun":          {migration(0, `"targetNode": "third"`), false},
		"lost again after the last reading":   {func(r *lossReadings) { r.stopped.transition = 65 }, false},
		"virt-handler outlived the kubelet":   {func(r *lossReadings) { r.stopped.heartbeat = 58 }, false},
		"the kubelet is still running":        {func(r *lossReadings) { r.stopped.ready = "False" }, false},
		"the lost host's clock is ahead":      {func(r *lossReadings) { r.after.created, r.before.heartbeat = 47, 55 }, false},
		"the own host's clock is ahead":       {func(r *lossReadings) { r.stopped.transition, r.after.hostHeartbeat = 65, 120 }, false},
		"the control plane's clock is behind": {func(r *lossReadings) { r.stopped.transition, r.stopped.heartbeat = 11, 11 }, false},
		"no creation time":                    {func(r *lossReadings) { r.after.created = 0 }, false},
		"no time of becoming Ready":           {func(r *lossReadings) { r.before.transition = 0 }, false},
		"no time of the loss":                 {func(r *lossReadings) { r.stopped.transition = 0 }, false},
		"no heartbeat":                        {func(r *lossReadings) { r.stopped.heartbeat = 0 }, false},
	} {
		t.Run(name, func(t *testing.T) {
			loss := unrelatedLoss()
			tc.change(&loss)
			if r, _ := readInTurn(t, loss.before, loss.after, loss.stopped); r.SaysOff() != tc.off || strings.Contains(r.Failure.Message, "host node lost") == tc.off {
				t.Errorf("got %s (%s); want Off: %t, and otherwise the name of the lost host", r.Power, r.Failure.Message, tc.off)
			}
		})
	}
}

func TestReadingsOfRunningMachinesShareOneNodeList(t *testing.T) {
	loss := unrelatedLoss()
	if _, lists := readInTurn(t, loss.before, loss.before, loss.before, loss.after, loss.after); lists != 2 {
		t.Errorf("got %d lists of the nodes for readings at two times, want 2", lists)
	}
}

// A slow list would separate the final safety check from the command (S5).
func TestPowerOffDoesNotListTheNodes(t *testing.T) {
	running := unrelatedLoss().before
	running.powerOff = true
	if _, lists := readInTurn(t, running); lists != 0 {
		t.Errorf("got %d lists of the nodes, want none", lists)
	}
}

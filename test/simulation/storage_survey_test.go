package simulation

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The periodic check reads csi-addons' objects from the API server, so brief outages can fail several checks in a row.
func TestStorageWarningNeedsALastingFailure(t *testing.T) {
	t.Parallel()
	const advice = "requires csi-addons"
	timeout := apierrors.NewInternalError(errors.New("etcdserver: request timed out"))
	denied := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role allows it"))
	for _, resource := range []string{"networkfenceclasses", "csiaddonsnodes"} {
		for name, tc := range map[string]struct {
			err   error
			lasts time.Duration
			// want is a part of the warning, or empty if none is due.
			want string
		}{
			"brief timeout":   {timeout, 150 * time.Second, ""},
			"lasting timeout": {timeout, time.Hour, "request timed out"},
			"lasting denial":  {denied, time.Hour, advice},
		} {
			t.Run(resource+"/"+name, func(t *testing.T) {
				t.Parallel()
				inWorld(t, func(w *world) {
					withCeph(w, 3).startAndAwaitAddresses()
					began := sync.OnceValue(time.Now)
					w.intercept(func(c call) error {
						if c.verb == "list" && c.resource == resource && time.Since(began()) < tc.lasts {
							return tc.err
						}
						return nil
					})
					w.run(25 * time.Minute)
					var got string
					for _, node := range w.nodes {
						for _, event := range w.eventsOf("Node", node, "FenceableNotForLong") {
							got += fmt.Sprintln(event)
						}
					}
					warned, advised := got != "", strings.Contains(got, advice)
					if warned != (tc.want != "") || advised != (tc.want == advice) || !strings.Contains(got, tc.want) {
						t.Errorf("got the warnings %q, want %q", got, tc.want)
					}
				})
			})
		}
	}
}

// anyProtectionWarning reports whether any node got a warning about its protection.
func anyProtectionWarning(w *world) bool {
	for _, node := range w.nodes {
		if len(w.eventsOf("Node", node, "FenceableNotForLong")) > 0 || w.fenceable(node) != "True Ready" {
			return true
		}
	}
	return false
}

// ignorePlugin gives a CSIAddonsNode the status that csi-addons writes if it does not trust the plugin's namespace.
func ignorePlugin(c *cephWorld, node string) {
	_ = c.api.remove(addonsNodesResource, "", node)
	c.create(addonsNodesResource, addonsObject("CSIAddonsNode", node, map[string]any{"driver": map[string]any{"name": cephDriver, "nodeID": node}},
		map[string]any{"state": "Failed", "message": "Ignored: its namespace is not trusted"}))
}

// csi-addons can fence nothing without a connection to the driver, although the nodes' addresses were learned before.
func TestStorageFenceWithoutAConnectedDriverIsReported(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*cephWorld, string){
		"ignored": ignorePlugin,
		"removed": func(c *cephWorld, node string) { _ = c.api.remove(addonsNodesResource, "", node) },
	}, func(w *world, disconnect func(*cephWorld, string)) {
		c := withCeph(w, 3)
		c.startAndAwaitAddresses()
		w.run(20 * time.Minute)
		if anyProtectionWarning(w) || len(c.storageOf("node-1").Covered) == 0 {
			w.t.Fatalf("got a warning or the coverage %+v while everything works", c.storageOf("node-1"))
		}
		for _, node := range w.nodes {
			disconnect(c, node)
		}
		w.await(35*time.Minute, "a warning", func() bool { return len(w.warnings()) > 0 })
		w.run(20 * time.Minute)
		if got := c.storageOf("node-1"); len(got.Covered) > 0 || !strings.Contains(fmt.Sprint(got.Unmet), "no connection") {
			w.t.Errorf("got the coverage %+v, want none, because of the connection", got)
		}
		for _, node := range w.nodes {
			_ = c.api.remove(addonsNodesResource, "", node)
			c.publish(node, cephAddress(node))
		}
		w.await(20*time.Minute, "the coverage again", func() bool { return w.fenceable("node-1") == "True Ready" && len(c.storageOf("node-1").Covered) > 0 })
	})
}

// The provisioner makes the fence, so the plugin of one node is not needed once its address is known.
func TestOneDisconnectedPluginIsNoWarning(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		c := withCeph(w, 3)
		c.startAndAwaitAddresses()
		ignorePlugin(c, "node-1")
		w.run(2 * time.Hour)
		if anyProtectionWarning(w) {
			t.Error("got a warning, want none")
		}
	})
}

// An upgrade that replaces all pods of the CSI driver at once must pull their images first.
func TestUpgradeOfTheCSIDriverIsNoWarning(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		c := withCeph(w, 5)
		c.startAndAwaitAddresses()
		for range 3 {
			for _, node := range w.nodes {
				_ = c.api.remove(addonsNodesResource, "", node)
			}
			w.run(8 * time.Minute)
			for _, node := range w.nodes {
				c.publish(node, cephAddress(node))
			}
			w.run(17 * time.Minute)
		}
		if got := w.warnings(); len(got) > 0 {
			t.Errorf("got %d warnings, want none; the first is %s", len(got), got[0])
		}
	})
}

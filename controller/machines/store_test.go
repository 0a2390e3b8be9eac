package machines

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// TestDeletedBeforeWriteReturns covers a user who deletes a FencingMachine just after a write, so that the watch event
// arrives before the write's response. If the response were cached, the user would have no object left to delete in
// order to reset the machine's record.
func TestDeletedBeforeWriteReturns(t *testing.T) {
	for name, groups := range map[string][]string{"the first write": {"deleted"}, "a later write": {"kept", "deleted"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{v1alpha1.FencingMachines: "FencingMachineList"})
				api.PrependReactor("create", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
					a.(clienttesting.CreateAction).GetObject().(metav1.Object).SetUID("machine")
					return false, nil, nil
				})
				deletes := false
				api.PrependReactor("update", "*", func(a clienttesting.Action) (_ bool, written runtime.Object, err error) {
					if deletes {
						err = api.Tracker().Delete(v1alpha1.FencingMachines, "", "a")
						synctest.Wait()
					}
					return deletes, a.(clienttesting.UpdateAction).GetObject(), err
				})
				asker := New(Prober{Clock: clock.New(time.Now), MachineClient: api, Memory: memory.New(func(string) (string, bool) { return "node", true }),
					Log: zap.NewNop(), Wake: func(string) {}, ScheduleCheck: func(string, time.Duration) {}}, 1, 1)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				_, err := asker.Store.Load(ctx)
				if err != nil {
					t.Fatal(err)
				}
				node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a", UID: "node"}}
				for _, group := range groups {
					deletes = group == "deleted"
					asker.Store.Note(ctx, node, v1alpha1.FencingMachineStatus{NodeUID: "node", Group: group})
					synctest.Wait()
					if known := asker.Memory.Machines.Knows("a"); known == deletes {
						t.Errorf("the object was %s: got known %t, want %t", group, known, !deletes)
					}
				}
			})
		})
	}
}

// onePath is a fleet in which every node has the same path.
type onePath struct {
	fleet.Fleet
	path fleet.ManagementPath
}

func (p onePath) Assign(*corev1.Node) fleet.Assignment {
	return fleet.Assignment{Managed: true, Paths: []fleet.ManagementPath{p.path}}
}

// A periodic check computes its status before it holds the node's lock. It must not undo what was stored meanwhile.
func TestPeriodicCheckKeepsNewerDistrust(t *testing.T) {
	since := &metav1.Time{Time: time.Unix(1e9, 0).UTC()}
	for name, tc := range map[string]struct{ computed, current v1alpha1.MachineProvider }{
		"trouble began":         {current: v1alpha1.MachineProvider{TroubleSince: since}},
		"trouble ended":         {computed: v1alpha1.MachineProvider{TroubleSince: since}},
		"a contradiction began": {current: v1alpha1.MachineProvider{WrongSince: since}},
		"a contradiction ended": {computed: v1alpha1.MachineProvider{WrongSince: since}},
	} {
		t.Run(name, func(t *testing.T) {
			path := fleet.ManagementPath{Source: fencing.Source{Provider: "bmcs", Path: "path"}, Driver: struct{ providers.Driver }{}}
			path.Machine = func(context.Context) (providers.Machine, error) { return providers.Machine{}, nil }
			status := func(p v1alpha1.MachineProvider) v1alpha1.FencingMachineStatus {
				p.Provider, p.Path = path.Provider, path.Path
				return v1alpha1.FencingMachineStatus{NodeUID: "node", Providers: []v1alpha1.MachineProvider{p}}
			}
			p := New(Prober{Clock: clock.New(time.Now), MachineClient: fake.NewSimpleDynamicClient(runtime.NewScheme()), Fleet: onePath{path: path},
				Memory: memory.New(func(string) (string, bool) { return "node", true }), Log: zap.NewNop()}, 1, 1)
			p.Memory.Machines.Put("a", status(tc.current), nil)
			p.Store.Note(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a", UID: "node"}}, status(tc.computed))
			if _, stored := p.Memory.Machines.Get("a"); stored == nil || !sameMachine(stored.Status, status(tc.current)) {
				t.Errorf("got the object %+v, want the provider %+v", stored, tc.current)
			}
		})
	}
}

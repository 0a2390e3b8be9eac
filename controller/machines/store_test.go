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
	"github.com/nodefence/nodefence/controller/memory"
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
				asker := New(Prober{Clock: clock.New(time.Now), Records: api, Memory: memory.New(func(string) (string, bool) { return "node", true }),
					Log: zap.NewNop(), Wake: func(string) {}, Sooner: func(string, time.Duration) {}}, 1, 1)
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

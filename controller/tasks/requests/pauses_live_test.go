package requests

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	k8stesting "k8s.io/client-go/testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// TestLivePauses checks that final safety checks share a request only if it started after they did. An older response
// could miss a new pause (S4).
func TestLivePauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{v1alpha1.FencingRequests: "FencingRequestList"})
		asked := 0
		client.PrependReactor("list", "*", func(k8stesting.Action) (bool, runtime.Object, error) {
			asked++
			time.Sleep(time.Second)
			return false, nil, nil
		})
		b := &Cache{Kube: &kube.Cluster{Dynamic: client}}
		look := func() {
			if _, err := b.LivePauses(t.Context()); err != nil {
				t.Error(err)
			}
		}
		go look()
		time.Sleep(time.Millisecond)
		for range 20 { // These start during the first request, so its response is too old for them.
			go look()
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if asked != 2 {
			t.Errorf("got %d API requests, want 2", asked)
		}
		look()
		if asked != 3 {
			t.Error("a later check reused an old response")
		}
	})
}

//go:build integration

package operators

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab"
)

var namespaces = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}

// machineCount counts machines, so that namespaces stay unique if a test runs more than once.
var machineCount atomic.Int32

// newMachine creates a running lab machine, and a namespace for its objects.
func newMachine(t *testing.T, spec providertest.Spec) (admin *dynamic.DynamicClient, m *lab.Machine, namespace string) {
	t.Helper()
	admin = server(t)
	m = lab.New(lab.Config{Name: spec.Serial, UUID: lab.MustUUID(spec.UUID), Serial: spec.Serial, Running: true, ShutdownTime: time.Hour})
	t.Cleanup(m.Close)
	namespace = fmt.Sprintf("%s-%d", strings.ToLower(spec.Serial), machineCount.Add(1))
	create(t, admin, namespaces, object{"apiVersion": "v1", "kind": "Namespace", "metadata": object{"name": namespace}})
	return admin, m, namespace
}

// workers has one element for each busy worker of a controller.
type workers chan struct{}

// occupy keeps n workers busy with other machines until release is called.
func (w workers) occupy(n int) (release func()) {
	for range n {
		w <- struct{}{}
	}
	return func() {
		for range n {
			<-w
		}
	}
}

// follow calls see on a free worker for each object of a kind in a namespace, and whenever one changes. Like a
// controller, it passes the object as it is by then, and skips one that has been deleted. It ends with the test.
func follow(t *testing.T, admin dynamic.Interface, kind schema.GroupVersionResource, namespace string, pool workers, see func(*unstructured.Unstructured)) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	// Version "0" starts from the cache. With etcd 3.4, a watch of the latest version of an idle resource times out.
	w, err := admin.Resource(kind).Namespace(namespace).Watch(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for e := range w.ResultChan() {
			changed, ok := e.Object.(*unstructured.Unstructured)
			if !ok {
				continue
			}
			select {
			case pool <- struct{}{}:
			case <-ctx.Done():
				return
			}
			o, err := admin.Resource(kind).Namespace(namespace).Get(ctx, changed.GetName(), metav1.GetOptions{})
			if err == nil {
				see(o)
			} else if ctx.Err() == nil && !apierrors.IsNotFound(err) {
				t.Errorf("get %s: %v", changed.GetName(), err)
			}
			<-pool
		}
	}()
	t.Cleanup(func() {
		cancel()
		w.Stop()
		<-done
	})
}

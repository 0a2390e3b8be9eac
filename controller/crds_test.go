package controller

import (
	"context"
	"errors"
	"testing"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// A wrong installation stops the controller at startup, but an outage of the API server or etcd does not.
func TestCheckCRDs(t *testing.T) {
	cases := v1alpha1.FencingCases.GroupResource()
	for name, c := range map[string]struct {
		response error
		fatal    bool
	}{
		"no CRD":           {apierrors.NewNotFound(cases, ""), true},
		"no permission":    {apierrors.NewForbidden(cases, "", errors.New("RBAC")), true},
		"bad token":        {apierrors.NewUnauthorized("expired"), true},
		"etcd is down":     {apierrors.NewInternalError(errors.New("etcdserver: request timed out")), false},
		"server is busy":   {apierrors.NewTooManyRequests("storage is initializing", 1), false},
		"server times out": {context.DeadlineExceeded, false},
	} {
		t.Run(name, func(t *testing.T) {
			client := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(),
				map[schema.GroupVersionResource]string{v1alpha1.FencingCases: "FencingCaseList"})
			client.PrependReactor("list", "*", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, c.response })
			controller := &Controller{kube: &kube.Cluster{Dynamic: client}, log: zap.NewNop()}
			if err := controller.checkCRDs(t.Context()); errors.Is(err, c.response) != c.fatal {
				t.Errorf("got %v, want fatal: %t", err, c.fatal)
			}
		})
	}
}

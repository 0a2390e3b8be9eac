// Package kubetest provides a fake kube.API for tests. It replaces client-go's fake clientset, which needs
// over 50 more packages to be compiled.
package kubetest

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	coordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	fakecoordination "k8s.io/client-go/kubernetes/typed/coordination/v1/fake"
	corev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	fakecore "k8s.io/client-go/kubernetes/typed/core/v1/fake"
	policyv1 "k8s.io/client-go/kubernetes/typed/policy/v1"
	fakepolicy "k8s.io/client-go/kubernetes/typed/policy/v1/fake"
	storagev1 "k8s.io/client-go/kubernetes/typed/storage/v1"
	fakestorage "k8s.io/client-go/kubernetes/typed/storage/v1/fake"
	clienttesting "k8s.io/client-go/testing"
)

// API keeps objects in memory. It does not support watches.
type API struct{ *clienttesting.Fake }

// New returns an API that contains the objects.
func New(t testing.TB, objects ...runtime.Object) API {
	t.Helper()
	tracker := clienttesting.NewObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder())
	for _, o := range objects {
		if err := tracker.Add(o); err != nil {
			t.Fatal(err)
		}
	}
	a := API{&clienttesting.Fake{}}
	a.AddReactor("*", "*", clienttesting.ObjectReaction(tracker))
	return a
}

func (a API) CoreV1() corev1.CoreV1Interface { return &fakecore.FakeCoreV1{Fake: a.Fake} }

func (a API) CoordinationV1() coordinationv1.CoordinationV1Interface {
	return &fakecoordination.FakeCoordinationV1{Fake: a.Fake}
}

func (a API) StorageV1() storagev1.StorageV1Interface {
	return &fakestorage.FakeStorageV1{Fake: a.Fake}
}

func (a API) PolicyV1() policyv1.PolicyV1Interface { return &fakepolicy.FakePolicyV1{Fake: a.Fake} }

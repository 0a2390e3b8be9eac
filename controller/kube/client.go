package kube

import (
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	typedpolicyv1 "k8s.io/client-go/kubernetes/typed/policy/v1"
	typedstoragev1 "k8s.io/client-go/kubernetes/typed/storage/v1"
)

// API is the four API groups that the controller uses. A clientset implements it, but would link
// the code of every group.
type API interface {
	CoreV1() typedcorev1.CoreV1Interface
	CoordinationV1() typedcoordinationv1.CoordinationV1Interface
	StorageV1() typedstoragev1.StorageV1Interface
	PolicyV1() typedpolicyv1.PolicyV1Interface
}

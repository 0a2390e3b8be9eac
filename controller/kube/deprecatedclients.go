package kube

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
)

// NewRenewalsClient returns a client for Leases that prefers protobuf.
//
// Deprecated: Use NewForConfig of k8s.io/client-go/kubernetes/typed/coordination/v1.
func NewRenewalsClient(cluster *rest.Config) (*typedcoordinationv1.CoordinationV1Client, error) {
	cfg := rest.CopyConfig(cluster)
	cfg.ContentType = runtime.ContentTypeProtobuf
	cfg.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	return typedcoordinationv1.NewForConfig(cfg)
}

// NewLeanMachinesClient returns a dynamic client.
//
// Deprecated: Use [dynamic.NewForConfig].
func NewLeanMachinesClient(cluster *rest.Config) (dynamic.Interface, error) {
	client, err := dynamic.NewForConfig(cluster)
	if err != nil {
		return nil, err
	}
	return client, nil
}

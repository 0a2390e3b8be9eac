// Package v1alpha1 defines the cluster-scoped custom resources, and converts them to and from the
// types of package fencing. A FencingCase records one incident, a FencingMachine what is known
// about a node's machine, and a FencingRequest an operator's request. The package makes no
// decisions and has no client.
//
// +kubebuilder:object:generate=true
// +groupName=nodefence.io
//
// This package is meant for programs that read cases or make requests.
package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The API group and version.
var (
	GroupVersion = schema.GroupVersion{Group: "nodefence.io", Version: "v1alpha1"}
	// The resources, for REST clients.
	FencingCases    = GroupVersion.WithResource("fencingcases")
	FencingMachines = GroupVersion.WithResource("fencingmachines")
	FencingRequests = GroupVersion.WithResource("fencingrequests")
	// FencingRemediations are the requests of detectors. They are defined in config/rbac/detectors,
	// and have no Go type.
	FencingRemediations = GroupVersion.WithResource("fencingremediations")
)

// AddToScheme registers the types.
func AddToScheme(s *runtime.Scheme) error {
	s.AddKnownTypes(GroupVersion, &FencingCase{}, &FencingCaseList{}, &FencingMachine{}, &FencingMachineList{}, &FencingRequest{}, &FencingRequestList{})
	metav1.AddToGroupVersion(s, GroupVersion)
	return nil
}

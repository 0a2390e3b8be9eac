package impactscan

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/kube/ownerkind"
	"github.com/nodefence/nodefence/controller/view/impact"
)

// ReadSnapshot reads the objects that an impact analysis needs, one page at a time.
func ReadSnapshot(ctx context.Context, client kube.API) (*impact.Snapshot, error) {
	s := impact.NewSnapshot()
	var mu sync.Mutex
	reading, ctx := errgroup.WithContext(ctx)
	core := client.CoreV1()
	reading.Go(func() error {
		return kube.EachPage(ctx, "nodes", core.Nodes(), &mu, func(l *corev1.NodeList) {
			for i := range l.Items {
				s.AddNode(&l.Items[i])
			}
		})
	})
	reading.Go(func() error {
		hasInstances := false
		err := kube.EachPage(ctx, "pods", core.Pods(metav1.NamespaceAll), &mu, func(l *corev1.PodList) {
			for i := range l.Items {
				s.AddPod(&l.Items[i], kube.OwnerOf(&l.Items[i]))
				owner := metav1.GetControllerOfNoCopy(&l.Items[i])
				hasInstances = hasInstances || ownerkind.Of(owner) == "VirtualMachineInstance"
			}
		})
		if err != nil || !hasInstances {
			return err
		}
		return addInstances(ctx, core.RESTClient(), &mu, s)
	})
	reading.Go(func() error {
		return kube.EachPage(ctx, "persistentvolumes", core.PersistentVolumes(), &mu, func(l *corev1.PersistentVolumeList) {
			for i := range l.Items {
				s.AddVolume(&l.Items[i])
			}
		})
	})
	reading.Go(func() error {
		return kube.EachPage(ctx, "poddisruptionbudgets", client.PolicyV1().PodDisruptionBudgets(metav1.NamespaceAll), &mu, func(l *policyv1.PodDisruptionBudgetList) {
			for i := range l.Items {
				s.AddPDB(&l.Items[i])
			}
		})
	})
	reading.Go(func() error {
		return kube.EachPage(ctx, "namespaces", core.Namespaces(), &mu, func(l *corev1.NamespaceList) {
			for i := range l.Items {
				s.AddNamespace(&l.Items[i])
			}
		})
	})
	reading.Go(func() error {
		return unlessDenied(kube.EachPage(ctx, "csinodes", client.StorageV1().CSINodes(), &mu, func(l *storagev1.CSINodeList) {
			for i := range l.Items {
				s.AddCSINode(&l.Items[i])
			}
		}))
	})
	if err := reading.Wait(); err != nil {
		return nil, err
	}
	return s, nil
}

// unlessDenied drops the error of an optional list that is forbidden or not served. The analysis
// then reports what it cannot judge.
func unlessDenied(err error) error {
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// addInstances adds KubeVirt's instances with the run strategies of their VirtualMachines.
func addInstances(ctx context.Context, api rest.Interface, mu *sync.Mutex, s *impact.Snapshot) error {
	if c, ok := api.(*rest.RESTClient); api == nil || ok && c == nil {
		return nil // an API may lack a REST client, as client-go's fake does
	}
	strategies := map[string]string{}
	err := kube.EachPage(ctx, "virtualmachines", kubeVirtLister{api, "virtualmachines"}, mu, func(l *kubeVirtList) {
		for i := range l.Items {
			vm := &l.Items[i]
			strategy := cmp.Or(vm.Spec.RunStrategy, "Halted")
			if vm.Spec.Running { // the deprecated alternative to runStrategy
				strategy = "Always"
			}
			strategies[vm.Metadata.Namespace+"/"+vm.Metadata.Name] = strategy
		}
	})
	if unlessDenied(err) != nil {
		return err
	}
	return unlessDenied(kube.EachPage(ctx, "virtualmachineinstances", kubeVirtLister{api, "virtualmachineinstances"}, mu, func(l *kubeVirtList) {
		for i := range l.Items {
			vmi := &l.Items[i].Metadata
			s.AddVirtualMachineInstance(vmi, strategies[vmi.Namespace+"/"+vmi.Name])
		}
	}))
}

// kubeVirtList is the part of a list of VirtualMachines or instances that the analysis needs.
type kubeVirtList struct {
	metav1.List `json:",inline"`
	Items       []struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     struct {
			Running     bool   `json:"running"`
			RunStrategy string `json:"runStrategy"`
		} `json:"spec"`
	} `json:"items"`
}

// kubeVirtLister lists a resource of kubevirt.io/v1 without importing KubeVirt's client.
type kubeVirtLister struct {
	api      rest.Interface
	resource string
}

func (k kubeVirtLister) List(ctx context.Context, o metav1.ListOptions) (*kubeVirtList, error) {
	result := k.api.Get().AbsPath("/apis/kubevirt.io/v1", k.resource).SetHeader("Accept", runtime.ContentTypeJSON).VersionedParams(&o, scheme.ParameterCodec).Do(ctx)
	if err := result.Error(); err != nil {
		return nil, err
	}
	body, _ := result.Raw() // its error is the one above
	l := &kubeVirtList{}
	return l, json.Unmarshal(body, l)
}

package kube

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/leader/term"
)

// StoreDeadline bounds a write of a custom resource.
const StoreDeadline = 10 * time.Second

// custom is a pointer to a custom resource's type.
type custom[T any] interface {
	*T
	runtime.Object
	metav1.Object
}

// ResourceClient reads and writes custom resources as typed objects. In a leader's context, its writes fail once that
// leader is deposed (S8).
type ResourceClient[T any, P custom[T]] struct {
	resource dynamic.ResourceInterface
	kind     string
}

type (
	// MachineClient is the client for FencingMachines.
	MachineClient = ResourceClient[v1alpha1.FencingMachine, *v1alpha1.FencingMachine]
	// RequestClient is the client for FencingRequests.
	RequestClient = ResourceClient[v1alpha1.FencingRequest, *v1alpha1.FencingRequest]
)

// NewMachineClient returns a client for FencingMachines.
func NewMachineClient(d dynamic.Interface) MachineClient {
	return MachineClient{d.Resource(v1alpha1.FencingMachines), "FencingMachine"}
}

// NewRequestClient returns a client for FencingRequests.
func NewRequestClient(d dynamic.Interface) RequestClient {
	return RequestClient{d.Resource(v1alpha1.FencingRequests), "FencingRequest"}
}

// Create creates an object and returns it as stored.
func (c ResourceClient[T, P]) Create(ctx context.Context, o P) (P, error) {
	u, err := c.encode(o)
	if err != nil {
		return nil, err
	}
	if err := term.Check(ctx); err != nil {
		return nil, err
	}
	return c.Typed(c.resource.Create(ctx, u, metav1.CreateOptions{}))
}

// UpdateStatus writes the status and returns a copy of o with its new resource version. It does not
// decode the response, because cases are large and written often.
func (c ResourceClient[T, P]) UpdateStatus(ctx context.Context, o P) (P, error) {
	u, err := c.encode(o)
	if err != nil {
		return nil, err
	}
	if err := term.BeforeUpdate(ctx, o); err != nil {
		return nil, err
	}
	answer, err := c.resource.UpdateStatus(ctx, u, metav1.UpdateOptions{})
	if err != nil {
		return nil, err
	}
	term.Wrote(ctx, answer)
	stored := *o
	P(&stored).SetResourceVersion(answer.GetResourceVersion())
	return &stored, nil
}

// Get reads one object.
func (c ResourceClient[T, P]) Get(ctx context.Context, name string) (P, error) {
	return c.Typed(c.resource.Get(ctx, name, metav1.GetOptions{}))
}

// List reads all objects from the API server, page by page.
func (c ResourceClient[T, P]) List(ctx context.Context) ([]P, error) { return c.Select(ctx, "") }

// Select lists the objects that match a field selector, and possibly others (see ListWithFallback). With an
// *unreadableError, it still returns the readable objects.
func (c ResourceClient[T, P]) Select(ctx context.Context, fields string) ([]P, error) {
	return ListWithFallback(fields, func(fields string) ([]P, error) { return c.list(ctx, fields) })
}

func (c ResourceClient[T, P]) list(ctx context.Context, fields string) ([]P, error) {
	var all []P
	var unreadable []Unreadable
	opts := metav1.ListOptions{Limit: pageSize, FieldSelector: fields}
	for {
		page, err := c.resource.List(ctx, opts)
		if err != nil {
			return nil, fmt.Errorf("list objects of kind %s: %w", c.kind, err)
		}
		for i := range page.Items {
			o, err := c.Typed(&page.Items[i], nil)
			if broken, _ := SplitUnreadable(err); len(broken) > 0 {
				unreadable = append(unreadable, broken...)
				continue
			}
			all = append(all, o)
		}
		opts.Continue = page.GetContinue()
		if opts.Continue == "" {
			break
		}
	}
	if len(unreadable) > 0 {
		return all, &unreadableError{unreadable}
	}
	return all, nil
}

// Delete deletes an object. A non-empty uid is a precondition.
func (c ResourceClient[T, P]) Delete(ctx context.Context, name string, uid types.UID) error {
	if err := term.Check(ctx); err != nil {
		return err
	}
	var opts metav1.DeleteOptions
	if uid != "" {
		opts.Preconditions = &metav1.Preconditions{UID: &uid}
	}
	return c.resource.Delete(ctx, name, opts)
}

func (c ResourceClient[T, P]) encode(o P) (*unstructured.Unstructured, error) {
	o.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(c.kind))
	m, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err != nil {
		return nil, fmt.Errorf("encode %s %s: %w", c.kind, o.GetName(), err)
	}
	return &unstructured.Unstructured{Object: m}, nil
}

// Typed decodes a result of the dynamic client, or passes on its error.
func (c ResourceClient[T, P]) Typed(u *unstructured.Unstructured, err error) (P, error) {
	if err != nil {
		return nil, err
	}
	var o T
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &o); err != nil {
		return nil, &unreadableError{[]Unreadable{{u, fmt.Errorf("decode %s %s: %w", c.kind, u.GetName(), err)}}}
	}
	return &o, nil
}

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
	"github.com/nodefence/nodefence/controller/internal/term"
)

// StoreDeadline bounds the writing of a custom resource.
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
	// CaseClient is for the cases.
	CaseClient = ResourceClient[v1alpha1.FencingCase, *v1alpha1.FencingCase]
	// MachineClient is for what is known of machines.
	MachineClient = ResourceClient[v1alpha1.FencingMachine, *v1alpha1.FencingMachine]
	// RequestClient is for what persons ask.
	RequestClient = ResourceClient[v1alpha1.FencingRequest, *v1alpha1.FencingRequest]
)

// NewCaseClient makes the client of the FencingCases.
func NewCaseClient(d dynamic.Interface) CaseClient {
	return CaseClient{d.Resource(v1alpha1.FencingCases), "FencingCase"}
}

// NewMachineClient makes the client of the FencingMachines.
func NewMachineClient(d dynamic.Interface) MachineClient {
	return MachineClient{d.Resource(v1alpha1.FencingMachines), "FencingMachine"}
}

// NewRequestClient makes the client of the FencingRequests.
func NewRequestClient(d dynamic.Interface) RequestClient {
	return RequestClient{d.Resource(v1alpha1.FencingRequests), "FencingRequest"}
}

// Create makes an object, and gives it as it was stored.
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

// UpdateStatus writes the status and gives the object as it is then: what was sent,
// with its new version. The answer is not decoded, because cases are written often
// and are large.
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

// List gives all objects, read page by page from the API server itself.
func (c ResourceClient[T, P]) List(ctx context.Context) ([]P, error) { return c.Select(ctx, "") }

// Select gives those that a field selector chooses, or all (see Narrowed). With an *UnreadableError come all that can be read.
func (c ResourceClient[T, P]) Select(ctx context.Context, fields string) ([]P, error) {
	return Narrowed(fields, func(fields string) ([]P, error) { return c.list(ctx, fields) })
}

func (c ResourceClient[T, P]) list(ctx context.Context, fields string) ([]P, error) {
	var all []P
	var unreadable []Unreadable
	opts := metav1.ListOptions{Limit: 500, FieldSelector: fields}
	for {
		page, err := c.resource.List(ctx, opts)
		if err != nil {
			return nil, fmt.Errorf("list objects of kind %s: %w", c.kind, err)
		}
		for i := range page.Items {
			o, err := c.Typed(&page.Items[i], nil)
			if broken, _ := Tolerate(err); len(broken) > 0 {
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
		return all, &UnreadableError{unreadable}
	}
	return all, nil
}

// Delete deletes one object; with a UID only that one, and not another of its name.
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

// Typed makes an object of its type of what the dynamic client gives; an error is passed on.
func (c ResourceClient[T, P]) Typed(u *unstructured.Unstructured, err error) (P, error) {
	if err != nil {
		return nil, err
	}
	var o T
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &o); err != nil {
		return nil, &UnreadableError{[]Unreadable{{u, fmt.Errorf("decode %s %s: %w", c.kind, u.GetName(), err)}}}
	}
	return &o, nil
}

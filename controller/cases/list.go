package cases

import (
	"context"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// List reads all objects of a resource whole. It decodes them at once into their type, which takes a fifth of the time that
// a dynamic client takes. With the objects come the errors of those that cannot be read: they hide no other.
func List[T any](ctx context.Context, r *Reader, resource string) (all []*T, unreadable []error, err error) {
	return Select[T](ctx, r, resource, "")
}

// Select does the same for those that a field selector chooses.
func Select[T any](ctx context.Context, r *Reader, resource, fields string) (all []*T, unreadable []error, err error) {
	err = r.eachPage(ctx, listRequest{resource: resource, fields: fields, accept: runtime.ContentTypeJSON}, func(body []byte) (next string, err error) {
		var p listPage[T]
		if json.Unmarshal(body, &p) != nil {
			var broken []error
			p, broken, err = decodeItems[T](body)
			if err != nil {
				return "", fmt.Errorf("list %s: the API server's response is not a list: %w", resource, err)
			}
			unreadable = append(unreadable, broken...)
		}
		for i := range p.Items {
			all = append(all, &p.Items[i])
		}
		return p.Metadata.Continue, nil
	})
	if err != nil {
		return nil, nil, err
	}
	return all, unreadable, nil
}

// part is an answer with some objects of a list.
type listPage[T any] struct {
	Metadata metav1.ListMeta `json:"metadata"`
	Items    []T             `json:"items"`
}

// readEach reads a part in which something cannot be read.
func decodeItems[T any](body []byte) (readable listPage[T], unreadable []error, err error) {
	var p listPage[json.RawMessage]
	err = json.Unmarshal(body, &p)
	if err != nil {
		return readable, nil, err
	}
	readable.Metadata = p.Metadata
	for _, item := range p.Items {
		var o T
		if err := json.Unmarshal(item, &o); err != nil {
			var object metav1.PartialObjectMetadata
			_ = json.Unmarshal(item, &object) // without a name it is told all the same
			unreadable = append(unreadable, fmt.Errorf("decode %s %s: %w", object.Kind, object.Name, err))
			continue
		}
		readable.Items = append(readable.Items, o)
	}
	return readable, unreadable, nil
}

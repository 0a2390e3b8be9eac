package cases

import (
	"context"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// List reads all objects of a resource. It decodes directly into T, which takes a fifth of a
// dynamic client's time. An undecodable object is reported in unreadable and does not fail the
// list.
func List[T any](ctx context.Context, r *Reader, resource string) (all []*T, unreadable []error, err error) {
	return Select[T](ctx, r, resource, "")
}

// Select is like List, with a field selector.
func Select[T any](ctx context.Context, r *Reader, resource, fields string) (all []*T, unreadable []error, err error) {
	unreadable, err = each(ctx, r, listRequest{resource: resource, fields: fields}, func(o *T) { all = append(all, o) })
	if err != nil {
		return nil, nil, err
	}
	return all, unreadable, nil
}

// each passes the objects of a list to take. An object shares its memory with the rest of its page.
func each[T any](ctx context.Context, r *Reader, l listRequest, take func(*T)) (unreadable []error, err error) {
	l.accept = runtime.ContentTypeJSON
	err = r.eachPage(ctx, l, func(body []byte) (next string, err error) {
		var p listPage[T]
		if json.Unmarshal(body, &p) != nil {
			var broken []error
			p, broken, err = decodeItems[T](body)
			if err != nil {
				return "", fmt.Errorf("list %s: the API server's response is not a list: %w", l.resource, err)
			}
			unreadable = append(unreadable, broken...)
		}
		for i := range p.Items {
			take(&p.Items[i])
		}
		return p.Metadata.Continue, nil
	})
	return unreadable, err
}

// listPage is one page of a list response.
type listPage[T any] struct {
	Metadata metav1.ListMeta `json:"metadata"`
	Items    []T             `json:"items"`
}

// decodeItems decodes a page item by item, to isolate the undecodable ones.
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
			_ = json.Unmarshal(item, &object) // the error is reported even without a name
			unreadable = append(unreadable, fmt.Errorf("decode %s %s: %w", object.Kind, object.Name, err))
			continue
		}
		readable.Items = append(readable.Items, o)
	}
	return readable, unreadable, nil
}

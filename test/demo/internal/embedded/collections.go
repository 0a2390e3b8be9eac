package embedded

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/nodefence/nodefence/test/crdtable"
	"github.com/nodefence/nodefence/test/internal/apistore"
)

// serveCollection serves a list, a table or a watch. It ignores page limits, as an API server may.
func (c *Cluster) serveCollection(w http.ResponseWriter, r request) error {
	selected, err := r.selector()
	if err != nil {
		return err
	}
	all, number := c.store.List(r.resource, r.namespace, "")
	all = slices.DeleteFunc(all, func(o apistore.Object) bool { return !selected(o) })
	version := strconv.FormatInt(number, 10)
	switch {
	case r.URL.Query().Has("watch"):
		return c.serveWatch(w, r, selected, all, version)
	case strings.Contains(r.Header.Get("Accept"), "as=Table"):
		t, err := crdtable.New(r.resource, all)
		if err == nil {
			respond(w, t)
		}
		return err
	}
	list := metav1.List{
		TypeMeta: metav1.TypeMeta{APIVersion: r.resource.GroupVersion().String(), Kind: r.kind().Kind + "List"},
		ListMeta: metav1.ListMeta{ResourceVersion: version},
		Items:    make([]runtime.RawExtension, len(all)),
	}
	for i, o := range all {
		list.Items[i].Object = r.withKind(o)
	}
	respond(w, list)
	return nil
}

// serveWatch streams changes until the client leaves. current is the collection at version.
func (c *Cluster) serveWatch(w http.ResponseWriter, r request, selected func(apistore.Object) bool, current []apistore.Object, version string) error {
	query := r.URL.Query()
	streamingList := query.Get("sendInitialEvents") == "true"
	if !streamingList {
		version = cmp.Or(query.Get("resourceVersion"), version)
	}
	changes, err := c.store.WatchFrom(r.RemoteAddr, r.resource, r.namespace, version)
	if err != nil {
		return err
	}
	defer changes.Stop()
	send := func(change watch.EventType, o runtime.Object) {
		respond(w, metav1.WatchEvent{Type: string(change), Object: runtime.RawExtension{Object: r.withKind(o)}})
	}
	if streamingList {
		for _, o := range current {
			send(watch.Added, o)
		}
		end := metav1.ObjectMeta{ResourceVersion: version, Annotations: map[string]string{metav1.InitialEventsAnnotationKey: "true"}}
		send(watch.Bookmark, &metav1.PartialObjectMetadata{ObjectMeta: end})
	}
	for {
		_ = http.NewResponseController(w).Flush() // If the client has left, the context ends.
		select {
		case <-r.Context().Done():
			return nil
		case e, open := <-changes.ResultChan():
			if !open {
				return nil // The client did not keep up, and will start another watch.
			}
			if selected(e.Object.(apistore.Object)) {
				send(e.Type, e.Object)
			}
		}
	}
}

// selector returns a function that reports whether an object matches the request's label selector
// and field selector. Any scalar field can be selected.
func (r request) selector() (func(apistore.Object) bool, error) {
	byLabel, labelErr := labels.Parse(r.URL.Query().Get("labelSelector"))
	byField, fieldErr := fields.ParseSelector(r.URL.Query().Get("fieldSelector"))
	if err := errors.Join(labelErr, fieldErr); err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	return func(o apistore.Object) bool {
		values := fields.Set{}
		for _, required := range byField.Requirements() {
			content, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(o) // Every API type converts.
			if value, found, _ := unstructured.NestedFieldNoCopy(content, strings.Split(required.Field, ".")...); found {
				values[required.Field] = fmt.Sprint(value)
			}
		}
		return byLabel.Matches(labels.Set(o.GetLabels())) && byField.Matches(values)
	}, nil
}

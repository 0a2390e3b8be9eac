package kube

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// NewLeanMachinesClient makes a dynamic client that gives of a FencingMachine its status, and of its metadata only name,
// UID, version, owners and annotations: enough to watch it and write its status. client-go goes through an answer four
// times, through an event six times, and makes a map of each managed field. All else, and whatever looks other than
// expected, is left to client-go.
func NewLeanMachinesClient(cluster *rest.Config) (dynamic.Interface, error) {
	cfg := dynamic.ConfigFor(cluster)
	cfg.NegotiatedSerializer = machineCodecs{cfg.NegotiatedSerializer}
	client, err := rest.UnversionedRESTClientFor(cfg)
	if err != nil {
		return nil, err
	}
	return dynamic.New(client), nil
}

type machineCodecs struct{ runtime.NegotiatedSerializer }

// SupportedMediaTypes gives the usual ones, with short cuts for JSON.
func (c machineCodecs) SupportedMediaTypes() []runtime.SerializerInfo {
	all := slices.Clone(c.NegotiatedSerializer.SupportedMediaTypes())
	for i := range all {
		if t := &all[i]; t.MediaType == runtime.ContentTypeJSON {
			stream := *t.StreamSerializer
			stream.Serializer = jsonEventDecoder{stream.Serializer}
			t.Serializer = machineDecoder{t.Serializer}
			t.StreamSerializer = &stream
		}
	}
	return all
}

type jsonEventDecoder struct{ runtime.Serializer }

// Decode takes for an event what has a type.
func (d jsonEventDecoder) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if event, ok := into.(*metav1.WatchEvent); ok && json.Unmarshal(data, event) == nil && event.Type != "" {
		return event, nil, nil
	}
	return d.Serializer.Decode(data, kind, into)
}

type machineDecoder struct{ runtime.Serializer }

// leanMachine is what is read of one. By an annotation a watch says that its first events are over.
type leanMachine struct {
	metav1.TypeMeta
	Metadata struct {
		Name        any `json:"name"`
		UID         any `json:"uid"`
		Version     any `json:"resourceVersion"`
		Owners      any `json:"ownerReferences"`
		Annotations any `json:"annotations"`
	} `json:"metadata"`
	Status any `json:"status"`
}

// Decode takes the short cut for one object. A watch brings none to decode into.
func (d machineDecoder) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	out, _ := into.(*unstructured.Unstructured)
	if into == nil {
		out = &unstructured.Unstructured{}
	}
	is := v1alpha1.GroupVersion.WithKind("FencingMachine")
	var read leanMachine
	if out == nil || json.Unmarshal(data, &read) != nil || read.GroupVersionKind() != is {
		return d.Serializer.Decode(data, kind, into)
	}
	m := read.Metadata
	meta := present(map[string]any{"name": m.Name, "uid": m.UID, "resourceVersion": m.Version, "ownerReferences": m.Owners, "annotations": m.Annotations})
	out.Object = present(map[string]any{"apiVersion": read.APIVersion, "kind": read.Kind, "metadata": meta, "status": read.Status})
	return out, &is, nil
}

func present(fields map[string]any) map[string]any {
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == nil })
	return fields
}

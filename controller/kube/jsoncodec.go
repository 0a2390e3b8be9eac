package kube

import (
	"net/http"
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

// NewDynamicClient makes a dynamic client that decodes each of nodefence's own objects once. That of client-go goes
// through an answer four times to learn what it is, and through an event of a watch six times. The results are the same:
// all else, and whatever looks other than expected, is left to client-go.
func NewDynamicClient(cluster *rest.Config, via *http.Client) (dynamic.Interface, error) {
	cfg := dynamic.ConfigFor(cluster)
	cfg.NegotiatedSerializer = jsonCodecs{cfg.NegotiatedSerializer}
	client, err := rest.UnversionedRESTClientForConfigAndClient(cfg, via)
	if err != nil {
		return nil, err
	}
	return dynamic.New(client), nil
}

type jsonCodecs struct{ runtime.NegotiatedSerializer }

// SupportedMediaTypes gives the usual ones, with short cuts for JSON.
func (c jsonCodecs) SupportedMediaTypes() []runtime.SerializerInfo {
	all := slices.Clone(c.NegotiatedSerializer.SupportedMediaTypes())
	for i := range all {
		if t := &all[i]; t.MediaType == runtime.ContentTypeJSON {
			stream := *t.StreamSerializer
			stream.Serializer = jsonEventDecoder{stream.Serializer}
			t.Serializer = jsonDecoder{t.Serializer}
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

type jsonDecoder struct{ runtime.Serializer }

// Decode takes the short cut for one object. A watch brings none to decode into.
func (d jsonDecoder) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	out, single := into.(*unstructured.Unstructured)
	if into == nil {
		out = &unstructured.Unstructured{}
		single = true
	}
	var read unstructured.Unstructured
	if single && json.Unmarshal(data, &read.Object) == nil {
		if is := read.GroupVersionKind(); is.GroupVersion() == v1alpha1.GroupVersion && is.Kind != "" {
			*out = read
			return out, &is, nil
		}
	}
	return d.Serializer.Decode(data, kind, into)
}

package kube

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
)

// NewRenewalsClient makes a client for Leases whose watches give of a node's Lease only name, version and spec. To copy
// each event twice and decode its owners and managed fields is most of the garbage that an idle controller would make.
// All else, and whatever looks other than expected, is left to client-go.
func NewRenewalsClient(cluster *rest.Config) (*typedcoordinationv1.CoordinationV1Client, error) {
	cfg := rest.CopyConfig(cluster)
	cfg.APIPath = "/apis"
	cfg.GroupVersion = &coordinationv1.SchemeGroupVersion
	cfg.ContentType = runtime.ContentTypeProtobuf
	cfg.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	cfg.NegotiatedSerializer = leaseCodecs{scheme.Codecs.WithoutConversion()}
	client, err := rest.RESTClientFor(cfg)
	if err != nil {
		return nil, err
	}
	return typedcoordinationv1.New(client), nil
}

type leaseCodecs struct{ runtime.NegotiatedSerializer }

// SupportedMediaTypes gives the usual ones, with short cuts for protobuf.
func (c leaseCodecs) SupportedMediaTypes() []runtime.SerializerInfo {
	all := slices.Clone(c.NegotiatedSerializer.SupportedMediaTypes())
	for i := range all {
		if t := &all[i]; t.MediaType == runtime.ContentTypeProtobuf {
			t.Serializer = leaseDecoder{t.Serializer}
			t.StreamSerializer = &runtime.StreamSerializerInfo{Serializer: eventDecoder{t.StreamSerializer.Serializer}, Framer: t.StreamSerializer.Framer}
		}
	}
	return all
}

// The numbers of fields, by message, which Kubernetes never changes (generated.proto of k8s.io/apimachinery's
// pkg/runtime and pkg/apis/meta/v1, and of k8s.io/api/coordination/v1).
const (
	eventType, eventObject               = 1, 2
	extensionRaw                         = 1
	unknownType, unknownRaw              = 1, 2
	typeVersion, typeKind                = 1, 2
	leaseMeta, leaseSpec                 = 1, 2
	metaName, metaNamespace, metaVersion = 1, 3, 6
)

// protobufMagic begins each object.
const protobufMagic = "k8s\x00"

type eventDecoder struct{ runtime.Serializer }

// Decode gives an event whose object still lies in data: a watch decodes that before it reads on.
func (d eventDecoder) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	event, ok := into.(*metav1.WatchEvent)
	parts := split(data)
	if !ok || string(parts[eventType]) != string(watch.Modified) {
		return d.Serializer.Decode(data, kind, into)
	}
	event.Type = string(watch.Modified)
	event.Object.Raw = split(parts[eventObject])[extensionRaw]
	return event, nil, nil
}

type leaseDecoder struct{ runtime.Serializer }

// Decode takes the short cut for a watch, which alone brings no object to decode into.
func (d leaseDecoder) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if into == nil {
		l, ok := nodeLease(data)
		if ok {
			return l, nil, nil
		}
	}
	return d.Serializer.Decode(data, kind, into)
}

// nodeLease reads a node's Lease, if it is one. A bookmark has no name.
func nodeLease(data []byte) (l *coordinationv1.Lease, ok bool) {
	data, ok = bytes.CutPrefix(data, []byte(protobufMagic))
	envelope := split(data)
	kind := split(envelope[unknownType])
	lease := split(envelope[unknownRaw])
	meta := split(lease[leaseMeta])
	if !ok || string(kind[typeVersion]) != coordinationv1.GroupName+"/v1" || string(kind[typeKind]) != "Lease" ||
		string(meta[metaNamespace]) != corev1.NamespaceNodeLease || len(meta[metaName]) == 0 {
		return nil, false
	}
	l = &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: string(meta[metaName]), Namespace: corev1.NamespaceNodeLease, ResourceVersion: string(meta[metaVersion])}}
	return l, l.Spec.Unmarshal(lease[leaseSpec]) == nil
}

// firstFields are those of a message up to the last that is needed, by number. All of them are texts or messages.
type firstFields [metaVersion + 1][]byte

// split finds them. A message that is broken has none, nor has one in which any of them is twice or of another type.
func split(message []byte) (found firstFields) {
	for len(message) > 0 {
		number, kind, length := protowire.ConsumeField(message)
		if length < 0 {
			return firstFields{}
		}
		if int(number) < len(found) {
			if kind != protowire.BytesType || found[number] != nil {
				return firstFields{}
			}
			_, _, tag := protowire.ConsumeTag(message)
			found[number], _ = protowire.ConsumeBytes(message[tag:])
		}
		message = message[length:]
	}
	return found
}

package kube

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	restwatch "k8s.io/client-go/rest/watch"
	"k8s.io/utils/ptr"
)

func renewed(namespace, name string) *coordinationv1.Lease {
	return &coordinationv1.Lease{
		TypeMeta: metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: name, ResourceVersion: "17", UID: "of-the-lease",
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: name, UID: "of-the-node"}},
			ManagedFields:   []metav1.ManagedFieldsEntry{{Manager: "kubelet", Operation: "Update"}},
		},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: &name, LeaseDurationSeconds: ptr.To[int32](40), RenewTime: &metav1.MicroTime{Time: time.Unix(1000, 123456000)}},
	}
}

func essence(l *coordinationv1.Lease) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: l.Namespace, Name: l.Name, ResourceVersion: l.ResourceVersion}, Spec: l.Spec}
}

func usualCodec(media string) runtime.SerializerInfo {
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), media)
	return info
}

// watchOf serves events, of which the last lacks its end.
func watchOf(t *testing.T, media string, events []watch.Event) *rest.Config {
	t.Helper()
	var body bytes.Buffer
	codec := usualCodec(media)
	encoder := restwatch.NewEncoder(streaming.NewEncoder(codec.StreamSerializer.NewFrameWriter(&body), codec.StreamSerializer), codec.Serializer)
	for i := range events {
		if err := encoder.Encode(&events[i]); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", media)
		_, _ = io.CopyN(w, bytes.NewReader(body.Bytes()), int64(body.Len()-5))
	}))
	t.Cleanup(server.Close)
	return &rest.Config{Host: server.URL}
}

func watched(t *testing.T, connect func(*rest.Config) (*typedcoordinationv1.CoordinationV1Client, error), cfg *rest.Config) (all []watch.Event) {
	t.Helper()
	client, err := connect(cfg)
	if err != nil {
		t.Fatal(err)
	}
	w, err := client.Leases("").Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for e := range w.ResultChan() {
		all = append(all, e)
	}
	return all
}

// TestRenewalsAsClientGoReadsThem: but for what is left out of the nodes' Leases.
func TestRenewalsAsClientGoReadsThem(t *testing.T) {
	bookmark := renewed(corev1.NamespaceNodeLease, "")
	bookmark.Annotations = map[string]string{metav1.InitialEventsAnnotationKey: "true"}
	events := []watch.Event{
		{Type: watch.Added, Object: renewed(corev1.NamespaceNodeLease, "node-1")},
		{Type: watch.Modified, Object: renewed(corev1.NamespaceNodeLease, "node-2")},
		{Type: watch.Deleted, Object: renewed(corev1.NamespaceNodeLease, "node-3")},
		{Type: watch.Modified, Object: renewed("nodefence", "leader")},
		{Type: watch.Bookmark, Object: bookmark},
		{Type: watch.Error, Object: &metav1.Status{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Code: http.StatusGone}},
		{Type: watch.Modified, Object: renewed(corev1.NamespaceNodeLease, "cut-off")},
	}
	for media, shortened := range map[string]int{runtime.ContentTypeProtobuf: 3, runtime.ContentTypeJSON: 0} {
		cfg := watchOf(t, media, events)
		want := watched(t, typedcoordinationv1.NewForConfig, cfg)
		if len(want) != len(events)-1 {
			t.Fatalf("%s: client-go reads %v", media, want)
		}
		for i := range shortened {
			want[i].Object = essence(want[i].Object.(*coordinationv1.Lease))
		}
		if diff := cmp.Diff(want, watched(t, NewRenewalsClient, cfg)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", media, diff)
		}
	}
}

func TestRenewalMakesLittleGarbage(t *testing.T) {
	events := make([]watch.Event, 2000)
	for i := range events {
		events[i] = watch.Event{Type: watch.Modified, Object: renewed(corev1.NamespaceNodeLease, "node-1")}
	}
	cfg := watchOf(t, runtime.ContentTypeProtobuf, events)
	ours := testing.AllocsPerRun(1, func() { watched(t, NewRenewalsClient, cfg) })
	usual := testing.AllocsPerRun(1, func() { watched(t, typedcoordinationv1.NewForConfig, cfg) })
	if ours > 0.4*usual {
		t.Errorf("%.0f allocations, and %.0f with client-go alone", ours, usual)
	}
}

// FuzzNodeLease: where both read a Lease from the same bytes, it is the same. The seeds have each byte damaged in turn.
func FuzzNodeLease(f *testing.F) {
	usual := usualCodec(runtime.ContentTypeProtobuf).Serializer
	whole, err := runtime.Encode(usual, renewed(corev1.NamespaceNodeLease, "node-1"))
	if err != nil {
		f.Fatal(err)
	}
	for i := range whole {
		damaged := bytes.Clone(whole)
		damaged[i] ^= 0x18
		f.Add(damaged)
		f.Add(whole[:i])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		got, ok := nodeLease(data)
		want, err := runtime.Decode(usual, data)
		if !ok || err != nil {
			return
		}
		if diff := cmp.Diff(essence(want.(*coordinationv1.Lease)), got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

package story

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	restwatch "k8s.io/client-go/rest/watch"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
)

// fakeAPI serves the requests of an idle controller, in the formats of a real API server
// (https://kubernetes.io/docs/reference/using-api/api-concepts/, "Streaming lists" and "Protobuf encoding").
type fakeAPI struct {
	source *FakeFleet
	FakeClusterOptions
	// unexpected is the first request that matched no route.
	unexpected atomic.Pointer[string]
	// surveys is set once the controller has read the BMC credentials.
	surveys  atomic.Bool
	versions atomic.Int64
	// leaderLease is the leader's Lease as last written. The controller reads it back before its writes.
	leaderLease atomic.Pointer[coordinationv1.Lease]
}

// apiObject is what an API server stores.
type apiObject interface {
	runtime.Object
	metav1.Object
}

func (a *fakeAPI) routes() http.Handler {
	const leases, ours = "/apis/coordination.k8s.io/v1/namespaces/", "/apis/nodefence.io/v1alpha1/"
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(io.LimitReader(r.Body, 2000)) // A partial body is enough for the message.
		a.unexpected.CompareAndSwap(nil, ptr.To(fmt.Sprintf("%s %s %#q", r.Method, r.URL.Path, body)))
		http.NotFound(w, r)
	})
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, version.Info{Major: "1", Minor: "37", GitVersion: "v1.37.2"})
	})
	mux.HandleFunc("GET /api/v1/namespaces/nodefence/secrets/bmc", func(w http.ResponseWriter, _ *http.Request) {
		a.surveys.Store(true)
		writeJSON(w, corev1.Secret{Data: map[string][]byte{"username": []byte(userName), "password": []byte(password)}})
	})
	mux.HandleFunc("GET /readyz", echo)
	mux.HandleFunc("GET /api/v1/nodes/nodefence-self-check", http.NotFound)
	mux.HandleFunc("PATCH /api/v1/nodes/{name}", func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("dryRun") {
			a.unexpected.CompareAndSwap(nil, ptr.To("PATCH "+r.URL.Path))
		}
		writeJSON(w, corev1.Node{})
	})
	mux.HandleFunc("PUT "+ours+"fencingmachines/{name}/status", echo) // the time of each check
	mux.HandleFunc("GET /api/v1/namespaces/{name}", http.NotFound)
	mux.HandleFunc("GET "+leases+"nodefence/leases/{name}", http.NotFound)
	mux.HandleFunc("GET "+leases+"nodefence/leases/nodefence", a.leader)
	mux.HandleFunc("PUT "+leases+"nodefence/leases/nodefence", a.storeLeader)
	mux.HandleFunc("POST "+leases+"nodefence/leases", a.storeLeader)
	mux.HandleFunc("PUT "+leases+"nodefence/leases/{name}", echo)
	mux.Handle("GET "+leases+"nodefence/leases", a.collection(&coordinationv1.Lease{}, 0, nil))
	mux.HandleFunc("GET "+leases+"kube-node-lease/leases", a.renewals)
	mux.Handle("GET /api/v1/nodes", a.collection(&corev1.Node{}, a.Nodes, a.node))
	mux.Handle("GET /api/v1/pods", a.collection(&corev1.Pod{}, a.Nodes*a.PodsEach, a.pod))
	mux.Handle("GET /apis/storage.k8s.io/v1/volumeattachments", a.collection(&storagev1.VolumeAttachment{}, 0, nil))
	mux.Handle("GET "+ours+"fencingmachines", a.collection(ofKind("FencingMachine"), a.Nodes, a.machine))
	mux.Handle("GET "+ours+"fencingcases", a.collection(ofKind("FencingCase"), 0, nil))
	mux.Handle("GET "+ours+"fencingrequests", a.collection(ofKind("FencingRequest"), 0, nil))
	mux.Handle("GET "+ours+"namespaces/nodefence/fencingremediations", a.collection(ofKind("FencingRemediation"), 0, nil))
	return mux
}

func ofKind(kind string) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: kind}}
}

// The handlers ignore write errors, which mean that the controller has disconnected.

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	_ = json.NewEncoder(w).Encode(v)
}

// storeLeader echoes a Lease, and keeps it if it is the leader's.
func (a *fakeAPI) storeLeader(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a partial body does not decode
	l := &coordinationv1.Lease{}
	if err := runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), body, l); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if l.Name == "nodefence" {
		a.leaderLease.Store(l)
	}
	writeJSON(w, l)
}

func (a *fakeAPI) leader(w http.ResponseWriter, r *http.Request) {
	if l := a.leaderLease.Load(); l != nil {
		writeJSON(w, l)
		return
	}
	http.NotFound(w, r)
}

func echo(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", r.Header.Get("Content-Type"))
	body, _ := io.ReadAll(r.Body) // With HTTP/1.1, the first write may close the request.
	_, _ = w.Write(body)
}

// collection serves count objects, which never change.
func (a *fakeAPI) collection(empty apiObject, count int, object func(int) apiObject) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if a.serveList(w, r, empty, count, object) {
			return
		}
		a.watch(w, r, empty, count, object)
		<-r.Context().Done()
	}
}

// watch sends the initial objects of a streaming list, and returns a function that sends further events.
func (a *fakeAPI) watch(w http.ResponseWriter, r *http.Request, empty apiObject, count int, object func(int) apiObject) (send func(watch.EventType, apiObject)) {
	encode := eventEncoder(w, empty)
	send = func(kind watch.EventType, o apiObject) {
		o.SetResourceVersion(strconv.FormatInt(a.versions.Add(1), 10))
		_ = encode(&watch.Event{Type: kind, Object: o})
		if kind != watch.Added {
			_ = http.NewResponseController(w).Flush()
		}
	}
	if !r.URL.Query().Has("sendInitialEvents") {
		_ = http.NewResponseController(w).Flush()
		return send
	}
	for i := range count {
		send(watch.Added, object(i))
	}
	end := empty.DeepCopyObject().(apiObject)
	end.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
	send(watch.Bookmark, end)
	return send
}

// eventEncoder writes Kubernetes' own kinds as protobuf, and ours as JSON.
func eventEncoder(w http.ResponseWriter, of apiObject) func(*watch.Event) error {
	kinds, _, err := scheme.Scheme.ObjectKinds(of)
	if err != nil {
		w.Header().Set("Content-Type", runtime.ContentTypeJSON)
		return func(e *watch.Event) error {
			return json.NewEncoder(w).Encode(map[string]any{"type": e.Type, "object": e.Object})
		}
	}
	w.Header().Set("Content-Type", runtime.ContentTypeProtobuf+";stream=watch")
	frames := streaming.NewEncoder(protobuf.LengthDelimitedFramer.NewFrameWriter(w), protobuf.NewRawSerializer(scheme.Scheme, scheme.Scheme))
	objects := scheme.Codecs.WithoutConversion().EncoderForVersion(protobuf.NewSerializer(scheme.Scheme, scheme.Scheme), kinds[0].GroupVersion())
	return restwatch.NewEncoder(frames, objects).Encode
}

// renewals serves the nodes' Leases, and renews one after the other, each in a write of its own.
func (a *fakeAPI) renewals(w http.ResponseWriter, r *http.Request) {
	if a.serveList(w, r, &coordinationv1.Lease{}, a.Nodes, a.lease) {
		return
	}
	send := a.watch(w, r, &coordinationv1.Lease{}, a.Nodes, a.lease)
	due := time.Now()
	for i := 0; r.Context().Err() == nil; i++ {
		send(watch.Modified, a.lease(i%a.Nodes))
		due = due.Add(renewEvery / time.Duration(a.Nodes))
		time.Sleep(time.Until(due))
	}
}

func fakeUID(i int) types.UID { return types.UID(fmt.Sprintf("91a7ed00-0000-4000-8000-%012x", i)) }

// stored adds what an API server adds to an object. The managed fields are as long as those of a kubelet's Lease.
func stored(i int, o apiObject) apiObject {
	now := metav1.Now()
	fields := &metav1.FieldsV1{}
	_ = fields.UnmarshalJSON(fmt.Appendf(nil, `{"f:metadata":{"f:ownerReferences":{".":{},"k:{\"uid\":\"%s\"}":{}}},"f:spec":{"f:holderIdentity":{},"f:leaseDurationSeconds":{},"f:renewTime":{}}}`, fakeUID(i))) // It only copies the bytes, so it cannot fail.
	o.SetUID(fakeUID(i))
	o.SetCreationTimestamp(now)
	o.SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: "kubelet", Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: "v1", Time: &now, FieldsType: "FieldsV1", FieldsV1: fields}})
	return o
}

func (a *fakeAPI) node(i int) apiObject { return stored(i, a.source.nodes[i].DeepCopy()) }

func (a *fakeAPI) ownedByNode(i int) []metav1.OwnerReference {
	return []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: a.source.nodes[i].Name, UID: fakeUID(i)}}
}

func (a *fakeAPI) lease(i int) apiObject {
	l := a.source.fleet.nodes[i].lease.DeepCopy()
	l.OwnerReferences = a.ownedByNode(i)
	l.Spec.RenewTime = ptr.To(metav1.NowMicro())
	return stored(i, l)
}

func (a *fakeAPI) pod(i int) apiObject {
	p := a.source.fleet.nodes[i%a.Nodes].pod(i / a.Nodes)
	for _, key := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: ptr.To[int64](300)})
	}
	stored(i, p)
	fillPod(p)
	return p
}

// machine returns the i-th node's FencingMachine, as the periodic check would record it.
func (a *fakeAPI) machine(i int) apiObject {
	m := knownMachine(a.source.nodes[i], fakeUID(i))
	m.Status.Kubelet = a.source.ports.checked(a.source.nodes[i])
	if a.Redfish {
		p := &m.Status.Providers[0]
		p.Address = a.source.redfish[i].Addr()
		p.Path = "redfish " + config.CanonicalAddress(p.Address)
		p.Serial = a.source.fleet.nodes[i].machine.Serial()
	}
	if i >= maxBMCs {
		m.Status.Group = unread
		m.Status.Providers[0].Provider = unread
		m.Status.Conditions[0].Status = metav1.ConditionUnknown
		m.Status.Conditions[0].Reason = "NotSurveyed"
	}
	return stored(i, m)
}

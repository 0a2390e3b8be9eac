package story

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"
)

// serveList responds to a list, or rejects a streaming list if the cluster has none. It returns false for any other watch.
func (a *fakeAPI) serveList(w http.ResponseWriter, r *http.Request, empty apiObject, count int, object func(int) apiObject) bool {
	query := r.URL.Query()
	if a.NoStreamingLists && query.Has("sendInitialEvents") {
		http.Error(w, "sendInitialEvents is forbidden for watch unless the WatchList feature gate is enabled", http.StatusUnprocessableEntity)
		return true
	}
	if query.Has("watch") {
		return false
	}
	from, _ := strconv.Atoi(query.Get("continue")) // A missing parameter is 0.
	limit, _ := strconv.Atoi(query.Get("limit"))
	page := metav1.ListMeta{ResourceVersion: strconv.FormatInt(a.versions.Add(1), 10)}
	if limit > 0 && from+limit < count && query.Get("resourceVersion") != "0" { // The watch cache ignores the limit.
		count, page.Continue = from+limit, strconv.Itoa(from+limit)
	}
	items := []runtime.Object{}
	for i := from; i < count; i++ {
		o := object(i)
		o.SetResourceVersion(page.ResourceVersion)
		items = append(items, o)
	}
	kinds, _, err := scheme.Scheme.ObjectKinds(empty)
	if err != nil { // It is one of our kinds.
		writeJSON(w, map[string]any{"apiVersion": "v1", "kind": "List", "metadata": page, "items": items})
		return true
	}
	kind := kinds[0].GroupVersion().WithKind(kinds[0].Kind + "List")
	list, _ := scheme.Scheme.New(kind) // Every kind has a list.
	_ = meta.SetList(list, items)
	list.GetObjectKind().SetGroupVersionKind(kind)
	list.(metav1.ListInterface).SetResourceVersion(page.ResourceVersion)
	list.(metav1.ListInterface).SetContinue(page.Continue)
	w.Header().Set("Content-Type", runtime.ContentTypeProtobuf)
	_ = protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(list, w)
	return true
}

// podBytes is the size of a pod in protobuf.
const podBytes = 4800

// fillPod brings a stored pod to about podBytes with labels, variables and managed fields.
func fillPod(p *corev1.Pod) {
	p.Labels = map[string]string{}
	for i := range 8 {
		p.Labels[fmt.Sprint("example.com/label-", i)] = p.Name
	}
	for i := range 40 {
		p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{Name: fmt.Sprint("APPLICATION_SETTING_", i), Value: p.Name})
	}
	fields := &metav1.FieldsV1{}
	_ = fields.UnmarshalJSON(fmt.Appendf(nil, `{"f:%s":{}}`, bytes.Repeat([]byte("x"), podBytes-p.Size()))) // It only copies the bytes.
	p.ManagedFields = append(p.ManagedFields, metav1.ManagedFieldsEntry{FieldsV1: fields})
}

package kube

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

const storedMachine = `{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingMachine","metadata":{"name":"a","uid":"u","resourceVersion":"7",` +
	`"ownerReferences":[{"kind":"Node","uid":"n"}],"annotations":{"k8s.io/initial-events-end":"true"}},` +
	`"status":{"count":9007199254740993,"watts":1.5,"providers":[{"provider":"bmc"},null]}}`

// sameAnswer is an API server that says the same to everything.
type sameAnswer struct {
	code int
	body string
}

func (a sameAnswer) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: a.code, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(strings.NewReader(a.body))}, nil
}

func (a sameAnswer) clients(t testing.TB) (ours, theirs dynamic.ResourceInterface) {
	t.Helper()
	cfg := &rest.Config{Host: "http://127.0.0.1:1", QPS: -1, Transport: a}
	client, err := NewLeanMachinesClient(cfg)
	if err != nil {
		t.Fatal(err)
	}
	usual, err := dynamic.NewForConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return client.Resource(v1alpha1.FencingMachines), usual.Resource(v1alpha1.FencingMachines)
}

// heard gives all that a client makes of the answers to a get, a list and a watch.
func heard(t testing.TB, r dynamic.ResourceInterface) []any {
	t.Helper()
	one, getErr := r.Get(t.Context(), "a", metav1.GetOptions{})
	list, listErr := r.List(t.Context(), metav1.ListOptions{})
	w, err := r.Watch(t.Context(), metav1.ListOptions{})
	all := []any{one, list, fmt.Sprint(getErr, listErr, err)}
	if err == nil {
		for e := range w.ResultChan() {
			all = append(all, e)
		}
	}
	return all
}

func TestObjectsAsClientGoReadsThem(t *testing.T) {
	for _, object := range []string{
		storedMachine, storedMachine[:80], storedMachine + "x", "", "null", "[]", "{}", "<html>",
		`{"apiVersion":"nodefence.io/v1alpha1"}`,
		`{"apiVersion":"nodefence.io/v1alpha1","kind":7}`,
		`{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingMachineList","items":[` + storedMachine + `]}`,
		`{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingMachine","metadata":{"name":"new"}}`,
		`{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingMachine","metadata":{"name":7},"status":"broken"}`,
		`{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingMachine","metadata":[]}`,
		`{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingCase","metadata":{"labels":{"a":"b"}},"spec":{}}`,
		`{"apiVersion":"apps/v1","kind":"Deployment"}`,
		`{"apiVersion":"v1","kind":"Status","status":"Failure","reason":"Expired","message":"too old","code":410}`,
	} {
		bodies := []string{object}
		for _, kind := range []string{"ADDED", "DELETED", "ERROR", "UNHEARD", ""} {
			bodies = append(bodies, strings.Repeat(fmt.Sprintf(`{"type":%q,"object":%s}`+"\n", kind, object), 2))
		}
		for _, body := range bodies {
			for _, code := range []int{http.StatusOK, http.StatusConflict} {
				ours, theirs := sameAnswer{code, body}.clients(t)
				if diff := cmp.Diff(heard(t, theirs), heard(t, ours)); diff != "" {
					t.Errorf("%d %s (-client-go +ours):\n%s", code, body, diff)
				}
			}
		}
	}
}

func manyEvents() sameAnswer {
	managed := strings.Replace(storedMachine, `"uid"`, `"managedFields":[{"manager":"nodefence","fieldsV1":{"f:status":{".":{},"f:providers":{}}}}],"uid"`, 1)
	return sameAnswer{http.StatusOK, strings.Repeat(`{"type":"MODIFIED","object":`+managed+"}\n", 200)}
}

func TestEventsMakeLessGarbage(t *testing.T) {
	ours, theirs := manyEvents().clients(t)
	got := testing.AllocsPerRun(3, func() { heard(t, ours) })
	usual := testing.AllocsPerRun(3, func() { heard(t, theirs) })
	if got > usual*0.85 {
		t.Errorf("%.0f allocations, and %.0f with client-go's decoder", got, usual)
	}
}

func BenchmarkEvents(b *testing.B) {
	ours, theirs := manyEvents().clients(b)
	for name, client := range map[string]dynamic.ResourceInterface{"ours": ours, "client-go": theirs} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				heard(b, client)
			}
		})
	}
}

package clitest

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Routes maps requests to responses.
//
// A key is a path, preceded by the method unless that is GET: "/api/v1/nodes" or "POST /api/v1/nodes". The last
// element of the path, or the whole path, may be "*". The most specific key applies. A value is one of:
//
//   - a string, which is sent as it is
//   - a [Failure], which also sets the status code
//   - an [http.HandlerFunc], which writes the response itself and may block
//   - any other object, which is sent as JSON
//   - a func(*http.Request) any, which returns one of the above
type Routes map[string]any

// APIServer is a fake Kubernetes API server. It serves /version by default. A GET request without a route gets status
// 404. Any other request without a route also fails the test, so a command cannot write to the cluster unnoticed.
type APIServer struct {
	URL, Kubeconfig string
	// Mutex is held while a func(*http.Request) any runs. Lock it to access state that such a function uses.
	sync.Mutex

	t        *testing.T
	routes   Routes
	requests []string
}

// NewAPIServer starts a server that runs until the test ends.
func NewAPIServer(t *testing.T, routes Routes) *APIServer {
	t.Helper()
	s := &APIServer{t: t, routes: Routes{"/version": `{"major":"1","minor":"37","gitVersion":"v1.37.2"}`}}
	maps.Copy(s.routes, routes)
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.URL, s.Kubeconfig = server.URL, Kubeconfig(t, server.URL)
	return s
}

// Set adds or replaces a route.
func (s *APIServer) Set(route string, response any) {
	s.Lock()
	defer s.Unlock()
	s.routes[route] = response
}

// Requests returns the method and path of each request so far.
func (s *APIServer) Requests() []string {
	s.Lock()
	defer s.Unlock()
	return slices.Clone(s.requests)
}

// serve ignores write errors, because a client may disconnect at any time.
func (s *APIServer) serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch response := s.responseTo(r).(type) {
	case string:
		_, _ = io.WriteString(w, response)
	case http.HandlerFunc:
		response(w, r)
	default:
		body, err := json.Marshal(response)
		if err != nil {
			s.t.Errorf("encode the response to %s: %v", r.URL, err)
		}
		if status, ok := response.(metav1.Status); ok {
			w.WriteHeader(int(status.Code))
		}
		_, _ = w.Write(body)
	}
}

func (s *APIServer) responseTo(r *http.Request) any {
	s.Lock()
	defer s.Unlock()
	s.requests = append(s.requests, r.Method+" "+r.URL.Path)
	for _, key := range []string{r.URL.Path, path.Dir(r.URL.Path) + "/*", "*"} {
		if r.Method != http.MethodGet {
			key = r.Method + " " + key
		}
		if compute, ok := s.routes[key].(func(*http.Request) any); ok {
			return compute(r)
		}
		if response := s.routes[key]; response != nil {
			return response
		}
	}
	if r.Method != http.MethodGet {
		return Unexpected(s.t)(r)
	}
	return NotFound
}

// Unexpected returns a response that fails the test.
func Unexpected(t *testing.T) func(*http.Request) any {
	return func(r *http.Request) any {
		t.Errorf("the API server got an unexpected request: %s %s", r.Method, r.URL)
		return NotFound
	}
}

// NotFound and Forbidden are the most common failures.
var (
	NotFound  = Failure(http.StatusNotFound, "not found")
	Forbidden = Failure(http.StatusForbidden, "it is forbidden")
)

// Failure returns an API error.
func Failure(code int, message string) metav1.Status {
	reason := map[int]metav1.StatusReason{http.StatusNotFound: metav1.StatusReasonNotFound, http.StatusForbidden: metav1.StatusReasonForbidden}[code]
	return metav1.Status{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusFailure, Code: int32(code), Reason: reason, Message: message}
}

// List returns a list of objects of the given kind.
func List[T any](apiVersion, kind string, items ...T) map[string]any {
	return map[string]any{"apiVersion": apiVersion, "kind": kind + "List", "metadata": metav1.ListMeta{ResourceVersion: "1"}, "items": append([]T{}, items...)}
}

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
	"k8s.io/apimachinery/pkg/runtime"
)

// Routes maps requests to responses.
//
// A key is a path, preceded by the method unless that is GET: "/api/v1/nodes" or "POST /api/v1/nodes". The last
// element of the path, or the whole path, may be "*". The most specific key applies.
type Routes map[string]Response

// APIServer is a fake Kubernetes API server. It serves /version by default. A GET request without a route gets status
// 404. Any other request without a route also fails the test, so a command cannot write to the cluster unnoticed.
type APIServer struct {
	URL, Kubeconfig string
	// Mutex is held while a [Computed] function runs. Lock it to access state that such a function uses.
	sync.Mutex

	t        *testing.T
	routes   Routes
	requests []string
}

// NewAPIServer starts a server that runs until the test ends.
func NewAPIServer(t *testing.T, routes Routes) *APIServer {
	t.Helper()
	s := &APIServer{t: t, routes: Routes{"/version": Text(`{"major":"1","minor":"37","gitVersion":"v1.37.2"}`)}}
	maps.Copy(s.routes, routes)
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.URL, s.Kubeconfig = server.URL, Kubeconfig(t, server.URL)
	return s
}

// Set adds or replaces a route.
func (s *APIServer) Set(route string, response Response) {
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

func (s *APIServer) serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	s.responseTo(r)(s, w, r)
}

func (s *APIServer) responseTo(r *http.Request) Response {
	s.Lock()
	defer s.Unlock()
	s.requests = append(s.requests, r.Method+" "+r.URL.Path)
	for _, key := range []string{r.URL.Path, path.Dir(r.URL.Path) + "/*", "*"} {
		if r.Method != http.MethodGet {
			key = r.Method + " " + key
		}
		if response := s.routes[key]; response != nil {
			return response
		}
	}
	if r.Method != http.MethodGet {
		return Unexpected(s.t)
	}
	return NotFound
}

// Response serves one request to an [APIServer].
type Response func(*APIServer, http.ResponseWriter, *http.Request)

// Handler returns a response that handle writes. It runs without the server's lock, so it may block.
func Handler(handle http.HandlerFunc) Response {
	return func(_ *APIServer, w http.ResponseWriter, r *http.Request) { handle(w, r) }
}

// Computed returns a response that compute chooses for each request, under the server's lock.
func Computed(compute func(*http.Request) Response) Response {
	return func(s *APIServer, w http.ResponseWriter, r *http.Request) {
		response := func() Response {
			s.Lock()
			defer s.Unlock()
			return compute(r)
		}()
		response(s, w, r)
	}
}

// Text returns a response that sends body unchanged.
func Text(body string) Response {
	return Handler(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, body) // fails only if the client has disconnected
	})
}

// JSON returns a response that encodes object for each request, so later changes to the object are served too.
func JSON(object runtime.Object) Response { return encoded(http.StatusOK, object) }

func encoded(code int, value any) Response {
	return func(s *APIServer, w http.ResponseWriter, r *http.Request) {
		body, err := json.Marshal(value)
		if err != nil {
			s.t.Errorf("encode the response to %s: %v", r.URL, err)
		}
		w.WriteHeader(code)
		_, _ = w.Write(body) // fails only if the client has disconnected
	}
}

// Unexpected returns a response that fails the test.
func Unexpected(t *testing.T) Response {
	return Computed(func(r *http.Request) Response {
		t.Errorf("the API server got an unexpected request: %s %s", r.Method, r.URL)
		return NotFound
	})
}

// NotFound and Forbidden are the most common failures.
var (
	NotFound  = Failure(http.StatusNotFound, "not found")
	Forbidden = Failure(http.StatusForbidden, "it is forbidden")
)

// Failure returns an API error.
func Failure(code int, message string) Response {
	reason := map[int]metav1.StatusReason{http.StatusNotFound: metav1.StatusReasonNotFound, http.StatusForbidden: metav1.StatusReasonForbidden}[code]
	return encoded(code, metav1.Status{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusFailure, Code: int32(code), Reason: reason, Message: message})
}

// List returns a list of objects of the given kind.
func List[T any](apiVersion, kind string, items ...T) Response {
	return Page(apiVersion, kind, "", items...)
}

// EmptyList returns a [List] without items.
func EmptyList(apiVersion, kind string) Response { return List[runtime.Object](apiVersion, kind) }

// Page returns part of a [List], with the continue token next.
func Page[T any](apiVersion, kind, next string, items ...T) Response {
	metadata := metav1.ListMeta{ResourceVersion: "1", Continue: next}
	return encoded(http.StatusOK, map[string]any{"apiVersion": apiVersion, "kind": kind + "List", "metadata": metadata, "items": append([]T{}, items...)})
}

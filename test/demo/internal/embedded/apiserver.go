package embedded

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/nodefence/nodefence/test/internal/apistore"
)

// maxBody is kube-apiserver's limit on the size of a request.
const maxBody = 3 << 20

// request is a call about one resource, and possibly about one of its objects.
type request struct {
	*http.Request
	resource        schema.GroupVersionResource
	namespace, name string
}

// kind returns the kind of the request's objects.
func (r request) kind() schema.GroupVersionKind {
	return r.resource.GroupVersion().WithKind(kinds[r.resource])
}

// routes returns the handler for the API's paths, which are described in
// https://kubernetes.io/docs/reference/using-api/api-concepts/. It supports only JSON.
func (c *Cluster) routes() http.Handler {
	mux := http.NewServeMux()
	for resource := range kinds {
		handle := func(pattern string, serve func(http.ResponseWriter, request) error) {
			mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", runtime.ContentTypeJSON)
				r.Body = http.MaxBytesReader(w, r.Body, maxBody)
				if err := serve(w, request{r, resource, r.PathValue("namespace"), r.PathValue("name")}); err != nil {
					respondWithError(w, err)
				}
			})
		}
		root := "/apis/" + resource.GroupVersion().String()
		if resource.Group == "" {
			root = "/api/" + resource.Version
		}
		paths := []string{root + "/" + resource.Resource, root + "/namespaces/{namespace}/" + resource.Resource}
		if resource.Resource == "namespaces" {
			handle("GET "+paths[0]+"/{name}", c.serveGet) // Further paths would overlap with those of other resources.
			continue
		}
		for _, path := range paths {
			handle("GET "+path, c.serveCollection)
			handle("POST "+path, c.writing(c.create))
			handle("GET "+path+"/{name}", c.serveGet)
			handle("DELETE "+path+"/{name}", c.writing(c.delete))
			for _, object := range []string{path + "/{name}", path + "/{name}/status"} {
				handle("PUT "+object, c.writing(c.update))
				handle("PATCH "+object, c.writing(c.patch))
			}
		}
	}
	return mux
}

func (c *Cluster) serveGet(w http.ResponseWriter, r request) error {
	o, err := c.store.Get(r.resource, r.namespace, r.name)
	if err == nil {
		respond(w, r.withKind(o))
	}
	return err
}

// writing returns a handler that runs write under c.mu, and responds with the resulting object.
func (c *Cluster) writing(write func(r request, body []byte) (apistore.Object, error)) func(http.ResponseWriter, request) error {
	return func(w http.ResponseWriter, r request) error {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return apierrors.NewBadRequest(err.Error())
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		o, err := write(r, body)
		if err == nil {
			respond(w, r.withKind(o))
		}
		return err
	}
}

func (c *Cluster) create(r request, body []byte) (apistore.Object, error) {
	o, err := r.decode(body)
	if err != nil {
		return nil, err
	}
	if u, custom := o.(*unstructured.Unstructured); custom {
		delete(u.Object, "status") // It is a subresource.
	}
	return c.store.Create(r.resource, o)
}

func (c *Cluster) update(r request, body []byte) (apistore.Object, error) {
	o, err := r.decode(body)
	if err != nil {
		return nil, err
	}
	if u, custom := o.(*unstructured.Unstructured); custom && strings.HasSuffix(r.Pattern, "/status") {
		return c.store.UpdateStatus(r.resource, u)
	}
	return c.store.Update(r.resource, o)
}

func (c *Cluster) patch(r request, body []byte) (apistore.Object, error) {
	patch := c.store.Patch
	if r.URL.Query().Has("dryRun") {
		patch = c.store.DryRunPatch
	}
	return patch(r.resource, r.namespace, r.name, types.PatchType(r.Header.Get("Content-Type")), body)
}

func (c *Cluster) delete(r request, body []byte) (apistore.Object, error) {
	var options metav1.DeleteOptions
	if err := json.Unmarshal(body, &options); err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	o, err := c.store.Get(r.resource, r.namespace, r.name)
	if err != nil {
		return nil, err
	}
	if p := options.Preconditions; p != nil && (p.UID != nil && *p.UID != o.GetUID() || p.ResourceVersion != nil && *p.ResourceVersion != o.GetResourceVersion()) {
		return nil, apierrors.NewConflict(r.resource.GroupResource(), r.name, errors.New("a precondition failed"))
	}
	return o, c.store.Remove(r.resource, r.namespace, r.name)
}

// decode returns the object in a request's body. A custom resource stays unstructured.
func (r request) decode(body []byte) (apistore.Object, error) {
	var o apistore.Object = &unstructured.Unstructured{}
	if builtIn, err := scheme.Scheme.New(r.kind()); err == nil {
		o = builtIn.(apistore.Object)
	}
	if err := json.Unmarshal(body, o); err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("decode a %s: %v", r.kind().Kind, err))
	}
	o.SetNamespace(r.namespace)
	return o, nil
}

// withKind returns a copy of a stored object with its API version and kind.
func (r request) withKind(o runtime.Object) runtime.Object {
	o = o.DeepCopyObject()
	o.GetObjectKind().SetGroupVersionKind(r.kind())
	return o
}

func respond(w http.ResponseWriter, body any) {
	_ = json.NewEncoder(w).Encode(body) // A failed write means that the client left.
}

func respondWithError(w http.ResponseWriter, err error) {
	var refusal *apierrors.StatusError
	if !errors.As(err, &refusal) {
		refusal = apierrors.NewInternalError(err)
	}
	status := refusal.Status()
	status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	w.WriteHeader(int(status.Code))
	respond(w, status)
}

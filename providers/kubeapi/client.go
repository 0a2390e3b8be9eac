// Package kubeapi is what the drivers share that know machines by the objects of an operator:
// the way to its Kubernetes API, which may be another cluster's, and how one reading or one
// command goes.
//
// What lives here: client.go is the connection, kubeconfig.go what may be in a kubeconfig,
// problem.go the words for errors, driver.go the exchange. What must not: anything of one
// operator; its driver has that behind the interface API.
package kubeapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// maxBody bounds one answer: the largest objects that drivers read have some 100 kB.
const maxBody = 4 << 20

// manager is who changes objects, as their managedFields tell.
const fieldManager = "nodefence"

// Client asks one API server with one account.
type Client struct {
	objects   dynamic.Interface
	raw       rest.Interface
	transport *http.Transport
	now       func() time.Time
}

// newClient makes a client. Nobody is asked anything yet.
func newClient(cfg *rest.Config, now func() time.Time) (*Client, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.QPS = -1 // how often machines are read is decided elsewhere, and the API server defends itself
	cfg.WarningHandler = rest.NoWarnings{}
	cfg.UserAgent = fieldManager
	tlsConfig, err := rest.TLSConfigFor(cfg)
	if err != nil {
		return nil, err
	}
	// HTTP/1.1, and no shared transport of client-go's: a request that hangs then takes its
	// own connection with it, and no other request.
	t := &http.Transport{
		TLSClientConfig: tlsConfig, Proxy: http.ProxyFromEnvironment, DisableCompression: true,
		MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10,
	}
	if cfg.Proxy != nil {
		t.Proxy = cfg.Proxy
	}
	authenticated, err := rest.HTTPWrappersForConfig(cfg, t)
	if err != nil {
		return nil, err
	}
	h := &http.Client{
		Transport:     boundedTransport{authenticated, now},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	objects, err := dynamic.NewForConfigAndClient(cfg, h)
	if err != nil {
		return nil, err
	}
	cfg = dynamic.ConfigFor(cfg)
	cfg.GroupVersion = &schema.GroupVersion{}
	raw, err := rest.UnversionedRESTClientForConfigAndClient(cfg, h)
	if err != nil {
		return nil, err
	}
	return &Client{objects: objects, raw: raw, transport: t, now: now}, nil
}

// Now is the clock of the driver.
func (c *Client) Now() time.Time { return c.now() }

// In gives the objects of a kind in a namespace, or those of no namespace.
func (c *Client) In(kind schema.GroupVersionResource, namespace string) dynamic.ResourceInterface {
	if namespace == "" {
		return c.objects.Resource(kind)
	}
	return c.objects.Resource(kind).Namespace(namespace)
}

// Get reads one object into what has the fields that count, by their names in JSON.
func (c *Client) Get(ctx context.Context, kind schema.GroupVersionResource, namespace, name string, into any) error {
	what := kind.Resource + " " + objectName(namespace, name)
	o, err := c.In(kind, namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return Explain(what, err)
	}
	return Decode(what, o, into)
}

// Create makes an object.
func (c *Client) Create(ctx context.Context, kind schema.GroupVersionResource, namespace string, object map[string]any) error {
	_, err := c.In(kind, namespace).Create(ctx, &unstructured.Unstructured{Object: object}, metav1.CreateOptions{FieldManager: fieldManager})
	return Explain("create "+kind.Resource+" in "+namespace, err)
}

// Delete removes an object.
func (c *Client) Delete(ctx context.Context, kind schema.GroupVersionResource, namespace, name string) error {
	return Explain("delete "+kind.Resource+" "+objectName(namespace, name), c.In(kind, namespace).Delete(ctx, name, metav1.DeleteOptions{}))
}

// page is how many objects a list gives at once, so that an answer stays within maxBody.
const pageSize = 100

// List gives each object that has a label to see.
func (c *Client) List(ctx context.Context, kind schema.GroupVersionResource, namespace, label string, visit func(*unstructured.Unstructured) error) error {
	o := metav1.ListOptions{LabelSelector: label, Limit: pageSize}
	for {
		l, err := c.In(kind, namespace).List(ctx, o)
		if err != nil {
			return Explain("list "+kind.Resource, err)
		}
		for i := range l.Items {
			if err := visit(&l.Items[i]); err != nil {
				return err
			}
		}
		o.Continue = l.GetContinue()
		if o.Continue == "" {
			return nil
		}
	}
}

// Decode reads an object that came with another answer.
func Decode(what string, o *unstructured.Unstructured, into any) error {
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, into); err != nil {
		return providers.Problemf(fencing.Malformed, "%s: a field has an unexpected type: %v", what, err)
	}
	return nil
}

// Patch changes fields of an object, or of one of its subresources, by a merge patch.
func (c *Client) Patch(ctx context.Context, kind schema.GroupVersionResource, namespace, name string, fields map[string]any, subresources ...string) error {
	patch, err := json.Marshal(fields)
	if err == nil {
		_, err = c.In(kind, namespace).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}, subresources...)
	}
	return Explain("patch "+strings.Join(append([]string{kind.Resource}, subresources...), "/")+" "+objectName(namespace, name), err)
}

// Put sends a body to a subresource that has no object to answer with.
func (c *Client) Put(ctx context.Context, path, body string) error {
	return Explain("PUT "+path, c.raw.Put().AbsPath(path).SetHeader("Content-Type", "application/json").
		Body([]byte(body)).MaxRetries(0).Do(ctx).Error())
}

// reviews is where an account asks what it may do. Every account may ask.
var reviews = schema.GroupVersionResource{Group: "authorization.k8s.io", Version: "v1", Resource: "selfsubjectaccessreviews"}

// may asks whether the account may do something.
func (c *Client) permission(ctx context.Context, what authorizationv1.ResourceAttributes) fencing.Permission {
	answer, err := c.In(reviews, "").Create(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
		"spec": map[string]any{"resourceAttributes": map[string]any{
			"namespace": what.Namespace, "name": what.Name, "verb": what.Verb,
			"group": what.Group, "resource": what.Resource, "subresource": what.Subresource,
		}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return fencing.PermissionUnknown
	}
	switch allowed, found, err := unstructured.NestedBool(answer.Object, "status", "allowed"); {
	case err != nil || !found:
		return fencing.PermissionUnknown
	case allowed:
		return fencing.Permitted
	}
	return fencing.Denied
}

// Clients holds the client for the credentials in use, so that connections are kept.
type Clients struct {
	now func() time.Time

	mu      sync.Mutex
	creds   providers.Credentials
	current *Client
}

// NewClients refuses settings that a kubeconfig has its own of.
func NewClients(s providers.Settings) (*Clients, error) {
	if s.TLS.Insecure || s.TLS.Fingerprint != "" || len(s.TLS.CA) > 0 {
		return nil, errors.New("tls: is not used by this driver, because the kubeconfig specifies how to verify the API server")
	}
	return &Clients{now: s.Now}, nil
}

// Get gives the client for a kubeconfig, or without one that of the pod.
func (c *Clients) Get(creds providers.Credentials) (*Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil && c.creds == creds {
		return c.current, nil
	}
	cfg, err := configFor(creds)
	if err != nil {
		return nil, err
	}
	made, err := newClient(cfg, c.now)
	if err != nil {
		// The cause may quote the kubeconfig.
		return nil, providers.Problemf(fencing.Misconfigured, "the certificates or keys in the kubeconfig are unusable")
	}
	if c.current != nil {
		c.current.transport.CloseIdleConnections()
	}
	c.creds = creds
	c.current = made
	return made, nil
}

// careful bounds answers, and keeps client-go from asking again and again, for as long as
// there is time, when a server asks to be left alone: that is an answer, too.
type boundedTransport struct {
	to  http.RoundTripper
	now func() time.Time
}

// RoundTrip sends one request.
func (t boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.to.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if resp.Header.Get("Retry-After") != "" && (resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode >= 500) {
		_ = resp.Body.Close() // nothing of it is needed
		return nil, &busyError{resp.StatusCode, providers.RetryAfter(resp.Header, t.now())}
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	return resp, nil
}

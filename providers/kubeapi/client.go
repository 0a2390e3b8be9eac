// Package kubeapi contains the code shared by drivers that read an operator's Kubernetes objects,
// possibly in another cluster. Each driver implements API for its operator.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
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
	"github.com/nodefence/nodefence/providers/hosts"
	"github.com/nodefence/nodefence/providers/internal/throttle"
)

// maxBody bounds one response. The largest objects that drivers read have about 100 kB.
const maxBody = 4 << 20

const fieldManager = "nodefence"

// Client is one account's client for one API server.
type Client struct {
	objects   dynamic.Interface
	raw       rest.Interface
	transport *http.Transport
	now       func() time.Time
	// reading is set in the copy that serves one reading.
	reading *reading
}

// reading is the state of one reading, whose requests are sequential. Its pauses are its own, because API Priority and
// Fairness rejects single requests, not accounts.
type reading struct {
	limiter providers.RateLimiter
	// askedAt is when the first successful request was sent.
	askedAt time.Time
}

// IsReading reports whether the client serves a reading, rather than a power command.
func (c *Client) IsReading() bool { return c.reading != nil }

// send makes one call. As part of a reading, it waits out a rate limit.
func (c *Client) send(ctx context.Context, what string, call func() error) error {
	if c.reading == nil {
		return Explain(what, call())
	}
	return throttle.Do(ctx, &c.reading.limiter, "", func() error {
		sent := c.now()
		err := call()
		if err == nil && c.reading.askedAt.IsZero() {
			c.reading.askedAt = sent
		}
		return Explain(what, err)
	})
}

func newClient(cfg *rest.Config, now func() time.Time) (*Client, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.QPS = -1 // the controller paces readings, and the API server has its own limits
	cfg.WarningHandler = rest.NoWarnings{}
	cfg.UserAgent = fieldManager
	tlsConfig, err := rest.TLSConfigFor(cfg)
	if err != nil {
		return nil, err
	}
	// A private HTTP/1.1 transport, so that a hung request blocks only its own connection.
	t := &http.Transport{
		TLSClientConfig: tlsConfig, Proxy: http.ProxyFromEnvironment, DisableCompression: true, DialContext: hosts.DialFunc(cfg.Dial).Dialer(hosts.Verifies(tlsConfig)),
		MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10,
	}
	if cfg.Proxy != nil {
		t.Proxy = cfg.Proxy
	}
	authenticated, err := rest.HTTPWrappersForConfig(cfg, reconnectingTransport{t})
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

// Now returns the time by the driver's clock.
func (c *Client) Now() time.Time { return c.now() }

// In returns the client for a resource. namespace is empty for a cluster-scoped one.
func (c *Client) In(kind schema.GroupVersionResource, namespace string) dynamic.ResourceInterface {
	if namespace == "" {
		return c.objects.Resource(kind)
	}
	return c.objects.Resource(kind).Namespace(namespace)
}

// Get reads one object and decodes it by the JSON tags of into.
func (c *Client) Get(ctx context.Context, kind schema.GroupVersionResource, namespace, name string, into any) error {
	what := kind.Resource + " " + objectName(namespace, name)
	var o *unstructured.Unstructured
	err := c.send(ctx, what, func() (err error) {
		o, err = c.In(kind, namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	if err != nil {
		return err
	}
	return Decode(what, o, into)
}

// Create creates an object.
func (c *Client) Create(ctx context.Context, kind schema.GroupVersionResource, namespace string, object map[string]any) error {
	_, err := c.In(kind, namespace).Create(ctx, &unstructured.Unstructured{Object: object}, metav1.CreateOptions{FieldManager: fieldManager})
	return Explain("create "+kind.Resource+" in "+namespace, err)
}

// Delete deletes an object.
func (c *Client) Delete(ctx context.Context, kind schema.GroupVersionResource, namespace, name string) error {
	return Explain("delete "+kind.Resource+" "+objectName(namespace, name), c.In(kind, namespace).Delete(ctx, name, metav1.DeleteOptions{}))
}

// pageSize keeps a page of a list within maxBody.
const pageSize = 100

// List calls visit for each object that matches a label selector.
func (c *Client) List(ctx context.Context, kind schema.GroupVersionResource, namespace, label string, visit func(*unstructured.Unstructured) error) error {
	o := metav1.ListOptions{LabelSelector: label, Limit: pageSize}
	for {
		var l *unstructured.UnstructuredList
		err := c.send(ctx, "list "+kind.Resource, func() (err error) {
			l, err = c.In(kind, namespace).List(ctx, o)
			return err
		})
		if err != nil {
			return err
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

// Decode converts an object by the JSON tags of into.
func Decode(what string, o *unstructured.Unstructured, into any) error {
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, into); err != nil {
		return providers.Problemf(fencing.Malformed, "%s: a field has an unexpected type: %v", what, err)
	}
	return nil
}

// Patch applies a merge patch to an object or its subresource.
func (c *Client) Patch(ctx context.Context, kind schema.GroupVersionResource, namespace, name string, fields map[string]any, subresources ...string) error {
	what := "patch " + strings.Join(append([]string{kind.Resource}, subresources...), "/") + " " + objectName(namespace, name)
	patch, err := json.Marshal(fields)
	if err != nil {
		return Explain(what, err)
	}
	return c.send(ctx, what, func() error {
		_, err := c.In(kind, namespace).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}, subresources...)
		return err
	})
}

// Put sends a body to a subresource that returns no object. It accepts any media type, because KubeVirt declares none for stop
// and start, and would respond with status 406.
func (c *Client) Put(ctx context.Context, path, body string) error {
	return Explain("PUT "+path, c.raw.Put().AbsPath(path).SetHeader("Content-Type", "application/json").SetHeader("Accept", "application/json, */*").
		Body([]byte(body)).MaxRetries(0).Do(ctx).Error())
}

// reviews can be created by every account.
var reviews = schema.GroupVersionResource{Group: "authorization.k8s.io", Version: "v1", Resource: "selfsubjectaccessreviews"}

// permission checks whether the account may perform an action.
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

// Clients caches the client for the current credentials, to reuse its connections.
type Clients struct {
	dial hosts.DialFunc
	now  func() time.Time

	mu      sync.Mutex
	creds   providers.Credentials
	current *Client
}

// NewClients returns an empty cache. It rejects TLS settings, which belong in the kubeconfig.
func NewClients(s providers.Settings) (*Clients, error) {
	if s.TLS.Insecure || s.TLS.Fingerprint != "" || len(s.TLS.CA) > 0 {
		return nil, errors.New("tls: is not used by this driver, because the kubeconfig specifies how to verify the API server")
	}
	return &Clients{dial: s.Dial, now: s.Now}, nil
}

// Get returns the client for a kubeconfig, or for the pod's ServiceAccount if creds is empty.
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
	cfg.Dial = c.dial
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

// boundedTransport bounds responses. It turns a response with Retry-After into an error, because
// client-go would otherwise retry until the deadline.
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
		_ = resp.Body.Close() // the body is not needed
		return nil, &busyError{resp.StatusCode, providers.RetryAfter(resp.Header, t.now())}
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	return resp, nil
}

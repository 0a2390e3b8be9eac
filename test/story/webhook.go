package story

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// Admit reports whether a webhook allows a request. The context ends when the API server gives up, or when the world ends.
type Admit func(context.Context, *admissionv1.AdmissionRequest) bool

// ServeWebhook serves a validating webhook for a core resource on the loopback address, until the world ends.
// The webhook fails closed after Kubernetes' default timeout of 10 seconds.
func (w *World) ServeWebhook(ctx context.Context, op registrationv1.OperationType, resource string, admit Admit) error {
	server := w.startWebhook(fasttls.Config(), admit)
	return w.registerWebhook(ctx, op, resource, registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
}

// ServeWebhookService is like ServeWebhook, but registers the webhook through a new Service in the namespace default. The world has
// no pod network, so that Service is an alias for the loopback address, and has no EndpointSlices unless the caller creates them.
func (w *World) ServeWebhookService(ctx context.Context, op registrationv1.OperationType, resource, service string, admit Admit) error {
	chain, key, err := cert.GenerateSelfSignedCertKey(service+".default.svc", nil, nil)
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return err
	}
	server := w.startWebhook(&tls.Config{Certificates: []tls.Certificate{pair}}, admit)
	address := netip.MustParseAddrPort(server.Listener.Addr().String())
	_, err = w.Cluster.Admin.CoreV1().Services("default").Create(ctx, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: service}, Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "localhost"},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	reference := registrationv1.ServiceReference{Namespace: "default", Name: service, Port: new(int32(address.Port()))}
	return w.registerWebhook(ctx, op, resource, registrationv1.WebhookClientConfig{Service: &reference, CABundle: chain})
}

func (w *World) startWebhook(config *tls.Config, admit Admit) *httptest.Server {
	server := httptest.NewUnstartedServer(w.admissionHandler(admit))
	server.Config.BaseContext = func(net.Listener) context.Context { return w.background }
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // The API server abandons some connections.
	server.TLS = config
	server.StartTLS()
	w.followers.Go(func() {
		<-w.background.Done()
		server.Close()
	})
	return server
}

func (w *World) registerWebhook(ctx context.Context, op registrationv1.OperationType, resource string, client registrationv1.WebhookClientConfig) error {
	_, err := w.Cluster.Admin.AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(ctx, &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: resource},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name: resource + ".example.com", AdmissionReviewVersions: []string{"v1"},
			SideEffects: new(registrationv1.SideEffectClassNone), FailurePolicy: new(registrationv1.Fail),
			ClientConfig: client,
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{op},
				Rule:       registrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{resource}},
			}},
		}},
	}, metav1.CreateOptions{})
	return err
}

func (w *World) admissionHandler(admit Admit) http.HandlerFunc {
	return func(out http.ResponseWriter, in *http.Request) {
		w.pendingAdmissions.Add(1)
		defer w.pendingAdmissions.Add(-1)
		var review admissionv1.AdmissionReview
		body, err := io.ReadAll(in.Body) // The server notices a closed connection only after the whole body has been read.
		if err != nil || json.Unmarshal(body, &review) != nil {
			http.Error(out, "the request is not an AdmissionReview", http.StatusBadRequest)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: admit(in.Context(), review.Request)}
		out.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(out).Encode(review) // The API server may have given up.
	}
}

package story

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// Admit reports whether a webhook allows a request. The context ends when the API server gives up, or when the world ends.
type Admit func(context.Context, *admissionv1.AdmissionRequest) bool

// ServeWebhook serves a validating webhook for a core resource on the loopback address, until the world ends.
// The webhook fails closed after Kubernetes' default timeout of 10 seconds.
func (w *World) ServeWebhook(ctx context.Context, op registrationv1.OperationType, resource string, admit Admit) error {
	server := httptest.NewUnstartedServer(w.admissionHandler(admit))
	server.Config.BaseContext = func(net.Listener) context.Context { return w.background }
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // The API server abandons some connections.
	server.TLS = fasttls.Config()
	server.StartTLS()
	w.followers.Go(func() {
		<-w.background.Done()
		server.Close()
	})
	_, err := w.Cluster.Admin.AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(ctx, &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: resource},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name: resource + ".example.com", AdmissionReviewVersions: []string{"v1"},
			SideEffects: new(registrationv1.SideEffectClassNone), FailurePolicy: new(registrationv1.Fail),
			ClientConfig: registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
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

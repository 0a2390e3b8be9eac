package daemon

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config"
)

func TestPagesAnswerEveryPathExceptMetricsAndProbes(t *testing.T) {
	api := httptest.NewServer(http.NotFoundHandler())
	defer api.Close()
	own := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "the controller's") })
	h, err := (&serveFlags{page: true}).withFleetPages(own, nil, &rest.Config{Host: api.URL}, "nodefence", config.NewStore(&config.Configuration{}), zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	const link = `<a href="/fleet"`
	for path, want := range map[string]string{"/metrics": "the controller's", "/healthz": "the controller's", "/readyz": "the controller's", "/": link, "/flet": link} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, http.NoBody))
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got %q, want %q", path, w.Body, want)
		}
	}
}

package daemon

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/fencing"
)

// TestTracesAreSent checks that spans are exported over OTLP, and flushed at shutdown.
func TestTracesAreSent(t *testing.T) {
	got := make(chan []byte, 1)
	collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || r.Method != http.MethodPost || r.URL.Path != "/v1/traces" || r.Header.Get("Content-Type") != "application/x-protobuf" {
			http.Error(w, "no OTLP", http.StatusBadRequest)
		}
		got <- body
	}))
	defer collector.Close()
	tracer, closeAll, err := openTraces(t.Context(), collector.URL+"/v1/traces", zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	tracer.Closed(fencing.Case{Name: "node-1-0123456789", Node: "node-1", State: fencing.Closed, OpenedAt: now, ClosedAt: now})
	closeAll()
	if body := <-got; !bytes.Contains(body, []byte("node-1-0123456789")) {
		t.Errorf("the collector got %q, want the case's name", body)
	}
}

// TestCollectorHangs checks that a hung collector blocks neither recording nor shutdown. It fails by timing out.
func TestCollectorHangs(t *testing.T) {
	release := make(chan struct{})
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	defer collector.Close()
	defer close(release)
	tracer, closeAll, err := openTraces(t.Context(), collector.URL, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	for range 10_000 { // more than the queue holds
		tracer.Closed(fencing.Case{Name: "x", State: fencing.Closed})
	}
	closeAll()
}

// TestInvalidTraceEndpoint checks that an endpoint must be an HTTP URL. Otherwise the host could be parsed as the scheme, and
// every trace would be lost.
func TestInvalidTraceEndpoint(t *testing.T) {
	for _, endpoint := range []string{"collector:4318", "collector", "grpc://collector:4317", "http://", "//collector:4318", "http://a b"} {
		if _, _, err := openTraces(t.Context(), endpoint, zap.NewNop()); err == nil || !strings.Contains(err.Error(), "such as http://collector:4318/v1/traces") {
			t.Errorf("%s: got error %v, want one with an example URL", endpoint, err)
		}
	}
}

func TestNoTraces(t *testing.T) {
	tracer, closeAll, err := openTraces(t.Context(), "", zap.NewNop())
	if tracer != nil || err != nil {
		t.Errorf("got %v, %v; want no tracer and no error", tracer, err)
	}
	tracer.Closed(fencing.Case{State: fencing.Closed})
	closeAll()
}

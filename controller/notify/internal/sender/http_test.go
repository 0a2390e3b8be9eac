package sender

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

func TestMessageAvoidsADroppedHTTP2Connection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		defer network.Close()
		server := &httptest.Server{Listener: network.Listen("127.0.0.1:443"), EnableHTTP2: true, Config: &http.Server{
			Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write([]byte(r.Proto)) }),
		}}
		server.StartTLS()
		pooling := server.Client().Transport.(*http.Transport)
		pooling.DialContext = network.Dial
		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), Timeout)
			a, err := Do(ctx, Bounded{Next: pooling}, providers.Request{Method: http.MethodPost, URL: server.URL})
			cancel()
			if err != nil || string(a.Body) != "HTTP/2.0" {
				t.Fatalf("got %q and error %v, want a delivery over HTTP/2", a.Body, err)
			}
			network.DropConnections("127.0.0.1")
		}
	})
}

package providertest

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
)

// connection is the number of requests that have come over one.
type connection struct{}

// OneRequestEach stands before an https endpoint, and answers the first request of each connection
// alone: any other waits until its client gives up. It gives its own address.
func OneRequestEach(t testing.TB, endpoint string) string {
	t.Helper()
	to, err := url.Parse(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(to)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	proxy.Transport, proxy.ErrorLog = transport, log.New(io.Discard, "", 0)
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n, _ := r.Context().Value(connection{}).(*atomic.Int32); n.Add(1) > 1 {
			_, _ = io.Copy(io.Discard, r.Body) // or the server would not see that the client has gone
			<-r.Context().Done()
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	srv.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, connection{}, new(atomic.Int32))
	}
	srv.Config.ErrorLog = proxy.ErrorLog
	srv.StartTLS()
	t.Cleanup(func() { srv.CloseClientConnections(); srv.Close(); transport.CloseIdleConnections() })
	return srv.URL
}

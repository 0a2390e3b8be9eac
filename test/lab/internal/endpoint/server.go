package endpoint

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"

	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// NewServer returns an unstarted server on l, or on a free loopback port if l is nil. It logs nothing, because tests
// disconnect on purpose.
func NewServer(l net.Listener, h http.Handler) *httptest.Server {
	if l == nil {
		l = listenReserved()
	}
	return &httptest.Server{Listener: l, Config: &http.Server{Handler: h, ErrorLog: log.New(io.Discard, "", 0)}, TLS: fasttls.Config()}
}

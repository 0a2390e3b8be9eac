package web

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"go.uber.org/zap"
)

const (
	// maxConnections allows for a few scrapers and kubelets.
	maxConnections = 64
	// shutdownGrace is how long requests in progress may take at shutdown.
	shutdownGrace = 2 * time.Second
)

// Serve handles requests until ctx ends.
func (s *Site) Serve(ctx context.Context) error {
	// Any client can provoke most server errors, so they are logged at debug level.
	errorLog, err := zap.NewStdLogAt(s.log, zap.DebugLevel)
	if err != nil {
		return err
	}
	server := &http.Server{
		Handler: s.handler, ErrorLog: errorLog, MaxHeaderBytes: 16 << 10,
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx }, // shutdown cancels pending reviews
		Protocols:   &http.Protocols{},
	}
	// HTTP/2 would let one connection carry any number of requests.
	server.Protocols.SetHTTP1(true)
	stopped := make(chan struct{})
	serving, stop := context.WithCancel(ctx)
	go func() {
		defer close(stopped)
		<-serving.Done()
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
		defer cancel()
		if server.Shutdown(grace) != nil {
			_ = server.Close() // the grace period is over
		}
	}()
	l := &fairListener{Listener: s.listener, limit: maxConnections}
	if s.certificate == nil {
		err = server.Serve(l)
	} else {
		server.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: s.certificate}
		err = server.ServeTLS(l, "", "")
	}
	stop()
	<-stopped
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve on %s: %w", s.Addr(), err)
}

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
	// mostConnections is for a few scrapers and kubelets.
	maxConnections = 64
	// shutdownGrace is what those who are being answered have left when we end.
	shutdownGrace = 2 * time.Second
)

// Serve answers until ctx ends.
func (s *Site) Serve(ctx context.Context) error {
	// Strangers can cause most of what the server complains about.
	errorLog, err := zap.NewStdLogAt(s.log, zap.DebugLevel)
	if err != nil {
		return err
	}
	server := &http.Server{
		Handler: s.handler, ErrorLog: errorLog, MaxHeaderBytes: 16 << 10,
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx }, // who waits for a review need not any more
		Protocols:   &http.Protocols{},
	}
	// With HTTP/2 a connection could carry any number of requests.
	server.Protocols.SetHTTP1(true)
	stopped := make(chan struct{})
	serving, stop := context.WithCancel(ctx)
	go func() {
		defer close(stopped)
		<-serving.Done()
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
		defer cancel()
		if server.Shutdown(grace) != nil {
			_ = server.Close() // what is still open has had its time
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

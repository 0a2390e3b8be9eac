package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.uber.org/zap"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller"
	"github.com/nodefence/nodefence/controller/tracing"
)

// traceFlushTimeout bounds the export of the remaining spans at shutdown.
const traceFlushTimeout = time.Second

// openTraces returns a tracer that exports to an OTLP endpoint, or nil if endpoint is empty. Other
// settings, such as headers, come from OpenTelemetry's environment variables
// (https://opentelemetry.io/docs/specs/otel/protocol/exporter/).
func openTraces(ctx context.Context, endpoint string, log *zap.Logger) (t *tracing.Tracer, closeAll func(), err error) {
	if endpoint == "" {
		return nil, func() {}, nil
	}
	if u, err := url.Parse(endpoint); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, nil, errors.New("--traces: not a URL such as http://collector:4318/v1/traces") // do not echo it: it may contain a password
	}
	exporter, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(endpoint), otlptracehttp.WithTimeout(10*time.Second))
	if err != nil {
		return nil, nil, fmt.Errorf("--traces %s: %w", endpoint, err)
	}
	log = controller.SampledLogger(log)
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { log.Warn("cannot export traces", zap.Error(err)) }))
	t = tracing.New(sdktrace.NewBatchSpanProcessor(exporter), cli.Build.Version)
	return t, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), traceFlushTimeout)
		defer cancel()
		if err := t.Close(ctx); err != nil {
			log.Info("the last traces were not sent", zap.Error(err))
		}
	}, nil
}

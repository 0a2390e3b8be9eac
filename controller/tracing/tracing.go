// Package tracing builds one OpenTelemetry trace per case, with a span for each reading and action.
// The caller decides where the spans are sent.
//
// A case may outlive its leader, so the trace ID derives from the case's name. Every leader adds to
// the same trace, and the root span is sent when the case closes.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package tracing

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/nodefence/nodefence/fencing"
)

// Tracer creates spans. A nil Tracer does nothing.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
}

// New returns a tracer that passes spans to processor. The processor must not block, because it
// runs in the reconcile loop.
func New(processor sdk.SpanProcessor, version string) *Tracer {
	p := sdk.NewTracerProvider(
		sdk.WithSpanProcessor(processor), sdk.WithIDGenerator(ids{}), sdk.WithSampler(sdk.AlwaysSample()),
		sdk.WithResource(resource.NewSchemaless(attribute.String("service.name", "nodefence"), attribute.String("service.version", version))))
	return &Tracer{provider: p, tracer: p.Tracer("github.com/nodefence/nodefence")}
}

// Close flushes the remaining spans until ctx ends.
func (t *Tracer) Close(ctx context.Context) error {
	if t == nil {
		return nil
	}
	return t.provider.Shutdown(ctx)
}

// Reading adds a span for a reading.
func (t *Tracer) Reading(c fencing.Case, r fencing.Reading) {
	var failure string
	if r.Failed() {
		failure = r.Failure.Kind.String() + ": " + r.Failure.Message
	}
	t.span(c, "read "+r.Provider, r.AskedAt, r.AnsweredAt, failure,
		attribute.String("nodefence.provider", r.Provider), attribute.String("nodefence.driver", r.Driver),
		attribute.String("server.address", r.Address), attribute.String("nodefence.power", r.Power.String()))
}

// Action adds a span for an action, which failed if err is not nil.
func (t *Tracer) Action(c fencing.Case, kind fencing.ActionKind, begin, end time.Time, err error) {
	var failure string
	if err != nil {
		failure = err.Error()
	}
	t.span(c, kind.String(), begin, end, failure)
}

func (t *Tracer) span(c fencing.Case, name string, begin, end time.Time, failure string, attributes ...attribute.KeyValue) {
	if t == nil || !c.Open() {
		return
	}
	ctx := trace.ContextWithRemoteSpanContext(context.Background(), spanOf(c))
	_, s := t.tracer.Start(ctx, name, trace.WithTimestamp(begin), trace.WithAttributes(append(attributes, about(c)...)...))
	if failure != "" {
		s.SetStatus(codes.Error, failure)
	}
	s.End(trace.WithTimestamp(end))
}

// Closed sends the root span, with the timeline as its events.
func (t *Tracer) Closed(c fencing.Case) {
	if t == nil || c.State != fencing.Closed {
		return
	}
	ctx := context.WithValue(context.Background(), caseKey{}, c.Name)
	_, s := t.tracer.Start(ctx, "case", trace.WithTimestamp(c.OpenedAt), trace.WithNewRoot(), trace.WithAttributes(append(about(c),
		attribute.String("nodefence.verdict", c.Verdict.Kind.String()), attribute.Bool("nodefence.tainted", !c.Taint.AppliedAt.IsZero()))...))
	for _, e := range c.Timeline {
		s.AddEvent(string(e.Reason), trace.WithTimestamp(e.At), trace.WithAttributes(
			attribute.String("nodefence.message", e.Message), attribute.String("nodefence.severity", e.Severity.String())))
	}
	s.End(trace.WithTimestamp(c.ClosedAt))
}

// about returns the attributes that all spans of a case share.
func about(c fencing.Case) []attribute.KeyValue {
	return []attribute.KeyValue{
		attribute.String("k8s.node.name", c.Node), attribute.String("k8s.node.uid", c.NodeUID),
		attribute.String("nodefence.case", c.Name), attribute.String("nodefence.group", c.Group), attribute.String("nodefence.state", c.State.String()),
	}
}

// spanOf returns the context of the case's root span.
func spanOf(c fencing.Case) trace.SpanContext {
	traceID, spanID := idsOf(c.Name)
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: traceID, SpanID: spanID, TraceFlags: trace.FlagsSampled, Remote: true})
}

func idsOf(name string) (traceID trace.TraceID, spanID trace.SpanID) {
	sum := sha256.Sum256([]byte(name))
	copy(traceID[:], sum[:])
	copy(spanID[:], sum[len(traceID):])
	return traceID, spanID
}

type caseKey struct{}

// ids derives a root span's IDs from the case's name, and gives other spans random IDs.
type ids struct{}

func (i ids) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	name, _ := ctx.Value(caseKey{}).(string)
	return idsOf(name)
}

func (ids) NewSpanID(context.Context, trace.TraceID) (id trace.SpanID) {
	_, _ = rand.Read(id[:]) // It never fails.
	return id
}

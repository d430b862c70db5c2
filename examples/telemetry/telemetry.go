// Package telemetry shows how a program traces and measures the requests of its client with OpenTelemetry. Copy it into yours.
//
// It is a module of its own, so that zabkeeper's module does not depend on OpenTelemetry.
package telemetry

import (
	"context"
	"errors"
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Instrument makes the client of these options record a span and a duration for each request.
func Instrument(options *client.Options, tracer trace.Tracer, meter metric.Meter) error {
	durations, err := meter.Float64Histogram("db.client.operation.duration",
		metric.WithUnit("s"),
		metric.WithExplicitBucketBoundaries(0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10))
	if err != nil {
		return err
	}
	options.OnRequest = func(ctx context.Context, r client.RequestInfo) {
		attributes := attributesOf(r)
		// The path is not an attribute of the metric, because it has too many different values.
		durations.Record(ctx, r.Duration.Seconds(), metric.WithAttributes(attributes...))

		// ctx is the context of the request's caller, so the new span becomes a child of the caller's span.
		_, span := tracer.Start(ctx, r.Op,
			trace.WithSpanKind(trace.SpanKindClient),
			trace.WithTimestamp(r.Start),
			trace.WithAttributes(attributes...),
			trace.WithAttributes(attribute.String("znode", r.Path)))
		if r.Err != nil {
			span.SetStatus(codes.Error, client.Describe(r.Err))
		}
		span.End(trace.WithTimestamp(r.Start.Add(r.Duration)))
	}
	return nil
}

// attributesOf returns the attributes that OpenTelemetry's convention for database clients requires.
func attributesOf(r client.RequestInfo) []attribute.KeyValue {
	attributes := []attribute.KeyValue{
		attribute.String("db.system.name", "zookeeper"),
		attribute.String("db.operation.name", r.Op),
	}
	if r.Err == nil {
		return attributes
	}
	// The text of an error is no type: it has the path, and so too many different values.
	errorType := "_OTHER"
	code, hasCode := errors.AsType[wire.ErrorCode](r.Err)
	switch {
	case hasCode:
		errorType = strconv.Itoa(int(code))
		attributes = append(attributes, attribute.String("db.response.status_code", errorType))
	case errors.Is(r.Err, context.DeadlineExceeded):
		errorType = "timeout"
	case errors.Is(r.Err, context.Canceled):
		errorType = "canceled"
	}
	return append(attributes, attribute.String("error.type", errorType))
}

package telemetry

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func TestRequestsBecomeSpansAndDurations(t *testing.T) {
	recorder, reader := tracetest.NewSpanRecorder(), metric.NewManualReader()
	tracer := trace.NewTracerProvider(trace.WithSpanProcessor(recorder)).Tracer("test")
	meter := metric.NewMeterProvider(metric.WithReader(reader)).Meter("test")
	server := clienttest.New()
	defer server.Close()
	options := client.Options{Servers: []string{"localhost:2181"}, Dialer: server.Dial}
	require.NoError(t, Instrument(&options, tracer, meter))
	c, err := client.DialService(t.Context(), options)
	require.NoError(t, err)

	ctx, parent := tracer.Start(t.Context(), "handle an order")
	_, _, err = c.Get(ctx, "/missing")
	require.ErrorIs(t, err, client.ErrNoNode)
	require.NoError(t, recipes.NewLockingQueue(c, "/jobs").Put(ctx, []byte("order"), recipes.DefaultPriority))
	require.NoError(t, c.Close(ctx))

	spans := recorder.Ended()
	require.NotEmpty(t, spans)
	assert.Equal(t, trace.Status{Code: codes.Error, Description: "node does not exist"}, spans[0].Status())
	failedGet := []attribute.KeyValue{
		attribute.String("db.system.name", "zookeeper"),
		attribute.String("db.operation.name", "get"),
		attribute.String("db.response.status_code", "-101"),
		attribute.String("error.type", "-101"),
	}
	assert.ElementsMatch(t, append(failedGet, attribute.String("znode", "/missing")), spans[0].Attributes())
	var names []string
	for _, span := range spans {
		names = append(names, span.Name())
		assert.Equal(t, parent.SpanContext(), span.Parent(), span.Name())
	}
	assert.Subset(t, names, []string{"get", "multi", "close"})

	var collected metricdata.ResourceMetrics
	require.NoError(t, reader.Collect(ctx, &collected))
	var measured uint64
	for _, point := range collected.ScopeMetrics[0].Metrics[0].Data.(metricdata.Histogram[float64]).DataPoints {
		measured += point.Count
		assert.True(t, point.Attributes.HasValue("db.system.name"))
		switch operation, _ := point.Attributes.Value("db.operation.name"); operation.AsString() {
		case "get":
			assert.ElementsMatch(t, failedGet, point.Attributes.ToSlice())
		case "close":
			assert.False(t, point.Attributes.HasValue("error.type"))
		}
	}
	assert.EqualValues(t, len(spans), measured)
}

package node

import (
	"log/slog"
	"maps"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/telemetry"
	"sluice/telemetry/export"
	"sluice/telemetry/redact"
	"sluice/telemetry/trace"
)

// openTraces opens the stream for spans. Without a collector, the stream writes nothing.
func openTraces(doc *conf.Document, r redact.Source, log *slog.Logger) (*telemetry.Stream, *trace.Tracer, error) {
	o := telemetry.StreamOptions{Name: "traces", File: "off", MaxLine: trace.MaxLine, Buffer: 4 << 20, Logger: log}
	c := traceCollector(doc, log)
	if c != nil {
		c.Node, c.Labels = doc.Node.Name, otelResource(nil, log)
		// Spans are not buffered on disk: what the collector does not accept in time is dropped.
		out, err := export.Open(export.Options{
			Name: "otlp", Protocol: export.NewOTLPTraces(c.HTTPOptions), Timeout: c.Timeout, Buffer: 4 << 20,
			Logger: log,
		})
		if err != nil {
			return nil, nil, err
		}
		o.Sinks = []telemetry.Sink{out}
	}
	s, err := telemetry.OpenStream(o)
	if err != nil || c == nil {
		return s, nil, err
	}
	tracer := trace.NewTracer(s, r)
	if doc.Traces == nil {
		share, err := otel.Sample(defaultSample)
		warnOfVariable(log, err)
		tracer.Sample(share)
	}
	return s, tracer, nil
}

// defaultSample is the default of traces.sample, for a collector that the environment names.
const defaultSample = 0.01

// traceCollector returns the collector of the configuration, else that of the environment, else nil.
func traceCollector(doc *conf.Document, log *slog.Logger) *export.Collector {
	t := doc.Traces
	if t == nil {
		return otelCollector("TRACES", log)
	}
	o := export.HTTPOptions{URL: t.OTLP, Protocol: t.Protocol, Headers: map[string]string{}}
	o.TLS = callout.TLS(t.TLS.OrZero())
	for name, value := range t.Headers {
		o.Headers[name] = value.Reveal()
	}
	return &export.Collector{HTTPOptions: o}
}

// sameCollector reports whether a and b send spans to the same collector, or both to none.
func sameCollector(a, b *conf.Traces) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.OTLP == b.OTLP && a.Protocol == b.Protocol && maps.Equal(a.Headers, b.Headers) &&
		a.TLS.OrZero() == b.TLS.OrZero()
}

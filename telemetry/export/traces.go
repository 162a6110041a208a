package export

import (
	"encoding/hex"

	"github.com/tidwall/gjson"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	trace "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// NewOTLPTraces pushes spans to a collector. A line has one or more spans in OTLP's JSON encoding, separated by
// commas. Other lines are left out.
func NewOTLPTraces(o HTTPOptions) Protocol {
	about := resourceOf(&o, nil)
	const method = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
	return newOTLP(o, "/v1/traces", method, refusesOTLP, func(lines []byte) proto.Message {
		scope := &trace.ScopeSpans{Scope: &common.InstrumentationScope{Name: "sluice"}}
		for _, line := range each(lines) {
			scope.Spans = append(scope.Spans, spans(line)...)
		}
		// ExportTraceServiceRequest has the same single field as TracesData.
		all := &trace.ResourceSpans{Resource: about, ScopeSpans: []*trace.ScopeSpans{scope}}
		return &trace.TracesData{ResourceSpans: []*trace.ResourceSpans{all}}
	})
}

// spans reads the spans in a line (OTLP 1.x, JSON Protobuf Encoding: ids in hexadecimal, 64-bit integers as strings).
func spans(line []byte) (all []*trace.Span) {
	list := "[" + string(line) + "]"
	if !gjson.Valid(list) {
		return nil
	}
	for _, s := range gjson.Parse(list).Array() {
		id := func(name string) []byte {
			b, _ := hex.DecodeString(s.Get(name).Str) // the tracer has written it
			return b
		}
		p := &trace.Span{
			TraceId: id("traceId"), SpanId: id("spanId"), ParentSpanId: id("parentSpanId"),
			Name: s.Get("name").Str, Kind: trace.Span_SpanKind(s.Get("kind").Int()),
			StartTimeUnixNano: s.Get("startTimeUnixNano").Uint(), EndTimeUnixNano: s.Get("endTimeUnixNano").Uint(),
		}
		if status := s.Get("status"); status.Exists() {
			code := trace.Status_StatusCode(status.Get("code").Int())
			p.Status = &trace.Status{Code: code, Message: status.Get("message").Str}
		}
		for _, a := range s.Get("attributes").Array() {
			if value := a.Get("value.stringValue"); value.Exists() {
				p.Attributes = append(p.Attributes, text(a.Get("key").Str, value.Str))
			} else {
				p.Attributes = append(p.Attributes, integer(a.Get("key").Str, a.Get("value.intValue").Int()))
			}
		}
		all = append(all, p)
	}
	return all
}

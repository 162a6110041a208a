package export

import (
	"encoding/hex"
	"encoding/json"
	"strconv"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	trace "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// NewOTLPTraces pushes spans to a collector. A line has one or more spans in OTLP's JSON encoding, separated by
// commas. Other lines are left out.
func NewOTLPTraces(o HTTPOptions) Protocol {
	about := resourceOf(&o, nil)
	const method = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
	return newOTLP(o, "/v1/traces", method, func(lines []byte) proto.Message {
		scope := &trace.ScopeSpans{Scope: &common.InstrumentationScope{Name: "sluice"}}
		for _, line := range each(lines) {
			scope.Spans = append(scope.Spans, spans(line)...)
		}
		// ExportTraceServiceRequest has the same single field as TracesData.
		all := &trace.ResourceSpans{Resource: about, ScopeSpans: []*trace.ScopeSpans{scope}}
		return &trace.TracesData{ResourceSpans: []*trace.ResourceSpans{all}}
	})
}

// span is a span in a line (OTLP 1.x, JSON Protobuf Encoding: ids in hexadecimal, 64-bit integers as
// strings).
type span struct {
	TraceID    string              `json:"traceId"`
	SpanID     string              `json:"spanId"`
	ParentID   string              `json:"parentSpanId"`
	Name       string              `json:"name"`
	Kind       trace.Span_SpanKind `json:"kind"`
	Begin      uint64              `json:"startTimeUnixNano,string"`
	End        uint64              `json:"endTimeUnixNano,string"`
	Attributes []struct {
		Key   string `json:"key"`
		Value struct {
			Text   *string `json:"stringValue"`
			Number string  `json:"intValue"`
		} `json:"value"`
	} `json:"attributes"`
	Status struct {
		Code    trace.Status_StatusCode `json:"code"`
		Message string                  `json:"message"`
	} `json:"status"`
}

func spans(line []byte) []*trace.Span {
	var read []span
	list := append(append([]byte{'['}, line...), ']')
	if json.Unmarshal(list, &read) != nil {
		return nil
	}
	all := make([]*trace.Span, 0, len(read))
	for i := range read {
		s := &read[i]
		p := &trace.Span{
			TraceId: idOf(s.TraceID), SpanId: idOf(s.SpanID), ParentSpanId: idOf(s.ParentID),
			Name: s.Name, Kind: s.Kind, StartTimeUnixNano: s.Begin, EndTimeUnixNano: s.End,
		}
		if s.Status.Code != 0 {
			p.Status = &trace.Status{Code: s.Status.Code, Message: s.Status.Message}
		}
		for _, a := range s.Attributes {
			if a.Value.Text != nil {
				p.Attributes = append(p.Attributes, text(a.Key, *a.Value.Text))
				continue
			}
			n, _ := strconv.ParseInt(a.Value.Number, 10, 64)
			p.Attributes = append(p.Attributes, &common.KeyValue{Key: a.Key, Value: &common.AnyValue{Value: &common.AnyValue_IntValue{IntValue: n}}})
		}
		all = append(all, p)
	}
	return all
}

func idOf(s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		return nil
	}
	return b
}

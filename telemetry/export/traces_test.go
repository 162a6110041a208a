package export

import (
	"encoding/hex"
	"testing"

	"sluice/internal/testkit/long"

	trace "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"sluice/internal/testkit"
)

// The spans arrive in the protocol's format, and invalid lines are left out.
func TestOTLPTraces(t *testing.T) {
	long.Test(t)
	r := newReceiver(t)
	out, stop := start(t, Options{Protocol: NewOTLPTraces(HTTPOptions{URL: r.URL, Node: "gw-1", Headers: map[string]string{"X-Key": "k"}})})
	out.Offer([]byte(`{"traceId":"0af7651916cd43dd8448eb211c80319c","spanId":"b7ad6b7169203331","name":"GET /a","kind":2,"startTimeUnixNano":"1000","endTimeUnixNano":"3000","attributes":[{"key":"http.route","value":{"stringValue":"/a"}},{"key":"http.response.status_code","value":{"intValue":"502"}}],"status":{"code":2,"message":"reset"}},` +
		`{"traceId":"0af7651916cd43dd8448eb211c80319c","spanId":"00ad6b7169203332","parentSpanId":"b7ad6b7169203331","name":"auth","kind":1,"startTimeUnixNano":"1000","endTimeUnixNano":"2000","attributes":[]}` + "\n" +
		"{broken\n" +
		`{"traceId":"1af7651916cd43dd8448eb211c80319c","spanId":"17ad6b7169203331","name":"PUT","kind":2,"startTimeUnixNano":"1","endTimeUnixNano":"2","attributes":[]}` + "\n"))
	testkit.Await(t, "the spans", func() bool { return len(r.all()) > 0 })
	stop()
	var got trace.TracesData
	if err := proto.Unmarshal(r.all(), &got); err != nil {
		t.Fatal(err)
	}
	if r.path != "/v1/traces" || r.last.Get("Content-Type") != "application/x-protobuf" || r.last.Get("X-Key") != "k" {
		t.Errorf("%s %v", r.path, r.last)
	}
	about := got.ResourceSpans[0].Resource.Attributes
	if len(about) != 2 || about[0].Value.GetStringValue() != "gw-1" || about[1].Value.GetStringValue() != "sluice" {
		t.Errorf("resource %v", about)
	}
	spans := got.ResourceSpans[0].ScopeSpans[0].Spans
	if len(spans) != 3 {
		t.Fatalf("%d spans, want 3: what cannot be read is left out alone", len(spans))
	}
	server, stage := spans[0], spans[1]
	if hex.EncodeToString(server.TraceId) != "0af7651916cd43dd8448eb211c80319c" || len(server.ParentSpanId) != 0 || server.Kind != trace.Span_SPAN_KIND_SERVER ||
		server.StartTimeUnixNano != 1000 || server.EndTimeUnixNano != 3000 || server.Status.GetCode() != trace.Status_STATUS_CODE_ERROR || server.Status.GetMessage() != "reset" ||
		server.Attributes[0].Value.GetStringValue() != "/a" || server.Attributes[1].Value.GetIntValue() != 502 {
		t.Errorf("server span %v", server)
	}
	if string(stage.ParentSpanId) != string(server.SpanId) || stage.Kind != trace.Span_SPAN_KIND_INTERNAL || stage.Status != nil {
		t.Errorf("stage's span %v", stage)
	}
}

func FuzzSpans(f *testing.F) {
	f.Add([]byte(`{"traceId":"0a","spanId":"zz","attributes":[{"key":"k","value":{"intValue":"x"}}]},{"kind":9}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		for _, s := range spans(line) {
			if s == nil {
				t.Fatal("a span that is none")
			}
		}
	})
}

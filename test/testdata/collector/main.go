// Command collector runs the OTLP receiver of the OpenTelemetry Collector with its default settings. It appends each
// log record and span that the receiver accepts to a file, as a line of JSON.
//
//	collector http|grpc ADDRESS FILE
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"go.opentelemetry.io/collector/component/componenttest"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/pdata/plog"
	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	"go.opentelemetry.io/collector/receiver/receivertest"
)

func main() {
	protocol, address, path := os.Args[1], os.Args[2], os.Args[3]
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	check(err)
	out := output{file}

	factory := otlpreceiver.NewFactory()
	config := factory.CreateDefaultConfig()
	check(confmap.NewFromStringMap(map[string]any{"protocols::" + protocol + "::endpoint": address}).Unmarshal(config))

	ctx := context.Background()
	settings := receivertest.NewNopSettings(factory.Type())
	logs, err := factory.CreateLogs(ctx, settings, config, out)
	check(err)
	traces, err := factory.CreateTraces(ctx, settings, config, out)
	check(err)
	check(logs.Start(ctx, componenttest.NewNopHost()))
	check(traces.Start(ctx, componenttest.NewNopHost()))
	fmt.Println("ready")
	select {}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// item is a log record or a span.
type item struct {
	Kind                      string // Log, or the kind of the span
	Text                      string // the record's body, or the span's name
	Level                     string // the record's severity, or the span's status
	TraceID, SpanID, ParentID string
	Time                      time.Time
	Resource, Attributes      map[string]any
}

// output is the end of the Collector's pipelines.
type output struct{ file *os.File }

func (output) Capabilities() consumer.Capabilities { return consumer.Capabilities{} }

func (o output) ConsumeLogs(_ context.Context, logs plog.Logs) error {
	for _, resource := range logs.ResourceLogs().All() {
		for _, scope := range resource.ScopeLogs().All() {
			for _, r := range scope.LogRecords().All() {
				check(json.NewEncoder(o.file).Encode(item{
					Kind: "Log", Text: r.Body().Str(), Level: r.SeverityNumber().String(),
					TraceID: r.TraceID().String(), SpanID: r.SpanID().String(), Time: r.Timestamp().AsTime(),
					Resource: resource.Resource().Attributes().AsRaw(), Attributes: r.Attributes().AsRaw(),
				}))
			}
		}
	}
	return nil
}

func (o output) ConsumeTraces(_ context.Context, traces ptrace.Traces) error {
	for _, resource := range traces.ResourceSpans().All() {
		for _, scope := range resource.ScopeSpans().All() {
			for _, s := range scope.Spans().All() {
				check(json.NewEncoder(o.file).Encode(item{
					Kind: s.Kind().String(), Text: s.Name(), Level: s.Status().Code().String(),
					TraceID: s.TraceID().String(), SpanID: s.SpanID().String(), ParentID: s.ParentSpanID().String(),
					Time:     s.StartTimestamp().AsTime(),
					Resource: resource.Resource().Attributes().AsRaw(), Attributes: s.Attributes().AsRaw(),
				}))
			}
		}
	}
	return nil
}

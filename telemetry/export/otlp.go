package export

import (
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	logs "go.opentelemetry.io/proto/otlp/logs/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"sluice/internal/must"
)

// NewOTLP pushes log records to a collector. The line is the record's body, its fields are attributes.
func NewOTLP(o HTTPOptions) Protocol {
	about := resourceOf(&o, map[string]string{"log.stream": o.Stream})
	const method = "/opentelemetry.proto.collector.logs.v1.LogsService/Export"
	return newOTLP(o, "/v1/logs", method, refusesLogs, func(lines []byte) proto.Message {
		scope := &logs.ScopeLogs{Scope: &common.InstrumentationScope{Name: "sluice"}}
		for _, line := range each(lines) {
			scope.LogRecords = append(scope.LogRecords, record(line))
		}
		// ExportLogsServiceRequest has the same single field as LogsData.
		all := &logs.ResourceLogs{Resource: about, ScopeLogs: []*logs.ScopeLogs{scope}}
		return &logs.LogsData{ResourceLogs: []*logs.ResourceLogs{all}}
	})
}

// resourceOf describes this node. The labels of o replace other attributes of the same name.
func resourceOf(o *HTTPOptions, more map[string]string) *resource.Resource {
	all := map[string]string{"service.name": "sluice", "service.instance.id": o.Node}
	maps.Copy(all, more)
	maps.Copy(all, o.Labels)
	about := new(resource.Resource)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		about.Attributes = append(about.Attributes, text(name, all[name]))
	}
	return about
}

// newOTLP sends the message that request makes of lines: to path by OTLP/HTTP, or to method by gRPC.
func newOTLP(o HTTPOptions, path, method string, isRefusal func(status int) bool,
	request func(lines []byte) proto.Message,
) Protocol {
	form := encoding{
		contentType: "application/x-protobuf", inspect: inspectOTLP, isRefusal: isRefusal,
		encode: func(dst, lines []byte) []byte {
			message := must.Get(proto.Marshal(request(lines)))
			if !o.Gzip {
				return append(dst, message...)
			}
			b := bytes.NewBuffer(dst)
			w := gzip.NewWriter(b)
			_, _ = w.Write(message) // writing to a buffer cannot fail
			_ = w.Close()
			return b.Bytes()
		},
	}
	if u, err := url.Parse(o.URL); err == nil && usesGRPC(o.Protocol, u) {
		o.URL = u.Scheme + "://" + u.Host + method
		return newHTTPPush(o, overGRPC(form, o.Gzip))
	}
	if !o.ExactURL {
		o.URL = withPath(o.URL, path)
	}
	if o.Gzip {
		form.prepare = func(h http.Header, _ []byte) { h.Set("Content-Encoding", "gzip") }
	}
	return newHTTPPush(o, form)
}

// refusesOTLP reports true for each error status except the four that the specification marks as retryable.
func refusesOTLP(status int) bool {
	switch status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false
	}
	return status >= 400
}

// refusesLogs is refusesOTLP without the statuses of a wrong token or URL. The specification forbids a retry, but an
// operator can fix these, and no line should be lost meanwhile.
func refusesLogs(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound:
		return false
	}
	return refusesOTLP(status)
}

// inspectOTLP returns how many records or spans a collector refused in a successful response.
// ExportLogsServiceResponse and ExportTraceServiceResponse have the same partial_success = 1 {int64 rejected
// = 1; string error_message = 2}.
func inspectOTLP(body, lines []byte) (again []byte, refused int, err error) {
	partial := field(body, 1)
	rejected, n := protowire.ConsumeVarint(field(partial, 1))
	if n <= 0 || rejected == 0 {
		return nil, 0, nil
	}
	refused = int(min(rejected, countLines(lines))) // a line may have several spans
	return nil, refused, fmt.Errorf("the collector rejects some: %s", field(partial, 2))
}

// field returns the content of the last field with that number: of a message, a text, or the bytes of a
// varint; nil when there is none.
func field(message []byte, number protowire.Number) (value []byte) {
	for len(message) > 0 {
		is, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return nil
		}
		size := protowire.ConsumeFieldValue(is, kind, message[n:])
		if size < 0 {
			return nil
		}
		if is == number {
			value = message[n : n+size]
			if kind == protowire.BytesType {
				value, _ = protowire.ConsumeBytes(value)
			}
		}
		message = message[n+size:]
	}
	return value
}

func record(line []byte) *logs.LogRecord {
	at := uint64(lineTime(line).UnixNano())
	r := &logs.LogRecord{TimeUnixNano: at, ObservedTimeUnixNano: at, Body: textValue(string(line))}
	switch severity(line) {
	case severityError:
		r.SeverityNumber, r.SeverityText = logs.SeverityNumber_SEVERITY_NUMBER_ERROR, "ERROR"
	case severityWarning:
		r.SeverityNumber, r.SeverityText = logs.SeverityNumber_SEVERITY_NUMBER_WARN, "WARN"
	default:
		r.SeverityNumber, r.SeverityText = logs.SeverityNumber_SEVERITY_NUMBER_INFO, "INFO"
	}
	for name, v := range fields(line) {
		switch name.Str {
		case "time":
			continue
		case "trace_id":
			r.TraceId, _ = hex.DecodeString(v.Str)
		case "span_id":
			r.SpanId, _ = hex.DecodeString(v.Str)
		}
		r.Attributes = append(r.Attributes, attribute(name.Str, v))
	}
	return r
}

func attribute(key string, v gjson.Result) *common.KeyValue {
	if n, err := strconv.ParseInt(v.Raw, 10, 64); err == nil {
		return integer(key, n)
	}
	switch v.Type {
	case gjson.Number:
		fraction := &common.AnyValue_DoubleValue{DoubleValue: v.Num}
		return &common.KeyValue{Key: key, Value: &common.AnyValue{Value: fraction}}
	case gjson.String:
		return text(key, v.Str)
	}
	return text(key, v.Raw)
}

func integer(key string, n int64) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: &common.AnyValue{Value: &common.AnyValue_IntValue{IntValue: n}}}
}

func text(key, s string) *common.KeyValue {
	return &common.KeyValue{Key: strings.ToValidUTF8(key, "\uFFFD"), Value: textValue(s)}
}

func textValue(s string) *common.AnyValue {
	return &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: strings.ToValidUTF8(s, "\uFFFD")}}
}

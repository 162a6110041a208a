package trace

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"math"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry"
	"sluice/telemetry/redact"
)

// MaxLine is the maximum length of the line with a request's spans, in bytes.
const MaxLine = 32 << 10

// Tracer writes the spans of sampled requests in the JSON encoding of OTLP, one line per request. A nil
// Tracer samples nothing. It is safe for concurrent use.
//
// A trace from a client is sampled when its flag says so, a new trace by the ratio. A request that ends with
// 5xx is always written; if it was not sampled from the start, it has no spans of stages.
type Tracer struct {
	out       telemetry.Writer
	redact    redact.Source
	threshold atomic.Uint64 // a trace is sampled when the low half of its id is below this
	lines     sync.Pool
}

// NewTracer returns a tracer that samples no new trace yet.
func NewTracer(to telemetry.Writer, r redact.Source) *Tracer {
	newBuffer := func() any { return new(make([]byte, 0, 8<<10)) }
	return &Tracer{out: to, redact: r, lines: sync.Pool{New: newBuffer}}
}

// Sample sets the share of new traces that are sampled, from 0 to 1.
func (t *Tracer) Sample(ratio float64) {
	switch {
	case t == nil:
	case ratio >= 1:
		t.threshold.Store(math.MaxUint64)
	default:
		t.threshold.Store(uint64(max(ratio, 0) * (1 << 63) * 2))
	}
}

// Begin reports whether the trace is sampled, and sets the flag of a new trace. fromClient means that the
// client sent the trace.
func (t *Tracer) Begin(c *telemetry.TraceContext, fromClient bool) bool {
	if t == nil {
		return false
	}
	if !fromClient {
		if limit := t.threshold.Load(); limit == math.MaxUint64 || binary.BigEndian.Uint64(c.TraceID[8:]) < limit {
			c.Flags |= telemetry.FlagSampled
		}
	}
	return c.Sampled()
}

// End writes the spans of a request that has ended, if it is sampled or has failed. parent is the client's
// span; zero when the trace begins here.
func (t *Tracer) End(r *telemetry.Record, j *Request, sampled bool, parent telemetry.SpanID) {
	wanted := sampled || r.Status >= 500
	if t == nil || !wanted {
		return
	}
	buf := t.lines.Get().(*[]byte)
	e := spans{b: (*buf)[:0], trace: r.TraceID, red: t.redact.Current()}
	e.server(r, j, parent)
	begin := time.Duration(0)
	for i, end := range j.Marks {
		e.open(j.Stages[i], kindInternal, newSpan(), r.SpanID, r.Time.Add(begin), r.Time.Add(end))
		e.close(false, "")
		begin = end
	}
	for i := range j.Tries {
		e.try(r, j, i)
	}
	t.out.Write(e.b)
	*buf = e.b
	t.lines.Put(buf)
}

// Kinds of spans, and the status of a failed one (opentelemetry-proto trace.proto).
const (
	kindInternal = 1
	kindServer   = 2
	kindClient   = 3
	statusError  = 2
)

func newSpan() telemetry.SpanID { return telemetry.TraceContext{}.Child().SpanID }

// spans appends spans with commas between them.
type spans struct {
	b     []byte
	trace telemetry.TraceID
	red   *redact.Redactor
	first bool // the next attribute is the first of its span
}

// knownMethod returns a method as an attribute and as the first word of a span's name. OpenTelemetry's conventions
// allow only the methods that they know.
func knownMethod(method string) (attribute, name string) {
	switch method {
	case "GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH", "QUERY":
		return method, method
	}
	return "_OTHER", "HTTP"
}

func (s *spans) method(method string) {
	known, _ := knownMethod(method)
	s.text("http.request.method", known)
	if known != method {
		s.text("http.request.method_original", method)
	}
}

// address writes the host and the port of a URL.
func (s *spans) address(u *url.URL) {
	if u.Host == "" {
		return
	}
	port, err := strconv.ParseInt(u.Port(), 10, 32)
	if err != nil {
		port = 80
		if u.Scheme == "https" {
			port = 443
		}
	}
	s.text("server.address", s.red.ShortText(u.Hostname()))
	s.number("server.port", port)
}

func (s *spans) server(r *telemetry.Record, j *Request, parent telemetry.SpanID) {
	_, name := knownMethod(r.Method)
	if r.Route != "" {
		name += " " + r.Route
	}
	s.open(name, kindServer, r.SpanID, parent, r.Time, r.Time.Add(r.Duration))
	s.method(r.Method)
	s.text("url.scheme", j.Scheme)
	s.text("url.path", s.red.ShortPath(r.Path))
	s.text("http.route", r.Route)
	s.address(&url.URL{Scheme: j.Scheme, Host: r.Host})
	s.text("network.protocol.name", "http")
	s.text("network.protocol.version", strings.Replace(strings.TrimPrefix(r.Protocol, "HTTP/"), "2.0", "2", 1))
	if r.Status >= 500 {
		s.text("error.type", strconv.Itoa(r.Status))
	}
	if r.Client.IsValid() {
		s.text("client.address", r.Client.String())
	}
	s.text("user_agent.original", s.red.ShortText(r.UserAgent))
	s.number("http.response.status_code", int64(r.Status))
	s.number("http.request.body.size", r.BytesIn)
	s.number("http.response.body.size", r.BytesOut)
	s.text("sluice.request_id", r.RequestID)
	s.text("sluice.origin", r.Origin)
	s.text("sluice.service", r.Service)
	s.text("sluice.tenant", r.Tenant)
	s.text("sluice.tier", r.Tier)
	s.text("sluice.auth", r.Auth)
	if r.Limit != "" {
		s.text("sluice.limit", r.Limit)
		s.text("sluice.limit_result", r.LimitResult)
		s.text("sluice.zone", r.Zone)
		s.number("sluice.remaining", r.Remaining)
	}
	if r.WAF != nil {
		s.text("sluice.waf", r.WAF.Action)
	}
	if r.WAFResponse != nil {
		s.text("sluice.waf_response", r.WAFResponse.Action)
	}
	s.close(r.Status >= 500, s.red.ShortText(r.Error))
}

func (s *spans) try(r *telemetry.Record, j *Request, before int) {
	t := &j.Tries[before]
	id := t.Span
	if id.IsZero() { // the route writes the trace fields itself
		id = newSpan()
	}
	s.open("upstream", kindClient, id, r.SpanID, r.Time.Add(t.Start), r.Time.Add(t.Start+t.Duration))
	s.method(cmp.Or(t.Method, r.Method))
	s.text("url.path", s.red.ShortPath(t.Path))
	if u, err := url.Parse(t.Upstream); err == nil {
		s.text("url.full", strings.TrimRight(t.Upstream, "/")+s.red.ShortPath(j.SentPath))
		s.address(u)
	}
	if t.Error != "" {
		s.text("error.type", cmp.Or(t.Kind, "_OTHER"))
	} else if t.Status >= 400 {
		s.text("error.type", strconv.Itoa(t.Status))
	}
	s.text("sluice.service", r.Service)
	if t.Status > 0 {
		s.number("http.response.status_code", int64(t.Status))
	}
	if before > 0 {
		s.number("http.request.resend_count", int64(before))
	}
	s.close(t.Error != "" || t.Status >= 400, s.red.ShortText(t.Error))
}

func (s *spans) open(name string, kind int64, id, parent telemetry.SpanID, begin, end time.Time) {
	if len(s.b) > 0 {
		s.b = append(s.b, ',')
	}
	s.b = hex.AppendEncode(append(s.b, `{"traceId":"`...), s.trace[:])
	s.b = hex.AppendEncode(append(s.b, `","spanId":"`...), id[:])
	if !parent.IsZero() {
		s.b = hex.AppendEncode(append(s.b, `","parentSpanId":"`...), parent[:])
	}
	s.b = telemetry.AppendText(append(s.b, `","name":"`...), name, 256)
	s.b = strconv.AppendInt(append(s.b, `","kind":`...), kind, 10)
	s.b = strconv.AppendInt(append(s.b, `,"startTimeUnixNano":"`...), begin.UnixNano(), 10)
	s.b = strconv.AppendInt(append(s.b, `","endTimeUnixNano":"`...), end.UnixNano(), 10)
	s.b = append(s.b, `","attributes":[`...)
	s.first = true
}

func (s *spans) key(name string) {
	if !s.first {
		s.b = append(s.b, ',')
	}
	s.first = false
	s.b = append(append(append(s.b, `{"key":"`...), name...), `","value":{`...)
}

func (s *spans) text(name, value string) {
	if value != "" {
		s.key(name)
		s.b = append(telemetry.AppendText(append(s.b, `"stringValue":"`...), value, 1024), `"}}`...)
	}
}

func (s *spans) number(name string, value int64) {
	s.key(name)
	s.b = append(strconv.AppendInt(append(s.b, `"intValue":"`...), value, 10), `"}}`...)
}

func (s *spans) close(failed bool, why string) {
	s.b = append(s.b, ']')
	if failed {
		s.b = strconv.AppendInt(append(s.b, `,"status":{"code":`...), statusError, 10)
		if why != "" {
			s.b = append(telemetry.AppendText(append(s.b, `,"message":"`...), why, 512), '"')
		}
		s.b = append(s.b, '}')
	}
	s.b = append(s.b, '}')
}

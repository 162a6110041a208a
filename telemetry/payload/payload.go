// Package payload logs requests and responses with their headers and bodies, for debugging. It logs only
// requests that match a rule, only until the rule expires, and only after redaction.
//
//	rules of the file ──┐
//	rules by the API ───┴─> Recorder ── Begin ──> Capture ── pieces of the bodies ── End ──> line ──> Stream
//
// # Invariants
//
//  1. When no rule is active, a request costs one atomic load.
//  2. Every rule expires, at most [MaxFor] after it was made, so that nobody can forget to end it.
//  3. Only redacted bytes of a body or header are logged. A body is gathered up to [redact.MaxGathered] bytes before
//     its redaction, so a shorter one is only redacted if its line is written.
//  4. Nothing here waits: a longer body is redacted while it passes, and the stream for the lines never waits
//     either.
package payload

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry"
	"sluice/telemetry/redact"
	"sluice/telemetry/segment"
)

// MaxFor is the longest lifetime of a rule.
const MaxFor = 7 * 24 * time.Hour

// Rule selects the requests that meet all its conditions; empty conditions do not count.
type Rule struct {
	Name   string
	Routes []string // names of routes; nil: any
	Tenant string
	Status string // 503, 5xx or >=400
	Sample float64
	Until  time.Time
}

func (r *Rule) wants(route, tenant string, now time.Time) bool {
	switch {
	case !now.Before(r.Until):
		return false
	case r.Tenant != "" && r.Tenant != tenant:
		return false
	case r.Routes != nil && !slices.Contains(r.Routes, route):
		return false
	}
	return r.Sample >= 1 || rand.Float64() < r.Sample
}

// Options of a [Recorder]. Writer and Redact are required.
type Options struct {
	Writer  telemetry.Writer
	Redact  redact.Source
	MaxBody int // maximum length of each body after redaction, in bytes. Default: 16 KiB
}

const maxHeaders = 8 << 10 // bytes of the redacted headers of a request or response

// MaxLine returns the maximum length of a line, in bytes, for a recorder with this MaxBody.
func MaxLine(maxBody int) int { return 2*maxBody + 2*maxHeaders + 8<<10 }

// Recorder decides which requests are captured. It is safe for concurrent use.
type Recorder struct {
	o     Options
	rules atomic.Pointer[[]Rule] // nil: none

	mu            sync.Mutex
	fileRules     []Rule // guarded by mu
	operatorRules []Rule // guarded by mu
}

// New returns a recorder without rules.
func New(o Options) *Recorder {
	o.MaxBody = cmp.Or(o.MaxBody, 16<<10)
	return &Recorder{o: o}
}

// CaptureBytes returns about how much memory a capture holds: first its gathered and redacted bodies, and at its end
// the line.
func (r *Recorder) CaptureBytes() int64 { return int64(MaxLine(r.o.MaxBody)) }

// Use replaces the rules of the configuration.
func (r *Recorder) Use(rules []Rule) { r.replace(&r.fileRules, rules) }

// UseOperatorRules replaces the rules that operators make at run time.
func (r *Recorder) UseOperatorRules(rules []Rule) { r.replace(&r.operatorRules, rules) }

func (r *Recorder) replace(list *[]Rule, rules []Rule) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*list = rules
	now := time.Now()
	all := slices.DeleteFunc(slices.Concat(r.fileRules, r.operatorRules), func(r Rule) bool {
		return !now.Before(r.Until) || r.Until.Sub(now) > MaxFor || r.Sample <= 0
	})
	if len(all) == 0 {
		r.rules.Store(nil)
		return
	}
	r.rules.Store(&all)
}

// Begin returns the capture for a request, or nil when no rule matches. Conditions on the status are checked
// by End.
func (r *Recorder) Begin(route, tenant string, now time.Time) *Capture {
	rules := r.rules.Load()
	if rules == nil {
		return nil
	}
	var c *Capture
	active := false
	for i := range *rules {
		rule := &(*rules)[i]
		if now.Before(rule.Until) {
			active = true
		}
		if rule.wants(route, tenant, now) {
			if c == nil {
				c = &Capture{r: r}
			}
			c.rules = append(c.rules, rule)
		}
	}
	if !active {
		r.rules.CompareAndSwap(rules, nil)
	}
	return c
}

// Active returns the active rules, those of the configuration first.
func (r *Recorder) Active(now time.Time) []Rule {
	rules := r.rules.Load()
	if rules == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(*rules), func(r Rule) bool { return !now.Before(r.Until) })
}

// Capture collects the data of one request that matches a rule. It belongs to the request's goroutine.
type Capture struct {
	r        *Recorder
	rules    []*Rule
	request  body
	response body
}

type body struct {
	s       *redact.Stream
	by      *redact.Redactor // of s
	encoded string           // the Content-Encoding, when the body cannot be read because of it
	whole   bool
	skim    bool // no rule matches the status that was sent
}

// Request adds a piece of the request's body; h is the request's header.
func (c *Capture) Request(h http.Header, p []byte) { c.feed(&c.request, h, p) }

// RequestEnded records that the request's body is complete.
func (c *Capture) RequestEnded() { c.request.whole = true }

// ResponseBegan records the status that was sent. If no rule matches it, the response is not redacted. Its beginning
// is still held, because the final status is another if the body breaks off.
func (c *Capture) ResponseBegan(status int) { c.response.skim = c.ruleFor(status) == nil }

// ruleFor returns the first rule that matches the status, or nil.
func (c *Capture) ruleFor(status int) *Rule {
	for _, rule := range c.rules {
		if segment.MatchStatus(rule.Status, status) {
			return rule
		}
	}
	return nil
}

// Response adds a piece of the response's body; h is the response's header.
func (c *Capture) Response(h http.Header, p []byte) { c.feed(&c.response, h, p) }

// ResponseEnded records that the response's body is complete.
func (c *Capture) ResponseEnded() { c.response.whole = true }

func (c *Capture) feed(b *body, h http.Header, p []byte) {
	if len(p) == 0 {
		return
	}
	if b.s == nil {
		kind := h.Get("Content-Type")
		if e := h.Get("Content-Encoding"); e != "" && !strings.EqualFold(e, "identity") {
			b.encoded, kind = e, "application/octet-stream"
		}
		b.by = c.r.o.Redact.Current()
		b.s = b.by.Stream(kind, c.r.o.MaxBody)
	}
	if b.skim {
		b.s.Skim(p)
		return
	}
	b.s.Write(p) // it never fails
}

// End writes the line if a rule matches the status. The capture must not be used afterwards.
func (c *Capture) End(rec *telemetry.Record, query string, request, response http.Header) {
	if rule := c.ruleFor(rec.Status); rule != nil {
		c.r.o.Writer.Write(c.line(rule.Name, rec, query, request, response))
	}
	for _, b := range [...]*body{&c.request, &c.response} {
		if b.s != nil {
			b.s.Release()
			b.s = nil
		}
	}
}

func (c *Capture) line(rule string, rec *telemetry.Record, query string, request, response http.Header) []byte {
	red := c.r.o.Redact.Current()
	b := append(make([]byte, 0, 4<<10), `{"time":"`...)
	b = append(telemetry.AppendTime(b, rec.Time), '"')
	field := func(name, value string, limit int) { b = telemetry.AppendMember(b, name, value, limit) }
	field("request_id", rec.RequestID, 128)
	if !rec.TraceID.IsZero() {
		field("trace_id", rec.TraceID.String(), 32)
	}
	field("tenant", rec.Tenant, 256)
	field("route", rec.Route, 256)
	b = fmt.Appendf(b, `,"status":%d,"rule":"%s"`, rec.Status, telemetry.AppendText(nil, rule, 128))
	field("method", rec.Method, 32)
	field("host", red.ShortText(rec.Host), 255)
	field("path", red.ShortPath(rec.Path), 1024)
	field("query", red.ShortQuery(query), 1024)
	b = c.appendSide(b, red, "request", request, &c.request)
	b = c.appendSide(b, red, "response", response, &c.response)
	return append(b, '}')
}

// appendSide appends the headers and the body of the request or of the response.
func (c *Capture) appendSide(b []byte, red *redact.Redactor, what string, h http.Header, body *body) []byte {
	b = append(append(append(b, `,"`...), what...), `_headers":{`...)
	start := len(b)
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if len(b)-start > maxHeaders-2048 {
			break // further headers are left out
		}
		if len(b) > start {
			b = append(b, ',')
		}
		value := red.ShortHeader(name, strings.Join(h[name], ", "))
		b = telemetry.AppendText(append(b, '"'), red.ShortHeader("", name), 128)
		b = append(telemetry.AppendText(append(b, `":"`...), value, 1024), '"')
	}
	b = append(b, '}')
	if body.s == nil {
		return b
	}
	text, size, all := body.s.Finish(body.whole)
	if body.by != red { // the rules have changed while the body passed, so it may show what they now remove
		text = nil
		all = false
	}
	member := func(suffix string) []byte { return append(append(append(b, `,"`...), what...), suffix...) }
	if body.encoded != "" {
		encoding := red.ShortHeader("", body.encoded)
		b = append(telemetry.AppendText(member(`_encoding":"`), encoding, 64), '"')
	}
	b = append(telemetry.AppendText(member(`_body":"`), string(text), c.r.o.MaxBody), '"')
	b = strconv.AppendInt(member(`_bytes":`), size, 10)
	if !all {
		b = member(`_cut":true`)
	}
	return b
}

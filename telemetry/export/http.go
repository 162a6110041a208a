package export

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"time"

	"sluice/internal/backoff"
	"sluice/internal/webhook"
)

// HTTPOptions configures a receiver that gets a log over HTTP.
type HTTPOptions struct {
	URL                string
	Headers            map[string]string
	Username, Password string // basic authentication, when not empty
	Token              string // bearer, when not empty
	Stream             string // the log's name
	Node               string
	Labels             map[string]string // Loki and OTLP
	Index              string            // Elasticsearch
	// Protocol of OTLP: grpc or http/protobuf. Default: grpc for port 4317
	Protocol string
	ExactURL bool        // OTLP/HTTP adds no path to URL
	Gzip     bool        // compresses the requests of OTLP
	TLS      *tls.Config // nil: the defaults
	Key      []byte      // signs the requests of a webhook; empty: they are not signed
}

// encoding turns lines into the body of a request, and interprets the answer.
type encoding struct {
	contentType string
	encode      func(dst []byte, lines []byte) []byte
	protocols   *http.Protocols // nil: HTTP/1.1, or HTTP/2 where TLS agrees on it
	// translate rewrites an answer whose status is not that of HTTP; nil: no change.
	translate func(got *http.Response, a *response)
	// prepare changes the header of a request with this body; nil: no change.
	prepare func(h http.Header, body []byte)
	// inspect reads the body of an answer with 2xx. It returns the lines to send again, and how many were
	// refused permanently.
	inspect func(body []byte, lines []byte) (again []byte, refused int, err error)
	// isRefusal reports whether a status from 3xx to 5xx refuses these lines permanently; nil: refusesLines.
	isRefusal func(status int) bool
	// countIgnored reads from a refusal how many lines were refused, when the receiver has accepted the
	// others; nil: it accepts all or none.
	countIgnored func(body []byte) (lines int, ok bool)
}

// httpPush delivers by POST.
type httpPush struct {
	o         HTTPOptions
	encoding  encoding
	transport *http.Transport
	maxBytes  int // maximum of lines in one request, in bytes; 0: not known
}

func newHTTPPush(o HTTPOptions, form encoding) *httpPush {
	if form.isRefusal == nil {
		form.isRefusal = refusesLines
	}
	return &httpPush{o: o, encoding: form, transport: &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		TLSClientConfig:     o.TLS,
		Protocols:           form.protocols,
		MaxIdleConnsPerHost: 1,
		IdleConnTimeout:     90 * time.Second,
		TLSHandshakeTimeout: 10 * time.Second,
		ForceAttemptHTTP2:   true,
	}}
}

// NewJSON pushes the JSON lines unchanged, to VictoriaLogs' /insert/jsonline and others.
func NewJSON(o HTTPOptions) Protocol {
	return newHTTPPush(o, encoding{
		contentType: "application/x-ndjson",
		encode:      func(dst, lines []byte) []byte { return append(dst, lines...) },
	})
}

// refusesLines reports whether a status means that the lines are invalid. 401, 403 and 404 are errors of
// configuration on one of the two sides, which can be fixed.
func refusesLines(status int) bool {
	return status == http.StatusBadRequest || status == http.StatusUnprocessableEntity ||
		status == http.StatusRequestEntityTooLarge || status == http.StatusUnsupportedMediaType
}

// maxSplits bounds how often the lines of one delivery are halved to find the refused ones.
const maxSplits = 64

// delivery is the result of a delivery so far.
type delivery struct {
	Undelivered
	splitsLeft int  // remaining ones
	stopped    bool // the receiver accepts nothing now
}

// Deliver sends the lines in one or more requests. A piece that is too large for the receiver is halved, and
// later pieces are not larger. Refused lines are halved as well, so that an invalid line does not cost other
// lines.
func (p *httpPush) Deliver(ctx context.Context, lines []byte) error {
	d := delivery{splitsLeft: maxSplits}
	p.send(ctx, lines, &d)
	if d.Refused == 0 && len(d.Retry) == 0 {
		return nil
	}
	return &d.Undelivered
}

func (p *httpPush) send(ctx context.Context, lines []byte, d *delivery) {
	for len(lines) > 0 && !d.stopped {
		piece := lines
		if p.maxBytes > 0 {
			piece = firstLines(piece, p.maxBytes)
		}
		lines = lines[len(piece):]
		half := firstLines(piece, len(piece)/2)
		a, err := p.post(ctx, piece)
		switch {
		case err != nil:
			d.Retry, d.Err, d.stopped = append(d.Retry, piece...), err, true
		case a.status/100 == 2:
			if p.encoding.inspect == nil {
				continue
			}
			again, refused, why := p.encoding.inspect(a.body, piece)
			d.Retry, d.Refused, d.stopped = append(d.Retry, again...), d.Refused+refused, len(again) > 0
			if why != nil {
				d.Err = why
			}
		case a.status == http.StatusRequestEntityTooLarge && len(half) < len(piece):
			p.maxBytes = len(piece) / 2
			p.send(ctx, piece, d)
		case !p.encoding.isRefusal(a.status):
			d.Retry, d.Err, d.RetryAfter, d.stopped = append(d.Retry, piece...), a.err(), a.retryAfter, true
		default:
			d.Err = a.err()
			n, known := 0, false
			if p.encoding.countIgnored != nil {
				n, known = p.encoding.countIgnored(a.body)
			}
			switch {
			case known:
				d.Refused += min(n, int(countLines(piece)))
			case len(half) < len(piece) && d.splitsLeft > 0 && refusesLines(a.status):
				d.splitsLeft--
				p.send(ctx, half, d)
				p.send(ctx, piece[len(half):], d)
			default:
				d.Refused += int(countLines(piece))
			}
		}
	}
	d.Retry = append(d.Retry, lines...)
}

// response is the answer of a receiver.
type response struct {
	status     int
	hint       string // a possible cause
	body       []byte
	retryAfter time.Duration // Retry-After
}

func (r *response) err() error {
	text := bytes.TrimSpace(r.body[:min(len(r.body), 200)])
	return fmt.Errorf("the receiver answers %d: %s%s", r.status, text, r.hint)
}

// maxAnswer bounds how much of an answer is read, in bytes. Elasticsearch's has some hundred bytes for each
// line.
const maxAnswer = 32 << 20

func (p *httpPush) post(ctx context.Context, lines []byte) (*response, error) {
	// Not a buffer that is used again: a receiver that answers early is still being sent the rest.
	body := p.encoding.encode(make([]byte, 0, len(lines)+len(lines)/4), lines)
	h := http.Header{}
	for name, value := range p.o.Headers {
		h.Set(name, value)
	}
	if p.encoding.prepare != nil {
		p.encoding.prepare(h, body)
	}
	got, err := webhook.Post{
		URL: p.o.URL, ContentType: p.encoding.contentType, Body: body, Header: h,
		Token: p.o.Token, Username: p.o.Username, Password: p.o.Password,
	}.Send(ctx, p.transport, maxAnswer)
	if err != nil {
		return nil, err
	}
	if got.StatusCode/100 == 2 && got.Cut != nil {
		return nil, got.Cut
	}
	a := &response{status: got.StatusCode, hint: webhook.Hint(h, got.StatusCode), body: got.Body}
	a.retryAfter = retryAfter(got.Header, time.Now())
	if p.encoding.translate != nil {
		p.encoding.translate(got.Response, a)
	}
	return a, nil
}

// maxRetryAfter bounds the delay that a receiver may request by Retry-After.
const maxRetryAfter = time.Hour

func retryAfter(h http.Header, now time.Time) time.Duration {
	return min(backoff.RetryAfter(h, now), maxRetryAfter)
}

func (p *httpPush) Close() error {
	p.transport.CloseIdleConnections()
	return nil
}

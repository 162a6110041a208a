package export

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"

	"sluice/internal/callout"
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
	ExactURL bool // OTLP/HTTP adds no path to URL
	Gzip     bool // compresses the requests of OTLP
	TLS      callout.TLS
	Key      []byte // signs the requests of a webhook; empty: they are not signed
}

// encoding turns lines into the body of a request, and interprets the response.
type encoding struct {
	contentType string
	encode      func(dst []byte, lines []byte) []byte
	http2       bool // false: HTTP/1.1, or HTTP/2 where TLS agrees on it
	// idOfRequest says that the receiver recognizes a repetition only if it has the same lines.
	idOfRequest bool
	// translate rewrites a response whose status is not that of HTTP; nil: no change.
	translate func(got *http.Response, resp *response)
	// prepare changes the header of a request with this body; nil: no change.
	prepare func(h http.Header, body []byte)
	// inspect reads the body of a response with 2xx. It returns the lines to send again, and how many were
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
	o        HTTPOptions
	encoding encoding
	client   *http.Client
	timeout  time.Duration // of one request
	batch    callout.Batch // in bytes of lines
	timedOut bool          // the last request, which is repeated as it was
}

func newHTTPPush(o HTTPOptions, form encoding) *httpPush {
	if form.isRefusal == nil {
		form.isRefusal = refusesLines
	}
	client := callout.NewClient(callout.Options{TLS: o.TLS, Conns: 1, HTTP2: form.http2})
	return &httpPush{o: o, encoding: form, client: client, timeout: defaultTimeout}
}

// limitRequests implements requester.
func (p *httpPush) limitRequests(timeout time.Duration) { p.timeout = timeout }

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

// Deliver sends the lines in one or more requests. A piece that is too large for the receiver, or times out, is
// halved, and later pieces grow again. Refused lines are halved as well, so that an invalid line does not cost other
// lines.
func (p *httpPush) Deliver(ctx context.Context, lines []byte) error {
	d := delivery{splitsLeft: maxSplits}
	p.send(ctx, lines, &d)
	if d.Refused == 0 && len(d.Retry) == 0 {
		return nil
	}
	return &d.Undelivered
}

// stop ends the delivery, and keeps the lines for a retry.
func (d *delivery) stop(lines []byte) {
	d.Retry = append(d.Retry, lines...)
	d.stopped = true
}

// send sends the lines in pieces of the size that the receiver accepts.
func (p *httpPush) send(ctx context.Context, lines []byte, d *delivery) {
	for len(lines) > 0 && !d.stopped {
		piece := firstLines(lines, p.batch.Limit(len(lines)))
		lines = lines[len(piece):]
		p.sendPiece(ctx, piece, d)
	}
	d.Retry = append(d.Retry, lines...)
}

// sendPiece sends one request, and acts on its response.
func (p *httpPush) sendPiece(ctx context.Context, piece []byte, d *delivery) {
	began := time.Now()
	resp, err := p.post(ctx, piece)
	p.noteTimeout(piece, callout.TimedOut(err) && ctx.Err() == nil)
	switch {
	case err != nil:
		d.Err = err
		d.stop(piece)
	case resp.status/100 == 2:
		p.batch.Succeeded(len(piece), time.Since(began), p.timeout)
		p.inspectSuccess(resp, piece, d)
	case resp.status == http.StatusRequestEntityTooLarge && len(firstHalf(piece)) < len(piece):
		p.batch.Shrink(len(piece))
		p.send(ctx, piece, d)
	case resp.status == http.StatusRequestEntityTooLarge: // it says nothing about the size of other pieces
		p.batch.Reset()
		d.Err = resp.err()
		d.Refused++
		d.stopped = resp.mayBeRateLimit
	case p.encoding.isRefusal(resp.status):
		d.Err = resp.err()
		p.findRefused(ctx, resp, piece, d)
	default:
		d.Err = resp.err()
		d.RetryAfter = resp.retryAfter
		d.stop(piece)
	}
}

// noteTimeout makes later pieces smaller if this one has timed out. The receiver may have taken it, so a request with
// an id is first repeated as it was.
func (p *httpPush) noteTimeout(piece []byte, timedOut bool) {
	repeat := p.encoding.idOfRequest && !p.timedOut
	p.timedOut = timedOut && repeat
	if timedOut && !repeat {
		p.batch.Shrink(len(piece))
	}
}

// inspectSuccess finds the lines that did not arrive although the status is 2xx.
func (p *httpPush) inspectSuccess(resp *response, piece []byte, d *delivery) {
	if p.encoding.inspect == nil {
		return
	}
	again, refused, err := p.encoding.inspect(resp.body, piece)
	d.Refused += refused
	if err != nil {
		d.Err = err
	}
	if len(again) > 0 {
		d.stop(again)
	}
}

// findRefused counts the invalid lines of a refused piece. Unless the response has their number, it sends each half
// again.
func (p *httpPush) findRefused(ctx context.Context, resp *response, piece []byte, d *delivery) {
	total := int(countLines(piece))
	if p.encoding.countIgnored != nil {
		if ignored, known := p.encoding.countIgnored(resp.body); known {
			d.Refused += min(ignored, total)
			return
		}
	}
	half := firstHalf(piece)
	if len(half) == len(piece) || d.splitsLeft == 0 || !refusesLines(resp.status) {
		d.Refused += total
		return
	}
	d.splitsLeft--
	p.send(ctx, half, d)
	p.send(ctx, piece[len(half):], d)
}

// firstHalf returns about half of the lines, but at least one.
func firstHalf(lines []byte) []byte { return firstLines(lines, len(lines)/2) }

// response is what a receiver returns for one request.
type response struct {
	status         int
	hint           string // a possible cause
	body           []byte
	retryAfter     time.Duration // Retry-After
	mayBeRateLimit bool          // with 413: gRPC has one status for both
}

func (r *response) err() error {
	text := bytes.TrimSpace(r.body[:min(len(r.body), 200)])
	return fmt.Errorf("the receiver returned %d: %s%s", r.status, text, r.hint)
}

// maxResponse bounds how much of a response is read, in bytes. Elasticsearch's has some hundred bytes for each
// line.
const maxResponse = 32 << 20

func (p *httpPush) post(ctx context.Context, lines []byte) (*response, error) {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	// Not a buffer that is used again: a receiver that responds early is still being sent the rest.
	body := p.encoding.encode(make([]byte, 0, len(lines)+len(lines)/4), lines)
	h := http.Header{}
	for name, value := range p.o.Headers {
		h.Set(name, value)
	}
	if p.encoding.prepare != nil {
		p.encoding.prepare(h, body)
	}
	got, err := callout.Request{
		URL: p.o.URL, ContentType: p.encoding.contentType, Body: body, Header: h,
		Token: p.o.Token, Username: p.o.Username, Password: p.o.Password,
	}.Send(ctx, p.client, maxResponse)
	if err != nil {
		return nil, err
	}
	if got.StatusCode/100 == 2 && got.ReadErr != nil {
		return nil, got.ReadErr
	}
	resp := &response{status: got.StatusCode, hint: webhook.Hint(h, got.StatusCode), body: got.Body}
	resp.retryAfter = got.RetryAfter
	if p.encoding.translate != nil {
		p.encoding.translate(got.Response, resp)
	}
	return resp, nil
}

func (p *httpPush) Close() error {
	p.client.CloseIdleConnections()
	return nil
}

package firewall

import (
	"net/http"
	"net/netip"
	"strings"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/envelope"
	"sluice/telemetry"
	"sluice/waf/crs"
)

// Request is what the firewall inspects.
type Request struct {
	HTTP    *http.Request
	Body    *body.Request // nothing of it has been read
	Client  netip.Addr
	Caller  uint64      // the inspection uses only what is cached of this caller's long values
	Formats crs.Formats // what the service's OpenAPI document says about the request; may be nil
	Start   time.Time   // of the request

	MayPostpone bool // detect mode may leave the inspection to [PendingVerdict.TryRecord]
}

// head returns the request without its body. Its target is in origin form as it came, because rules look at what the
// client wrote, before normalisation.
func (req *Request) head() crs.Request {
	r := req.HTTP
	target := r.RequestURI
	if !strings.HasPrefix(target, "/") {
		target = r.URL.RequestURI()
	}
	return crs.Request{
		Client: req.Client, Method: r.Method, Target: target, Proto: r.Proto, Host: r.Host, Header: r.Header,
		Formats: req.Formats, Waiter: crs.Waiter{Account: req.Body.Account(), Request: r},
		Caller: crs.Caller(req.Caller),
	}
}

// Inspection goes on while its request is forwarded.
type Inspection interface {
	// Rejection returns why the inspection has ended the body with an error, or nil.
	Rejection() *Rejection
	// Hasten does what was postponed, for a request that may last long. It returns what is left to end, or nil.
	Hasten(Exchange) Inspection
	// End records the findings when nothing reads the body any more. If the verdict is still to come, it returns that.
	End(Exchange) PendingVerdict
}

// PendingVerdict is the verdict of detect mode about a request that has ended before it.
type PendingVerdict interface {
	// TryRecord records the verdict in x, and reports whether it could do so without waiting for the engine.
	TryRecord(x Exchange) bool
	// Then takes over x after TryRecord has failed. Another goroutine records the verdict, and has x report itself.
	Then(x Finished)
}

// Finished is a request that has ended, and waits for its verdict.
type Finished interface {
	Exchange
	Report()
}

// InspectRequest inspects as much of a request as must be known before it is forwarded. If it returns an inspection for
// the rest, the caller must end that. The error is a [*Rejection], that of reading the body, or that of the request's
// context.
func (f *Firewall) InspectRequest(p *RequestPolicy, req *Request, x Exchange) (Inspection, error) {
	if req.MayPostpone && p.canPostpone(req) {
		if c := f.postpone(p, req); c != nil {
			return c, nil
		}
	}
	hasBody := p.hasBody(req.HTTP)
	isRPC := hasBody && envelope.Declared(req.HTTP.Header)
	switch {
	case !hasBody, isRPC: // the head comes first
	case p.blocks:
		return f.inspectWithBody(p, req, x)
	case p.alwaysReads(req.HTTP.Header):
		return f.inspectAsync(p, req, false), nil
	}
	v := f.runHead(p, req)
	if v.Overload && !p.blocks { // the request must not wait for a slot, so a copy does
		if hasBody {
			return f.inspectAsync(p, req, false), nil
		}
		return f.inspectLater(p, req.head(), nil, req.Body.Account().Reservation()), nil
	}
	err := f.conclude(p, req, x, &v)
	switch {
	case err != nil, !hasBody:
		return nil, err
	case p.blocks:
		return f.inspectMessages(p, req), nil
	case x.AccessRecord().WAF != nil: // one request has one record of findings
		return nil, nil
	}
	return f.inspectAsync(p, req, true), nil
}

// runHead returns the verdict about a request without its body.
func (f *Firewall) runHead(p *RequestPolicy, req *Request) crs.Verdict {
	began := time.Since(req.Start) // reads one clock where time.Now reads two
	r := req.head()
	v := p.run(&r, nil, false)
	if p.blocks || !v.Overload { // otherwise it is inspected later
		f.Metrics.Inspected(time.Since(req.Start) - began)
	}
	return v
}

// InspectRejected inspects the head of a request that will be rejected anyway, so that an attack is still recorded. It
// reads no body.
func (f *Firewall) InspectRejected(p *RequestPolicy, req *Request, x Exchange) error {
	return f.inspectHead(p.withoutBodyRules(), req, x)
}

// inspectHead inspects a request without its body.
func (f *Firewall) inspectHead(p *RequestPolicy, req *Request, x Exchange) error {
	return f.conclude(p, req, x, new(f.runHead(p, req)))
}

// inspectWithBody reads the body if it is inspected, and inspects the request.
func (f *Firewall) inspectWithBody(p *RequestPolicy, req *Request, x Exchange) (Inspection, error) {
	h := req.HTTP.Header
	if !p.mayRead(h, nil, req.Body.Account()) {
		return nil, f.inspectHead(p, req, x)
	}
	result, err := p.readBody(h, req.Body)
	if err == memory.ErrShort {
		return nil, f.inspectWithoutMemory(p, req, x)
	}
	if err != nil {
		return nil, err
	}
	decoded, err := req.Body.Decode(p.bodyLimit())
	if err == memory.ErrShort {
		return nil, f.inspectWithoutMemory(p, req, x)
	}
	if result == body.TooLarge || err != nil {
		return f.inspectLarge(p, req, x)
	}

	began := time.Now()
	r := req.head()
	if result == body.Complete {
		r.Body = req.Body.Bytes()
	}
	v := p.run(&r, decoded, false)
	f.Metrics.Inspected(time.Since(began))
	err = f.conclude(p, req, x, &v)
	if rejection, ok := err.(*Rejection); ok && rejection.Reason == Attack {
		compressed := body.DecodedCodings(h).Compression != coding.Identity
		if compressed && result == body.Complete && decoded == nil {
			rejection.Reason = WrongCoding
		}
	}
	return nil, err
}

// inspectWithoutMemory concludes about a request whose body cannot be held. If the policy lets that pass, the head is
// still inspected.
func (f *Firewall) inspectWithoutMemory(p *RequestPolicy, req *Request, x Exchange) error {
	if p.forwardsOnOverload {
		if err := f.inspectHead(p, req, x); err != nil {
			return err
		}
	}
	return f.conclude(p, req, x, new(withoutMemory()))
}

// readBody reads as much of a body as the policy needs. Of a body above the limit, that is the beginning, or nothing if
// such a body is rejected anyway.
func (p *RequestPolicy) readBody(h http.Header, b *body.Request) (body.Result, error) {
	switch {
	case !p.alwaysReads(h):
		return b.ReadPrefix(p.bodyLimit(), func(begin []byte) bool { return p.mayRead(h, begin, b.Account()) })
	case p.over != denyAll:
		return b.ReadPrefix(p.bodyLimit(), nil)
	}
	return b.ReadAll(p.bodyLimit())
}

// inspectLarge inspects a request with the beginning of a body above the limit. Files in a form do not count for the
// limit, so the fields behind them are inspected while the form is forwarded.
func (f *Firewall) inspectLarge(p *RequestPolicy, req *Request, x Exchange) (Inspection, error) {
	began := time.Now()
	r := req.head()
	prefix := p.newCopy(r.Header)
	_, _ = prefix.Write(req.Body.Bytes())
	v := p.runCopy(&r, &prefix, true, false)
	f.Metrics.Inspected(time.Since(began))
	if prefix.HasFiles() && !p.rejects(&v) {
		return f.inspectAsync(p, req, false), nil
	}
	return nil, f.conclude(p, req, x, &v)
}

// conclude records a verdict, and returns the error that follows from it.
func (f *Firewall) conclude(p *RequestPolicy, req *Request, x Exchange, v *crs.Verdict) error {
	if v.Overload {
		if err := req.HTTP.Context().Err(); err != nil {
			return err // the client has gone while it waited for the engine
		}
	}
	switch {
	case !isNotable(v):
		return nil
	case !p.rejects(v):
		f.recordFindings(x, p, v, telemetry.WAFDetect)
		return nil
	}
	f.recordFindings(x, p, v, telemetry.WAFBlock)
	return p.rejection(v)
}

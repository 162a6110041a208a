package proxy

import (
	"maps"
	"net/http"
	"strings"
	"time"

	"sluice/telemetry"
	"sluice/waf/crs"
)

// inspection says how the firewall inspects the requests of one route, or of one tenant on it.
type inspection struct {
	ruleSet            *crs.RuleSet
	paranoia           int
	blocks             bool // false: it only logs
	forwardsLarge      bool // a body above the limit is forwarded when nothing is found in the part that is inspected
	forwardsOnOverload bool // a request that could not be inspected in time is forwarded
	modeGiven          bool // the mode is configured, so findings count for the detector
	settings           crs.Settings
	exceptions         []crs.Exception // of settings
}

// inspect passes the request to the firewall. Where that blocks, a body that is inspected is read into a buffer, up
// to the limit, and forwarded from there, so that there is only one copy. The answer names no rule.
func (g *Gateway) inspect(req *request) *refusal {
	p := req.inspections().requests
	if p == nil {
		return nil
	}
	r := req.inspectedHead()
	r.Formats = req.declaredFormats()
	switch {
	case !hasBody(req.r):
		return g.inspectHead(req, p, &r)
	case p.blocks && isCall(r.Header):
		ref := g.inspectHead(req, p, &r)
		if ref == nil {
			g.inspectCall(req, p, &r)
		}
		return ref
	case p.blocks:
		return g.inspectWithBody(req, p, &r)
	case p.alwaysReads(r.Header) && !isCall(r.Header):
		g.inspectRest(req, p, &r, false)
		return nil
	}
	ref := g.inspectHead(req, p, &r)
	if req.record.WAF == nil {
		g.inspectRest(req, p, &r, true)
	}
	return ref
}

// declaredFormats returns what the OpenAPI document of the service says about passwords and queries in the request.
func (req *request) declaredFormats() crs.Formats {
	if req.service == nil || req.service.openAPI == nil {
		return nil
	}
	return req.service.openAPI.source.Document().Formats(req.serviceMethod(), req.servicePath())
}

// inspectHead inspects a request without its body.
func (g *Gateway) inspectHead(req *request, p *inspection, r *crs.Request) *refusal {
	begin, head := time.Since(req.start), *r // reads one clock where time.Now reads two
	v := p.run(&head, nil, "")
	g.deps.Metrics.Inspected(time.Since(req.start) - begin)
	return g.actOnVerdict(req, p, &v)
}

// inspectWithBody reads the body if it is inspected, and inspects the request. Of a body above the limit, it reads
// the beginning, or nothing if the body is refused.
func (g *Gateway) inspectWithBody(req *request, p *inspection, r *crs.Request) (ref *refusal) {
	h, limit, held := r.Header, p.settings.Limits.Body, &req.buffered
	switch {
	case !p.alwaysReads(h):
		if !p.mayRead(h, nil) {
			return g.inspectHead(req, p, r)
		}
		ref = req.readWhile(limit, func(begin []byte) bool { return p.mayRead(h, begin) })
	case p.forwardsLarge:
		ref = req.readWhile(limit, nil)
	default:
		ref = req.readBody(limit)
	}
	if ref != nil {
		return ref
	}
	begin := time.Now()
	var v crs.Verdict
	var first crs.Copy // of a body above the limit
	whole := held.notInspected == "" && held.rest == nil
	if whole {
		r.Body = held.buf
	}
	if held.notInspected == "" {
		v = p.run(r, held.decoded, "")
	} else {
		first = crs.NewCopy(h, limit)
		_, _ = first.Write(held.buf)
		v = p.runCopy(r, &first, true, false)
	}
	g.deps.Metrics.Inspected(time.Since(begin))
	if first.HasFiles() && !p.refuses(&v) {
		g.inspectRest(req, p, r, false)
		return nil
	}
	ref = g.actOnVerdict(req, p, &v)
	if ref != nil && ref.code == codeBlocked && whole && held.decoded == nil &&
		inspectedCodings(h).compression != noCoding {
		return refusedCoding
	}
	return ref
}

// actOnVerdict records a verdict, and returns the refusal that follows from it.
func (g *Gateway) actOnVerdict(req *request, p *inspection, v *crs.Verdict) *refusal {
	switch {
	case v.Overload && req.r.Context().Err() != nil:
		req.recordClientGone(req.r.Context().Err())
		return answered
	case !isNotable(v):
		return nil
	case !p.refuses(v):
		g.recordFindings(req, p, v, telemetry.WAFDetect)
		return nil
	}
	g.recordFindings(req, p, v, telemetry.WAFBlock)
	return refusalOf(v)
}

// isNotable reports whether a verdict is recorded.
func isNotable(v *crs.Verdict) bool { return v.Refused || v.Exceeded != "" || len(v.Findings) > 0 }

// refusalOf returns the answer to a request that the firewall refuses.
func refusalOf(v *crs.Verdict) *refusal {
	switch {
	case v.Overload:
		return &refusal{code: codeNotInspected, retry: time.Second}
	case v.Exceeded == "body":
		return refusedSize
	}
	return refuse(codeBlocked)
}

// runBody passes a request to the engine with a whole body of any size.
func (i *inspection) runBody(r *crs.Request, body []byte) crs.Verdict {
	c := crs.NewCopy(r.Header, i.settings.Limits.Body)
	_, _ = c.Write(body)
	return i.runCopy(r, &c, len(body) > i.settings.Limits.Body, true)
}

// runCopy passes a request to the engine with what was kept of its body. large: the body is above the limit. ended: it
// has ended.
func (i *inspection) runCopy(r *crs.Request, c *crs.Copy, large, ended bool) crs.Verdict {
	excess := ""
	if c.Cut() || large && !i.forwardsLarge {
		excess = "body"
	}
	r.Body = c.Text(ended)
	plain, err := decodeBody(r.Header, r.Body, i.settings.Limits.Body)
	if err != nil || excess != "" {
		plain, excess = decodeBeginning(r.Header, r.Body, i.settings.Limits.Body), "body"
	}
	return i.run(r, plain, excess)
}

// run passes a request to the engine, with plain as its body unless that is nil. excess says why a part of the body is
// missing. Such a request is refused, or forwarded after the inspection of the rest; either is always recorded. Where
// the firewall only detects, the verdict is that of a firewall which blocks, so that operators see beforehand what that
// would refuse.
func (i *inspection) run(r *crs.Request, plain []byte, excess string) (v crs.Verdict) {
	var codings bodyCodings
	coded := r.Header["Content-Encoding"] != nil
	if coded {
		codings = bodyCodingsOf(r.Header)
	}
	hidden := codings.compression != noCoding && plain == nil // a rule refuses such a body because of its header
	if plain != nil {
		r.Body, r.Packed = plain, len(r.Body)
	}
	if len(r.Body) > 0 && !i.reads(r.Header, r.Body, hidden) {
		r.Body, r.Packed = nil, 0
		excess = ""
	}
	if excess != "" && !i.forwardsLarge && i.blocks {
		return crs.Verdict{Refused: true, Exceeded: excess}
	}
	onlyHead := len(r.Body) == 0 && r.Header["Content-Type"] != nil && codings.compression.isReadable()
	if coded && (!hidden || onlyHead) {
		r.Header = maps.Clone(r.Header)
		delete(r.Header, "Content-Encoding")
	}
	v = i.ruleSet.Inspect(r, &i.settings)
	if excess != "" && !v.Refused {
		v.Exceeded = excess
		if !i.forwardsLarge {
			v = crs.Verdict{Refused: true, Exceeded: excess}
		}
	}
	if v.Refused && len(v.Findings) > 0 {
		v.Request = new(cloneRequest(*r))
	}
	return v
}

// refuses reports whether the verdict stops the request from being forwarded.
func (i *inspection) refuses(v *crs.Verdict) bool {
	return v.Refused && i.blocks && !(v.Overload && i.forwardsOnOverload)
}

// inspectedHead returns the request without its body. Its target is in origin form as it came, because rules look at
// what the client wrote, before normalisation.
func (req *request) inspectedHead() crs.Request {
	r, target := req.r, req.r.RequestURI
	if !strings.HasPrefix(target, "/") {
		target = r.URL.RequestURI()
	}
	return crs.Request{
		Client: req.origin.client, Method: r.Method, Target: target, Proto: r.Proto, Host: r.Host, Header: r.Header,
		Waiter: r,
	}
}

// alwaysReads reports whether a body with this header is inspected, whatever its content.
func (i *inspection) alwaysReads(h http.Header) bool {
	types := h["Content-Type"]
	if len(types) != 1 {
		return len(types) > 1
	}
	kind := crs.KindOf(types[0])
	return kind == crs.KindForm || kind == crs.KindMultipart ||
		i.ruleSet.ReadsAll(types[0]) && !bodyCodingsOf(h).foreign
}

// reads reports whether a body that begins so is inspected. Its media type is only the sender's word, and some
// services ignore it. hidden: it is still compressed.
func (i *inspection) reads(h http.Header, begin []byte, hidden bool) bool {
	media := single(h["Content-Type"])
	switch {
	case i.alwaysReads(h):
		return true
	case media == "", i.ruleSet.ReadsAll(media): // or with a coding that says nothing
		return hidden || !isFile(begin)
	}
	return i.ruleSet.Reads(media, begin)
}

// mayRead is reads for the beginning of a body as it was sent.
func (i *inspection) mayRead(h http.Header, begin []byte) bool {
	c := inspectedCodings(h).compression
	if i.reads(h, begin, bodyCodingsOf(h).compression != noCoding) {
		return true
	}
	return c != noCoding && i.reads(h, c.unpackBeginning(begin, sniffBytes), false)
}

// isFile reports whether a body begins like a picture, an archive or another file whose type is not inspected. Most
// clients send files without a type unless they are told one, for example curl -T.
func isFile(b []byte) bool {
	return !crs.MayBeJSON(b) && !strings.HasPrefix(http.DetectContentType(b), "text/")
}

package differ

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
)

// The words of the grammar are ordinary traffic: what browsers, SDKs, command-line clients and frameworks send.
var (
	segments = []string{
		"items", "7", "v1.2", "a%20b", "M%c3%bcller.pdf", "M%C3%BCller", "Müller", "a%2db", "%7Eann", "~ann", "[draft]", "a|b",
		"{id}", "a+b", "a%2Bb", "group%2Fname", "group%2fname", "accounting%1Ftax", "login;jsessionid=4F2A", "@me", "%40me",
		"http:/", "", ".well-known", "a..b", "...", "People('x')", "$metadata", "a,b=c", "*", "a:cancel", "%25", "%252F",
		"%E2%82%AC", "%ff", "a%0Ab", `a\b`, "a%5Cb", "a^b", "a`b", `"q"`, ".", "x/..",
	}
	queries = []string{
		"", "", "", "?", "?a=1", "?a=1&a=2&b", "?q=a+b%20c", "?a[]=1&a[]=2", "?f={%22a%22:1}", "?a=1;b=2", "?u=http://a.example/?x=/../y",
		"?q=100%", "?q=%zz", "?q=Müller", "?q=%FC", "?&&=", "?a|b", "?q=%00",
	}
	requestFields = []field{
		{"User-Agent", "okhttp/4.12.0"}, {"Accept", "*/*"}, {"Accept", "text/html, application/xml;q=0.9"},
		{"Accept-Encoding", "gzip, deflate, br"}, {"Accept-Language", "de;q=0.9"}, {"Pragma", "no-cache"},
		{"Cache-Control", "max-age=0"}, {"If-None-Match", `W/"a,b"`}, {"Range", "bytes=0-"}, {"Origin", "null"},
		{"Referer", "https://a.example/ü"}, {"Cookie", `a=1; b="2"; c`}, {"Cookie", "session=" + strings.Repeat("x", 3000)},
		{"Authorization", "Basic YTpi"}, {"Proxy-Authorization", "Basic YTpi"}, {"SOAPAction", `""`}, {"X-Empty", ""},
		{"X_Under_Score", "1"}, {"X-Twice", "a"}, {"X-Twice", "b,  c"}, {"X-Tab", "a\tb"}, {"X-Latin", "M\xfcller"},
		{"x-amz-meta-Color", "Blue"}, {"X.Dotted", "1"}, {"Content-MD5", "Q2hlY2s="}, {"DNT", "1"}, {"Priority", "u=1, i"},
		{"traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"}, {"tracestate", "a=b"}, {"baggage", "a=b"},
		{"X-Request-ID", "f058ebd6-02f7"}, {"X-Forwarded-For", "192.0.2.7"}, {"X-Forwarded-Port", "443"}, {"Via", "1.1 cdn"},
		{"CDN-Loop", "cloudflare"}, {"Max-Forwards", "5"}, {"X-HTTP-Method-Override", "PATCH"}, {"Last-Event-ID", "7"},
		{"Date", "Tue, 07 Jun 2014 20:51:35 GMT"}, {"X-API-Key", "k-1"}, {"Access-Control-Request-Method", "PUT"},
		{"X-Original-URL", "/a"}, {"X-Tenant-ID", "acme"}, {"Depth", "infinity"}, {"Upgrade-Insecure-Requests", "1"},
	}
	requestFieldsOfHTTP1 = []field{{"Connection", "keep-alive"}, {"Keep-Alive", "300"}, {"Proxy-Connection", "keep-alive"}}
	answerFields         = []field{
		{"Server", "uvicorn"}, {"Date", "Tue, 07 Jun 2014 20:51:35 GMT"}, {"ETag", `"x"`}, {"Expires", "-1"}, {"Pragma", "no-cache"},
		{"Cache-Control", "no-cache, no-store"}, {"Cache-Control", "private"}, {"Vary", "*"}, {"Vary", "Origin"}, {"Age", "7"},
		{"Set-Cookie", "a=1; Path=/"}, {"Set-Cookie", "b=2; Expires=Tue, 07 Jun 2044 20:51:35 GMT"}, {"Link", "</a>; rel=next"},
		{"WWW-Authenticate", `Basic realm="a", Bearer`}, {"Proxy-Authenticate", "Basic"}, {"Retry-After", "7"}, {"X-Empty", ""},
		{"Content-Disposition", `attachment; filename="Müller.pdf"`}, {"Content-Encoding", "identity"}, {"Accept-Ranges", "none"},
		{"Location", "https://id.example/authorize?a=%2f"}, {"Content-Location", "/a"}, {"Refresh", "5; url=/a"},
		{"Access-Control-Allow-Origin", "*"}, {"Alt-Svc", `h3=":443"`}, {"Via", "1.1 varnish"}, {"X-Request-ID", "req_8f1c22"},
		{"X_Under_Score", "1"}, {"X-RateLimit-Limit", "60"}, {"Server-Timing", "db;dur=5"}, {"X-Long", strings.Repeat("x", 2000)},
	}
	mediaTypes = []string{
		"", "application/json", "text/plain; charset=utf-8", "application/octet-stream", "application/x-www-form-urlencoded",
		"application/x-ndjson", "image/png", "text/event-stream", "application/xml",
	}
	listFields = []string{"accept", "cache-control", "vary", "set-cookie", "x-twice"} // may occur several times
)

const smallPart = 16

// grammar makes exchanges.
type grammar struct{ *rand.Rand }

func pick[T any](g grammar, from ...T) T { return from[g.IntN(len(from))] }

func (g grammar) oneIn(n int) bool { return g.IntN(n) == 0 }

// generate returns the exchange of a seed.
func generate(seed uint64) *exchange {
	g := grammar{rand.New(rand.NewPCG(seed, 0))}
	x := &exchange{
		client: pick(g, 1, 1, 2), service: pick(g, 1, 1, 2), defaults: g.oneIn(2), target: g.target(),
		shape: pick(g, inTurn, inTurn, inTurn, inTurn, inTurn, inTurn, bothWays, bothWays, upgrade, early,
			serviceResets, uploadResets, downloadResets),
		method: pick(g, "POST", "POST", "PUT", "PATCH"), status: 200,
	}
	x.request.fields, x.answer.fields = g.fields(requestFields), g.fields(answerFields)
	switch {
	case x.shape == upgrade:
		g.webSocket(x)
	case (x.shape == inTurn || x.shape == bothWays) && g.oneIn(5):
		g.call(x)
	default:
		g.plain(x)
	}
	x.reason = pick(g, http.StatusText(x.status), http.StatusText(x.status), "Subscription expired", "", "Très bien")
	x.again = x.shape == inTurn && g.oneIn(2) && x.answer.framing != untilClose
	return x
}

func (g grammar) target() (target string) {
	for range 1 + g.IntN(4) {
		target += "/" + pick(g, segments...)
	}
	return target + pick(g, queries...)
}

// fields returns some of the fields, in some order and spelling.
func (g grammar) fields(from []field) (fields []field) {
	spell := pick(g, strings.Clone, strings.Clone, strings.ToLower, strings.ToUpper, http.CanonicalHeaderKey)
	for _, i := range g.Perm(len(from))[:g.IntN(9)] {
		if f := from[i]; valuesOf(fields, f.name) == nil || slices.Contains(listFields, strings.ToLower(f.name)) {
			fields = append(fields, field{spell(f.name), f.value})
		}
	}
	return fields
}

// body gives a message a body of at least so many parts.
func (g grammar) body(m *message, f framing, least int) {
	m.framing, m.end = f, pick(g, attached, together, apart, late)
	if f == sized {
		m.end = attached
	}
	for range least + g.IntN(4-least) {
		size := pick(g, smallPart, smallPart, 100, 1000, 4096, 16384, 40_000, 200_000)
		m.parts = append(m.parts, part{size, pick(g, together, together, apart, late)})
	}
}

// plain makes an exchange of HTTP alone.
func (g grammar) plain(x *exchange) {
	up, down, least := pick(g, sized, unsized), pick(g, sized, sized, unsized), 2
	switch x.shape {
	case inTurn:
		least = 0
		x.method = pick(g, "GET", "GET", "GET", "HEAD", "POST", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "PROPFIND", "QUERY", "PURGE")
		x.status = pick(g, 200, 200, 200, 201, 204, 206, 299, 301, 304, 400, 401, 404, 418, 429, 500, 503, 599)
		if x.service == 1 && g.oneIn(8) {
			down = untilClose
		}
	case bothWays:
		if x.client == 2 { // there, the end of an answer ends its request
			down = unsized
		}
	case early:
		x.status = pick(g, 401, 413)
	}
	switch hasNone := x.method == "GET" || x.method == "HEAD"; {
	case hasNone && x.client == 2 && g.oneIn(3):
		x.request.framing, x.request.end = unsized, pick(g, together, apart) // an empty frame ends it
	case x.shape == inTurn && (hasNone && !g.oneIn(10) || g.oneIn(4)):
		x.request.framing = noBody
	default:
		g.body(&x.request, up, least)
		g.describe(&x.request, x.client, x.shape == inTurn)
		if x.shape != inTurn && x.hasSmallBody() { // it would not pass in parts
			x.request.parts[1].size += maxBufferedBody
		}
	}
	if x.answer.framing = noBody; x.status != 204 {
		g.body(&x.answer, down, least)
		g.describe(&x.answer, x.service, x.hasBody(service) && x.shape == inTurn)
	}
	if x.client == 1 && g.oneIn(4) {
		x.request.fields = append(x.request.fields, pick(g, requestFieldsOfHTTP1...))
	}
	if x.shape == inTurn && x.request.length() > 0 && g.oneIn(5) {
		x.interim, x.request.fields = []int{100}, append(x.request.fields, field{"Expect", "100-continue"})
	}
	if x.shape == inTurn && g.oneIn(8) {
		x.interim = append(x.interim, pick(g, 102, 103))
	}
}

// describe gives a body its media type, and perhaps a trailer.
func (g grammar) describe(m *message, version int, ends bool) {
	if media := pick(g, mediaTypes...); media != "" {
		m.fields = slices.Insert(m.fields, g.IntN(len(m.fields)+1), field{"Content-Type", media})
	}
	if ends && (m.framing == unsized || m.framing == sized && version == 2 && len(m.parts) > 0) && g.oneIn(4) {
		m.trailer = []field{{"X-Checksum", "Q2hlY2s="}, {"server-timing", "db;dur=5"}}[:1+g.IntN(2)]
		if m.framing == sized || g.oneIn(2) {
			m.fields = append(m.fields, field{"Trailer", strings.Join([]string{"X-Checksum", "Server-Timing"}[:len(m.trailer)], ", ")})
		}
	}
}

// call makes a call of gRPC, with or without messages.
func (g grammar) call(x *exchange) {
	x.client, x.service, x.method, x.target = 2, 2, "POST", "/a.B/Call"
	media := field{"content-type", "application/grpc"}
	x.request.fields = append(x.request.fields, media, field{"te", "trailers"}, field{"grpc-timeout", "99S"})
	x.answer.fields = append(x.answer.fields, media)
	g.body(&x.request, unsized, 0)
	status := []field{{"grpc-status", pick(g, "0", "5")}, {"grpc-message", "a%20b"}}
	if x.shape == inTurn && g.oneIn(3) {
		x.answer.framing, x.answer.fields = noBody, append(x.answer.fields, status...)
		return
	}
	g.body(&x.answer, unsized, 0)
	x.answer.trailer = status
}

// webSocket makes an upgrade, with the key of RFC 6455 §1.3.
func (g grammar) webSocket(x *exchange) {
	x.client, x.service, x.method, x.status = 1, 1, "GET", 101
	switching := []field{{"Upgrade", "websocket"}, {"Connection", "Upgrade"}}
	x.request.fields = slices.Concat(x.request.fields, switching,
		[]field{{"Sec-WebSocket-Version", "13"}, {"Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="}})
	x.answer.fields = slices.Concat(x.answer.fields, switching, []field{{"Sec-WebSocket-Accept", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="}})
	for _, m := range []*message{&x.request, &x.answer} {
		m.framing, m.end = untilClose, late
		for range g.IntN(4) {
			m.parts = append(m.parts, part{smallPart + g.IntN(100), late})
		}
	}
}

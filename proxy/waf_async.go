package proxy

import (
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/telemetry"
	"sluice/waf/crs"
	"sluice/waf/detector"
)

// asyncInspection inspects a body while it is forwarded. It keeps a copy of what is inspected.
//
// In detect mode, it inspects the copy while the service works. Neither the request nor the answer waits for it. Only
// a small body that does not need the engine is inspected at once, which costs less than to start a goroutine for it.
//
// In block mode, it is for the rest of a form with large files. The end of the body waits for the verdict (holds), so
// the service gets no complete request with an attack.
type asyncInspection struct {
	g       *Gateway
	p       *inspection
	r       crs.Request
	holds   bool
	headRan bool // the head is inspected already, and r is not a copy yet: most such bodies turn out to have no text
	src     io.Reader
	length  int64 // -1: not known
	read    int64
	copied  crs.Copy
	isCall  bool
	call    messages // in place of copied
	size    int64    // of the copy, as counted in asyncBytes
	started bool     // the copy has all that is inspected
	ended   bool     // and the body has ended
	dropped bool     // the copy was dropped, because it has no text or there is no memory for it
	late    bool     // the request has ended before the verdict
	refusal *refusal // why the end of the body is not forwarded
	verdict chan crs.Verdict
}

// maxAsyncBytes bounds all copies together.
const maxAsyncBytes = 64 << 20

// inlineBytes is the largest body that is inspected at once in detect mode.
const inlineBytes = 2 << 10

// asyncBytes is the size of all copies now.
var asyncBytes atomic.Int64

// inspectRest has the body inspected from now on, while it is forwarded.
func (g *Gateway) inspectRest(req *request, p *inspection, r *crs.Request, headRan bool) {
	a := &asyncInspection{
		g: g, p: p, r: *r, holds: p.blocks, headRan: headRan, length: req.r.ContentLength, isCall: isCall(r.Header),
		copied: crs.NewCopy(r.Header, p.settings.Limits.Body),
	}
	if a.isCall {
		a.call = newMessages(r.Header)
	}
	if !a.holds && !headRan {
		a.detach()
	}
	req.buffered.async = a
}

// detach copies the head of the request, because the inspection may outlive the exchange.
func (a *asyncInspection) detach() { a.r = cloneRequest(a.r) }

// cloneRequest returns a request that shares no memory with its connection, and that nobody waits for.
func cloneRequest(r crs.Request) crs.Request {
	r.Method, r.Target = strings.Clone(r.Method), strings.Clone(r.Target)
	r.Proto, r.Host = strings.Clone(r.Proto), strings.Clone(r.Host)
	r.Header, r.Body = cloneHeader(r.Header), slices.Clone(r.Body)
	r.Waiter = nil
	return r
}

// cloneHeader copies a header and its strings, all of which share one allocation.
func cloneHeader(h http.Header) http.Header {
	size, count := 0, 0
	for name, values := range h {
		size += len(name)
		count += len(values)
		for _, v := range values {
			size += len(v)
		}
	}
	var texts strings.Builder
	texts.Grow(size)
	clone := func(s string) string {
		texts.WriteString(s)
		return texts.String()[texts.Len()-len(s):]
	}
	out, all := make(http.Header, len(h)), make([]string, 0, count)
	for name, values := range h {
		for _, v := range values {
			all = append(all, clone(v))
		}
		out[clone(name)] = slices.Clip(all[len(all)-len(values):])
	}
	return out
}

// Read implements [io.Reader].
func (a *asyncInspection) Read(b []byte) (int, error) {
	n, err := a.src.Read(b)
	if a.started || a.dropped {
		return n, err
	}
	full, keeps := a.keep(b[:n])
	if !keeps {
		a.drop()
		return n, err
	}
	a.ended = err == io.EOF || a.read == a.length
	if !a.ended && !full {
		return n, err
	}
	a.start()
	if !a.holds {
		return n, err
	}
	v := <-a.verdict
	a.verdict <- v
	if a.p.refuses(&v) {
		a.refusal = refusalOf(&v)
		return 0, errRefusedBody
	}
	return n, err
}

// keep adds the next bytes of the body to the copy. It reports whether that has all that is inspected, and whether it
// is worth keeping.
func (a *asyncInspection) keep(b []byte) (full, keeps bool) {
	sniffs := a.headRan && a.read < sniffBytes
	a.read += int64(len(b))
	size := 0
	if a.isCall {
		a.call.add(b)
		size = len(a.call.kept)
		full = size > a.p.settings.Limits.Body+envelope
	} else {
		begin := b[:min(len(b), sniffBytes)]
		if sniffs && !a.p.mayRead(a.r.Header, append(slices.Clip(a.copied.Text(true)), begin...)) {
			return false, false
		}
		_, _ = a.copied.Write(b)
		size, full = a.copied.Len(), a.copied.Cut()
	}
	all := asyncBytes.Add(int64(size) - a.size)
	a.size = int64(size)
	return full, all <= maxAsyncBytes || a.holds
}

func (a *asyncInspection) drop() {
	asyncBytes.Add(-a.size)
	a.copied, a.call, a.size, a.read, a.dropped = crs.Copy{}, messages{}, 0, 0, true
}

// start inspects the copy, unless there is nothing new in it.
func (a *asyncInspection) start() {
	if a.headRan && a.size == 0 {
		a.dropped = true
		return
	}
	a.started, a.verdict = true, make(chan crs.Verdict, 1)
	if a.holds {
		a.inspect()
		return
	}
	if a.inspectInline() {
		return
	}
	if a.headRan {
		a.detach()
	}
	a.g.asyncInspections.Go(a.inspect)
}

// inspectInline inspects a small body without the engine, and reports whether that has led to a verdict.
func (a *asyncInspection) inspectInline() bool {
	small := a.ended && a.read <= inlineBytes && a.r.Header["Content-Encoding"] == nil
	if !small || a.isCall {
		return false
	}
	begin := time.Now()
	p, r := *a.p, a.r
	p.settings.Gate = crs.ClosedGate
	v := p.runCopy(&r, &a.copied, a.isLarge(), a.ended)
	if v.Overload {
		return false
	}
	a.finish(v, begin)
	return true
}

// isLarge reports whether the body is above the limit.
func (a *asyncInspection) isLarge() bool { return a.read > int64(a.p.settings.Limits.Body) }

func (a *asyncInspection) inspect() {
	begin := time.Now()
	var v crs.Verdict
	if a.isCall {
		v = a.p.runCall(a.r, a.call.form, a.call.kept)
	} else {
		v = a.p.runCopy(&a.r, &a.copied, a.isLarge(), a.ended)
	}
	a.finish(v, begin)
}

// finish hands over the verdict of an inspection, and gives back the memory of the copy.
func (a *asyncInspection) finish(v crs.Verdict, begin time.Time) {
	asyncBytes.Add(-a.size)
	a.g.deps.Metrics.Inspected(time.Since(begin))
	a.verdict <- v
}

// AwaitInspections waits until no inspection runs beside its request. Each ends by itself, after the time that an
// inspection may take. The caller must have ended all requests.
func (g *Gateway) AwaitInspections() { g.asyncInspections.Wait() }

// endAsyncInspection records what was found in the body while the request was served.
func (g *Gateway) endAsyncInspection(req *request) {
	if c := req.buffered.call; c != nil {
		g.endCallInspection(req, c)
	}
	a := req.buffered.async
	if a == nil {
		return
	}
	if !a.started { // the service has not read all of the body
		if !a.isCall {
			a.drop() // only the head is inspected
		}
		if !a.holds {
			a.start()
		}
	}
	if !a.started {
		return
	}
	select {
	case v := <-a.verdict:
		action := telemetry.WAFDetect
		if a.refusal != nil {
			action = telemetry.WAFBlock
		}
		if isNotable(&v) {
			g.recordFindings(req, a.p, &v, action)
		}
	default:
		a.late = true
	}
}

// recordLater takes over the record of a request whose verdict is still to come, and reports whether it did. It does
// for the access log, the detector and the request traces what [Gateway.end] does otherwise.
func (g *Gateway) recordLater(req *request) bool {
	a := req.buffered.async
	if a == nil || !a.late {
		return false
	}
	later := &request{
		start: req.start, origin: clientOrigin{client: req.origin.client}, record: req.record,
		tenant: strings.Clone(req.tenant), path: strings.Clone(req.path),
	}
	seen, trace := g.detectorObservation(req), req.trace()
	trace.Stages, trace.Marks = g.stageNames, req.stageEnds[:req.stagesDone]
	g.deps.Tracer.End(&req.record, &trace, req.spansWanted, req.parent)
	trace.Charges, trace.Tries, trace.Marks = slices.Clone(trace.Charges), slices.Clone(trace.Tries), nil
	cloneStrings(&later.record)
	cloneStrings(&seen)
	g.asyncInspections.Go(func() {
		if v := <-a.verdict; isNotable(&v) {
			if g.recordFindings(later, a.p, &v, telemetry.WAFDetect); later.record.WAF.Attack {
				seen.Signals |= detector.Attack
			}
		}
		g.deps.AccessLog.Write(&later.record)
		if g.deps.Detector != nil {
			g.deps.Detector.Observe(&seen)
		}
		if g.deps.Traces != nil {
			g.deps.Traces.Add(&later.record, &trace)
		}
	})
	return true
}

// cloneStrings copies the strings among the fields of a struct, which may point into the buffers of a connection.
func cloneStrings[T any](of *T) {
	for _, field := range reflect.ValueOf(of).Elem().Fields() {
		if field.Kind() == reflect.String {
			field.SetString(strings.Clone(field.String()))
		}
	}
}

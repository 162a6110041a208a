package proxy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/allowance"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/wire/header"
)

// A mirror gets copies of a route's requests. No request ever waits for it: the body is recorded while it passes to
// the real service, and the copy is sent by a goroutine of its own after the real exchange has ended. What exceeds
// a bound is not copied.
type mirror struct {
	service    *service
	sample     float64
	withBody   bool
	maxBody    int64
	concurrent int64
	inFlight   atomic.Int64
	metrics    *telemetry.MirrorMetrics
}

const (
	// maxMirrorBytes bounds the memory of all copies of a node.
	maxMirrorBytes = 64 << 20
	// maxMirrorResponse is how much of a response is read to keep its connection. A longer one is broken off.
	maxMirrorResponse = 1 << 20
	// mirrorGrace is how long a process that stops waits for copies in flight.
	mirrorGrace = time.Second
)

// mirrors owns the copies in flight, which outlive their requests and configurations.
type mirrors struct {
	ctx     context.Context
	cancel  context.CancelFunc
	senders sync.WaitGroup
	bytes   allowance.Counter
}

func newMirrors() *mirrors {
	m := new(mirrors)
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// EndMirrors waits briefly for the copies in flight, and ends the rest. No request may be in flight.
func (g *Gateway) EndMirrors() {
	defer time.AfterFunc(mirrorGrace, g.mirrors.cancel).Stop()
	g.mirrors.senders.Wait()
}

func (c *compiler) mirrors(path string, list []conf.Mirror) (out []*mirror) {
	for i, m := range list {
		out = append(out, &mirror{
			service: c.serviceNamed(fmt.Sprintf("%s.mirror[%d].service", path, i), m.Service),
			sample:  float64(m.Sample), withBody: m.Body, maxBody: int64(m.MaxBody), concurrent: int64(m.Concurrent),
			metrics: c.g.deps.Metrics.Mirror(m.Service),
		})
	}
	return out
}

// mirrorCopy is the copy of one request for one mirror. While the request is forwarded, it is the reader of its body.
type mirrorCopy struct {
	*mirror
	all      *mirrors
	src      io.Reader // nil: no body is recorded
	body     []byte
	complete bool
	dropped  telemetry.MirrorResult // why it is not sent; "": it is
	reserved int64                  // of all.bytes
}

// beginCopies chooses the mirrors that get a copy of the request, and lets them record its body.
func (g *Gateway) beginCopies(req *request) (copies []*mirrorCopy) {
	out := &req.out
	for _, m := range req.route.mirrors {
		if out.Upgrade != "" || rand.Float64() >= m.sample {
			continue
		}
		c := &mirrorCopy{mirror: m, all: g.mirrors, complete: true}
		switch {
		case !m.withBody || out.Body == nil:
		case out.BodyLength > m.maxBody:
			c.dropped = telemetry.MirrorTooLarge
		default:
			c.src = out.Body
			c.complete = false
			out.Body = c
		}
		copies = append(copies, c)
	}
	return copies
}

// Read passes the body on unchanged, and records it.
func (c *mirrorCopy) Read(p []byte) (int, error) {
	n, err := c.src.Read(p)
	switch {
	case c.dropped != "":
	case int64(len(c.body)+n) > c.maxBody:
		c.drop(telemetry.MirrorTooLarge)
	case !c.reserve(n):
		c.drop(telemetry.MirrorBusy)
	default:
		c.body = append(c.body, p[:n]...)
		c.complete = err == io.EOF
	}
	return n, err
}

func (c *mirrorCopy) reserve(n int) bool {
	ok := c.all.bytes.Take(int64(n), maxMirrorBytes)
	if ok {
		c.reserved += int64(n)
	}
	return ok
}

func (c *mirrorCopy) drop(why telemetry.MirrorResult) {
	c.dropped = why
	c.release()
}

func (c *mirrorCopy) release() {
	c.all.bytes.Release(c.reserved)
	c.body, c.reserved = nil, 0
}

// sendCopies starts sending the copies of a request that has been forwarded.
func (g *Gateway) sendCopies(req *request, copies []*mirrorCopy) {
	req.in.Close() // after a panic, too, nothing reads the body any more
	for _, c := range copies {
		switch {
		case c.dropped != "":
		case !c.complete && int64(len(c.body)) != req.out.BodyLength:
			c.drop(telemetry.MirrorIncomplete)
		case c.inFlight.Add(1) > c.concurrent || !c.reserve(len(req.out.Target)+header.Size(req.out.Header)):
			c.inFlight.Add(-1)
			c.drop(telemetry.MirrorBusy)
		default:
			out, hash := c.requestLike(req), req.hashFor(c.service)
			g.mirrors.senders.Go(func() { c.run(out, hash, g.deps.Log) })
			continue
		}
		c.metrics.Count(c.dropped)
	}
}

// requestLike returns a request that shares no memory with req, whose texts the server uses again.
func (c *mirrorCopy) requestLike(req *request) *upstream.Request {
	sent := &req.out
	out := &upstream.Request{
		Method: strings.Clone(sent.Method), Target: strings.Clone(sent.Target), Bare: sent.Bare,
		Host:   strings.Clone(cmp.Or(req.sent.Host, c.service.host, req.origin.host)),
		Header: header.Clone(sent.Header), Drop: sent.Drop, Set: slices.Clone(sent.Set), Timeouts: c.service.timeouts,
	}
	for i, f := range out.Set {
		out.Set[i] = upstream.Field{Name: strings.Clone(f.Name), Value: strings.Clone(f.Value)}
	}
	if len(c.body) > 0 {
		out.Body, out.BodyLength = bytes.NewReader(c.body), int64(len(c.body))
	}
	return out
}

// run sends a copy and counts the result. Like a panic in a request, one in a copy ends only that copy.
func (c *mirrorCopy) run(out *upstream.Request, hash uint64, log *slog.Logger) {
	result := telemetry.MirrorFailed
	defer func() {
		if cause := recover(); cause != nil {
			log.Error("panic while sending a copy",
				telemetry.KeyError, fmt.Sprint(cause), "stack", string(debug.Stack()))
		}
		c.release()
		c.inFlight.Add(-1)
		c.metrics.Count(result)
	}()
	result = c.send(out, hash)
}

// send sends a copy once, and discards the response. It tries another endpoint only if nothing was sent.
func (c *mirrorCopy) send(out *upstream.Request, hash uint64) telemetry.MirrorResult {
	defer out.Release()
	ctx, cancel := context.WithTimeout(c.all.ctx, c.service.request)
	defer cancel()
	var in upstream.Response
	var tried upstream.Tried
	for {
		e := c.service.Pick(hash, &tried)
		if e == nil {
			return telemetry.MirrorFailed
		}
		err := e.Do(ctx, out, &in)
		if err == nil {
			break
		}
		tried.Add(e)
		if ctx.Err() != nil || !c.service.CanTryAnother(&tried, err) {
			return telemetry.MirrorFailed
		}
	}
	defer in.Close()
	_, err := io.CopyN(io.Discard, &in, maxMirrorResponse)
	broken := err != nil && !errors.Is(err, io.EOF)
	if broken || in.Status >= http.StatusInternalServerError {
		return telemetry.MirrorFailed
	}
	return telemetry.MirrorAnswered
}

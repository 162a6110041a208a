package forward

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/rewrite"
	"sluice/proxy/upstream"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
)

// A mirror gets copies of a route's requests. No request ever waits for it: the body is recorded while it passes to
// the real service, and the copy is sent by a goroutine of its own after the real exchange has ended. A request that
// exceeds a bound is not copied.
type mirror struct {
	service    *Service
	sample     float64
	withBody   bool
	maxBody    int64
	concurrent int64
	inFlight   atomic.Int64
	metrics    *telemetry.MirrorMetrics
}

const (
	// maxMirrorResponse is how much of a response is read to keep its connection. A longer one is broken off.
	maxMirrorResponse = 1 << 20
	// mirrorGrace is how long a process that stops waits for copies in flight.
	mirrorGrace = time.Second
)

// EndMirrors waits briefly for the copies in flight, and ends the rest. No request may be in flight.
func (n *Node) EndMirrors() {
	defer time.AfterFunc(mirrorGrace, n.cancelCopies).Stop()
	n.AwaitMirrors()
}

// AwaitMirrors waits for the copies in flight. No request may be in flight.
func (n *Node) AwaitMirrors() { n.copies.Wait() }

// mirrorCopy is the copy of one request for one mirror. While the request is forwarded, it is the reader of its body.
type mirrorCopy struct {
	*mirror
	node     *Node
	src      io.Reader // nil: no body is recorded
	body     []byte
	length   int64 // of the body; -1: unknown
	complete bool
	dropped  telemetry.MirrorResult // why it is not sent; "": it is
	memory   memory.Reservation
}

// Copies are the copies of one request.
type Copies []*mirrorCopy

// HasMirrors reports whether requests of the route are copied.
func (r *Route) HasMirrors() bool { return r.mirrors != nil }

// BeginCopies chooses the mirrors that get a copy of the request, and lets them record its body.
func (x *Exchange) BeginCopies() (copies Copies) {
	out := x.out
	for _, m := range x.route.mirrors {
		if out.Upgrade != "" || rand.Float64() >= m.sample || m.service.AllDrained() {
			continue
		}
		c := &mirrorCopy{mirror: m, node: x.node, complete: true, memory: x.Body.Account().Reservation()}
		switch {
		case !m.withBody || out.Body == nil:
		case out.BodyLength > m.maxBody:
			c.dropped = telemetry.MirrorTooLarge
		default:
			c.src, c.length = out.Body, out.BodyLength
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
	case !c.makeRoom(n):
		c.drop(telemetry.MirrorBusy)
	default:
		c.body = append(c.body, p[:n]...)
		c.complete = err == io.EOF
	}
	return n, err
}

// makeRoom reports whether the body can take n more bytes.
func (c *mirrorCopy) makeRoom(n int) bool {
	needed := int64(len(c.body) + n)
	if needed <= int64(cap(c.body)) {
		return true
	}
	size := min(2*needed, c.maxBody)
	if c.length >= needed {
		size = min(2*needed, c.length)
	}
	if !c.memory.Resize(size, memory.Mirror) {
		return false
	}
	c.body = append(make([]byte, 0, size), c.body...)
	return true
}

// reserve reserves n bytes beside the body.
func (c *mirrorCopy) reserve(n int) bool {
	return c.memory.Resize(c.memory.Bytes()+int64(n), memory.Mirror)
}

func (c *mirrorCopy) drop(why telemetry.MirrorResult) {
	c.dropped = why
	c.release()
}

func (c *mirrorCopy) release() {
	c.body = nil
	c.memory.Release()
}

// SendCopies starts sending the copies of a request that has been forwarded.
func (x *Exchange) SendCopies(copies Copies) {
	x.In.Close() // after a panic, too, nothing reads the body any more
	for _, c := range copies {
		switch {
		case c.dropped != "":
		case !c.complete && int64(len(c.body)) != x.out.BodyLength:
			c.drop(telemetry.MirrorIncomplete)
		case c.inFlight.Add(1) > c.concurrent || !c.reserve(len(x.out.Target)+header.Size(x.out.Header)):
			c.inFlight.Add(-1)
			c.drop(telemetry.MirrorBusy)
		default:
			out, hash := c.requestLike(x.Request), c.service.Hash(x.Request)
			x.node.copies.Go(func() { c.run(out, hash) })
			continue
		}
		c.metrics.Count(c.dropped)
	}
}

// requestLike returns a request that shares no memory with r, whose texts the server uses again.
func (c *mirrorCopy) requestLike(r *rewrite.Request) *upstream.Request {
	sent := &r.Out
	out := &upstream.Request{
		Method: strings.Clone(sent.Method), Target: strings.Clone(sent.Target), Bare: sent.Bare,
		Host:   strings.Clone(r.HostFor(c.service.Host)),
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
func (c *mirrorCopy) run(out *upstream.Request, hash uint64) {
	result := telemetry.MirrorFailed
	defer func() {
		if cause := recover(); cause != nil {
			c.node.log.Error("panic while sending a copy",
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
	ctx, cancel := context.WithTimeout(c.node.copyContext, c.service.request)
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

package proxy

import (
	"io"
	"net/http"
	"strings"
	"time"

	"sluice/internal/reqctx"
	"sluice/proxy/h1"
	"sluice/proxy/upstream"
)

// wire is what the servers of HTTP/1.1 and HTTP/2 offer beyond [http.ResponseWriter], so that messages pass as they
// came. No method blocks. What they return or take belongs to the request.
type wire interface {
	RequestLayout() *h1.Layout
	Relay(head *h1.Response)
	Slot() *reqctx.Slot
}

// relayHead says that the next head for the client is the service's.
func (req *request) relayHead() {
	if req.wire != nil {
		req.wire.Relay(req.in.Head())
	}
}

// findLogin returns the endpoint at which the caller has logged in a connection, or nil. It lets the request use that
// connection, or keep the one that it logs in. A load balancer sends requests of many callers on one connection, so
// address and identity must be the same, too.
func (req *request) findLogin() *upstream.Endpoint {
	if req.wire == nil {
		return nil
	}
	slot, logsIn := req.wire.Slot(), req.out.LogsIn()
	kept := slot.Get()
	if kept == nil && !logsIn {
		return nil
	}
	if kept == nil {
		kept = slot.Fill(new(upstream.Logins))
	}
	logins := kept.(*upstream.Logins)
	caller := strings.Join([]string{req.origin.client.String(), req.tenant, req.record.Subject}, "\n")
	at := logins.Endpoint(req.service.Service, caller)
	if at != nil || logsIn {
		req.out.Logins, req.out.Caller = logins, caller
	}
	return at
}

// Bounds of the wait for the end of a body whose length was not declared.
const (
	maxMeasuredBody = 1 << 20
	documentWait    = time.Second            // for what is of no use in parts
	otherWait       = 100 * time.Millisecond // the client may wait for an answer to the first part
)

// patientBody is a request body that can be read for a bounded time.
type patientBody interface {
	ReadBefore(p []byte, deadline time.Time) (int, error)
}

// measureBody returns the length of a body that has none declared, if it is small and ends soon, and else -1. WSGI
// services read no chunks, and many others refuse a GET with chunks, which is what a client of HTTP/2 would cause by
// ending its request in a frame of its own. What was read is in req.buffered.
func (req *request) measureBody() (int64, *refusal) {
	r, held := req.r, &req.buffered
	wait := measuringTime(r)
	if wait == 0 || req.service.h2c || r.Header["Expect"] != nil || r.Header["Trailer"] != nil {
		return -1, nil
	}
	if held.pooled == nil {
		held.pooled = bodies.Get().(*[]byte)
		held.buf, held.rest = (*held.pooled)[:0], r.Body
	}
	if held.rest != nil {
		body, ok := held.rest.(patientBody)
		if !ok {
			return -1, nil
		}
		began := time.Now()
		err := held.readUntil(body, began.Add(wait))
		req.transferTime += time.Since(began)
		if err == nil {
			return -1, nil
		} else if err != io.EOF {
			return -1, req.refuseBody(err)
		}
		held.rest = nil
	}
	if len(r.Trailer) > 0 {
		return -1, nil
	}
	return int64(len(held.buf)), nil
}

// readUntil reads until the deadline, or until it holds more than maxMeasuredBody.
func (p *bufferedBody) readUntil(body patientBody, deadline time.Time) error {
	for len(p.buf) <= maxMeasuredBody && time.Now().Before(deadline) {
		if len(p.buf) == cap(p.buf) {
			p.buf = append(p.buf, 0)[:len(p.buf)]
		}
		n, err := body.ReadBefore(p.buf[len(p.buf):cap(p.buf)], deadline)
		if p.buf = p.buf[:len(p.buf)+n]; err != nil {
			return err
		}
	}
	return nil
}

// measuringTime returns how long the head of a request may wait for the end of its body.
func measuringTime(r *http.Request) time.Duration {
	media := mediaType(r.Header)
	if kind, _ := streamKind(r.Header); kind != "" && !strings.HasPrefix(media, "application/grpc-web") {
		return 0
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodDelete, http.MethodOptions:
		return documentWait
	}
	if isJSON(media) || strings.HasSuffix(media, "xml") || strings.Contains(media, "form") {
		return documentWait
	}
	return otherWait
}

package proxy

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"sluice/internal/resources"
	"sluice/proxy/body"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
	"sluice/wire/header"
)

// refuseBody returns the refusal for a body that could not be read ahead.
func (req *request) refuseBody(err error) *refusal {
	if r := req.bodyRejection(); r != nil {
		return refuseRejected(r)
	}
	switch {
	case errors.Is(err, body.ErrMaxBody):
		return refuseSize(req.route.maxBody)
	case errors.Is(err, os.ErrDeadlineExceeded): // net/http then ends the context, too
		return refuseCause(codeClientTimeout, err)
	case req.r.Context().Err() != nil || errors.Is(err, io.ErrUnexpectedEOF):
		req.recordClientGone(err)
		return responded
	}
	return refuseCause(codeBadRequest, fmt.Errorf("read the body: %w", err))
}

// setBody gives the request to the service its body.
func (req *request) setBody() *refusal {
	r, out := req.r, &req.out
	req.copyTokenRequest()
	if req.body.Replaced() {
		for _, name := range transform.BodyFields {
			req.setField(name, "")
		}
		out.BodyLength = int64(len(req.body.Bytes()))
		if out.BodyLength > 0 {
			out.Body = req.body.Forward(req.route)
		}
		return nil
	}
	length, err := req.bodyLength()
	if err != nil {
		return req.refuseBody(err)
	}
	out.Body = req.body.Forward(req.route)
	out.BodyLength = length
	out.Trailer = &r.Trailer
	out.Interrupt = req.interruptFunc
	out.Completes = r.ProtoMajor == 1 // in HTTP/2, the client would not see the end of the response meanwhile
	out.Expect = length != 0 && strings.EqualFold(header.Single(r.Header["Expect"]), "100-continue")
	return req.awaitRepeatableBody()
}

// maxRepeatedBody is the size up to which the body of an idempotent request is kept for a retry. nginx accepts no
// larger ones by default.
const maxRepeatedBody = 1 << 20

// maxRepeatedBodies is how many bytes of such bodies a node keeps: 16 MiB in a container with 512 MiB.
func maxRepeatedBodies() int64 { return resources.Share(32, 64<<20) }

// mayRepeatBody reports whether the request may be retried after its body was sent, and package upstream does not
// buffer that itself.
func (req *request) mayRepeatBody() bool {
	out := &req.out
	if out.BodyLength == 0 || out.BodyLength > maxRepeatedBody || out.BuffersBody() {
		return false
	}
	return upstream.Idempotent(out.Method) && req.retryRules().attempts > 1
}

// reserveRepeatedBody reserves the memory for a copy of the body, and reports whether the node had enough. Otherwise
// the body is streamed, like that of a POST.
func (req *request) reserveRepeatedBody() bool {
	size := req.out.BodyLength
	if size < 0 {
		size = maxRepeatedBody
	}
	g := req.handler.gateway
	if !g.repeatedBodies.Take(size, g.maxRepeatedBodies) {
		req.service.metrics.BodyNotKept()
		return false
	}
	req.repeatedBytes = size
	return true
}

// awaitRepeatableBody decides whether the body is kept, and then waits a moment for its end. A service may fail before
// it has read the body, and a retry is possible only when all of that has arrived.
func (req *request) awaitRepeatableBody() *refusal {
	if !req.mayRepeatBody() || req.body.InMemory() || !req.reserveRepeatedBody() {
		return nil
	}
	if req.r.ContentLength <= 0 || req.out.Expect {
		return nil
	}
	if _, err := req.body.ReadFor(measuringTime(req.r), maxRepeatedBody); err != nil {
		return req.refuseBody(err)
	}
	return nil
}

// keepBody lets a retry send the body again. No stage may wrap the body afterwards.
func (req *request) keepBody() {
	hasRoom := req.repeatedBytes > 0 || req.body.InMemory()
	if !hasRoom || !req.mayRepeatBody() {
		return
	}
	length := req.out.BodyLength
	if req.r.Header["Trailer"] != nil {
		length = -1 // its last byte is not its end
	}
	req.out.Body = req.body.Replay(req.out.Body, length, maxRepeatedBody)
}

// Reserves implements [body.ReservedFields].
func (r *route) Reserves(name string) bool { return r.drop.Has(name) || r.deciders.reserves(name) }

// interruptBody interrupts a read of the request's body that waits for the client, because the exchange with the
// upstream is over.
func (req *request) interruptBody() {
	if kept, _ := req.out.Body.(*body.Replay); kept.CanRewind() {
		return // no read waits, and a retry may follow
	}
	// A server that does not support this waits for the client, within its own time-outs.
	_ = http.NewResponseController(req.w).SetReadDeadline(time.Unix(1, 0))
}

// Bounds of the wait for the end of a body whose length was not declared.
const (
	maxMeasuredBody = 1 << 20
	documentWait    = time.Second            // for what is of no use in parts
	otherWait       = 100 * time.Millisecond // the client may wait for a response to the first part
)

// bodyLength returns the length of the body: the declared one, or that of a small body which ends soon, and else -1.
// WSGI services read no chunks, and many others reject a GET with chunks, which is what a client of HTTP/2 would cause
// by ending its request in a frame of its own.
func (req *request) bodyLength() (int64, error) {
	r := req.r
	if r.ContentLength >= 0 {
		return r.ContentLength, nil
	}
	wait := measuringTime(r)
	if wait == 0 || req.service.h2c || r.Header["Expect"] != nil || r.Header["Trailer"] != nil {
		return -1, nil
	}
	complete, err := req.body.ReadFor(wait, maxMeasuredBody)
	if !complete || len(r.Trailer) > 0 {
		return -1, err
	}
	return int64(len(req.body.Bytes())), nil
}

// measuringTime returns how long the head of a request may wait for the end of its body.
func measuringTime(r *http.Request) time.Duration {
	media := header.MediaType(r.Header)
	if kind, _ := streamKind(r.Header); kind != "" && !strings.HasPrefix(media, "application/grpc-web") {
		return 0
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodDelete, http.MethodOptions:
		return documentWait
	}
	if header.IsJSON(media) || strings.HasSuffix(media, "xml") || strings.Contains(media, "form") {
		return documentWait
	}
	return otherWait
}

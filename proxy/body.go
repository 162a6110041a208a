package proxy

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

// bufferedBody is a request body that was read for inspection, and the rest that was not read.
type bufferedBody struct {
	bodyBuffer
	off          int
	rest         io.Reader        // nil: buf is the whole body
	notInspected string           // why the body was not inspected
	decoded      []byte           // the decompressed buf, see decodeBody; nil if it is not compressed
	async        *asyncInspection // nil: the body is not inspected while it passes
	call         *callInspection  // nil: it is not a call that the firewall may end
}

// text returns the body that was read, decompressed if necessary, for inspection.
func (b *bufferedBody) text() []byte {
	if b.decoded != nil {
		return b.decoded
	}
	return b.buf
}

func (b *bufferedBody) Read(p []byte) (int, error) {
	if b.off < len(b.buf) {
		n := copy(p, b.buf[b.off:])
		if b.off += n; b.off == len(b.buf) && b.rest == nil {
			return n, io.EOF // a reader that knows the length does not read again
		}
		return n, nil
	}
	if b.rest != nil {
		return b.rest.Read(p)
	}
	return 0, io.EOF
}

// readBody reads the body up to limit, so that it can be inspected and then forwarded from the same memory. A
// larger body is not read to its end, and notInspected says so. What has been read before is not read again.
func (req *request) readBody(limit int) *refusal {
	held := &req.buffered
	if req.r.ContentLength > int64(limit) && (held.pooled == nil || held.rest != nil) {
		held.notInspected = "body"
		return nil
	}
	return req.readWhile(limit, nil)
}

// sniffBytes is how much of a body readWhile passes to its function, each time from the beginning.
const sniffBytes = 512

// readWhile is readBody, but it reads the beginning of a larger body, too. It stops when while, unless that is nil,
// returns false for what has been read. The rest stays unread.
func (req *request) readWhile(limit int, while func([]byte) bool) *refusal {
	r, held := req.r, &req.buffered
	if held.pooled != nil && held.rest == nil || held.notInspected != "" {
		return nil
	}
	held.open()
	held.rest = nil
	if while == nil {
		held.expect(int(min(r.ContentLength, int64(limit))))
	}
	waits := mayWait(r.Body)
	for {
		err := req.readTimed(waits)
		if while != nil {
			if !while(held.buf) {
				held.rest = r.Body
				return nil
			}
			if len(held.buf) >= sniffBytes {
				while = nil
			}
		}
		switch {
		case req.route.maxBody >= 0 && int64(len(held.buf)) > req.route.maxBody:
			return refusedSize
		case len(held.buf) > limit:
			held.rest, held.notInspected = r.Body, "body"
			return nil
		case err == io.EOF:
			if held.decoded, err = decodeBody(r.Header, held.buf, limit); err != nil {
				held.notInspected = "body"
			}
			return nil
		case err != nil:
			return req.refuseBody(err)
		}
	}
}

// mayWait reports whether reading a body may wait for the client. Otherwise it takes no time worth measuring.
func mayWait(body io.Reader) bool {
	b, canTell := body.(interface{ Arrived() bool })
	return !canTell || !b.Arrived()
}

// readTimed reads once from the client's body into req.buffered. If that waits, the time counts as transferTime.
func (req *request) readTimed(waits bool) error {
	if waits {
		defer req.countTransfer(time.Now())
	}
	return req.buffered.readOnce(req.r.Body.Read)
}

// countTransfer counts the time since began as transferTime.
func (req *request) countTransfer(began time.Time) { req.transferTime += time.Since(began) }

// refuseBody returns the refusal for a body that could not be read to its end.
func (req *request) refuseBody(err error) *refusal {
	if ref := req.bodyRefusal(); ref != nil {
		return ref
	}
	if errors.Is(err, os.ErrDeadlineExceeded) { // net/http then ends the context, too
		return refuseCause(codeClientTimeout, err)
	}
	if req.r.Context().Err() != nil || errors.Is(err, io.ErrUnexpectedEOF) {
		req.recordClientGone(err)
		return answered
	}
	return refuseCause(codeBadRequest, fmt.Errorf("read the body: %w", err))
}

// requestBody returns the reader from which the request's body is forwarded.
func (req *request) requestBody() io.Reader {
	var body io.Reader = req.r.Body
	if req.buffered.pooled != nil {
		body = &req.buffered
	}
	if a := req.buffered.async; a != nil {
		a.src = body
		return a
	}
	return body
}

// clientBody returns what the client sends, and copies it to the payload log.
func (req *request) clientBody() io.Reader {
	if req.capture != nil {
		return capturedBody{req.requestBody(), req}
	}
	return req.requestBody()
}

// countedBody is the client's request body. It counts bytes and returns errBodyTooLarge beyond limit. It is part
// of the request state, so that wrapping a body allocates nothing.
//
// At the end of the body it removes the fields that clients may not set from the trailer. A service that merges
// trailers into the header would believe them.
type countedBody struct {
	src      io.Reader
	limit    int64 // -1: none
	read     int64
	counted  bool // read has the length of the client's body already
	tooLarge bool
	timedOut bool // the client sent it too slowly, or the exchange with the upstream was over

	trailer *http.Header
	route   *route // says which fields of the trailer are dropped
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.src.Read(p)
	if !b.counted {
		b.read += int64(n)
	}
	if b.limit >= 0 && b.read > b.limit {
		b.tooLarge = true
		return max(0, n-int(b.read-b.limit)), errBodyTooLarge
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		b.timedOut = true
	}
	if err == io.EOF && b.trailer != nil {
		for name := range *b.trailer {
			if b.route.drop.Has(name) || b.route.deciders.reserves(name) {
				delete(*b.trailer, name)
			}
		}
	}
	return n, err
}

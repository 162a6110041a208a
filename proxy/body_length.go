package proxy

import (
	"io"
	"net/http"
	"strings"
	"time"
)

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
		held.open()
		held.rest = r.Body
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
func (b *bufferedBody) readUntil(body patientBody, deadline time.Time) error {
	for len(b.buf) <= maxMeasuredBody && time.Now().Before(deadline) {
		if err := b.readOnce(func(p []byte) (int, error) { return body.ReadBefore(p, deadline) }); err != nil {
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

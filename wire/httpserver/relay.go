package httpserver

import (
	"errors"
	"os"
	"time"

	"sluice/wire/h1"
	"sluice/wire/reqctx"
)

// These methods let a gateway pass messages on as they came, which the interfaces of net/http cannot express.
// Package h2 has the same.

// RequestLayout returns the order and the spelling of the request's fields.
func (r *response) RequestLayout() *h1.Layout { return &r.x.head.Layout }

// Relay says that the next WriteHeader passes on the response of another server. Its head, unless that is nil, gives
// the reason phrase and the layout. A 304 keeps the fields that describe the content.
func (r *response) Relay(head *h1.Response) { r.relayed, r.source = true, head }

// Slot returns the place for what lasts as long as the client's connection.
func (r *response) Slot() *reqctx.Slot { return &r.x.conn.slot }

// beginHead writes the status line to out, and returns the fields that follow it.
func (r *response) beginHead(status int) []h1.Line {
	source := r.source
	r.source = nil
	layout, reason := &r.layout, ""
	if source != nil {
		layout, reason = &source.Layout, source.Reason
	}
	if source == nil || source.Status != status {
		reason = h1.Reason(status)
	}
	if r.buffers == nil {
		r.buffers = bufferPool.Get().(*buffers)
	}
	r.out, r.body = h1.AppendStatusLine(r.buffers.out[:0], r.minor, status, reason), r.buffers.body[:0]
	return layout.Arrange(r.header)
}

// ReadBefore is like Read, but returns without an error when nothing has come before the deadline.
func (b *requestBody) ReadBefore(p []byte, deadline time.Time) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed || b.x == nil {
		return b.read(p)
	}
	c := b.x.conn
	_ = c.sock.SetReadDeadline(deadline) // if it cannot be set, the read fails, too
	n, err := b.read(p)
	_ = c.sock.SetReadDeadline(time.Time{})
	if c.timedOut.Load() { // the sweeper's deadline was overwritten
		c.stopReading()
	} else if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil
	}
	return n, err
}

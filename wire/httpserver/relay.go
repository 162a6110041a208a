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
func (w *response) RequestLayout() *h1.Layout { return &w.x.head.Layout }

// Relay says that the next WriteHeader passes on the response of another server. Its head, unless that is nil, gives
// the reason phrase and the layout. A 304 keeps the fields that describe the content.
func (w *response) Relay(head *h1.Response) { w.relayed, w.source = true, head }

// Slot returns the place for what lasts as long as the client's connection.
func (w *response) Slot() *reqctx.Slot { return &w.x.conn.slot }

// beginHead writes the status line to out, and returns the fields that follow it.
func (w *response) beginHead(status int) []h1.Line {
	source := w.source
	w.source = nil
	layout, reason := &w.layout, ""
	if source != nil {
		layout, reason = &source.Layout, source.Reason
	}
	if source == nil || source.Status != status {
		reason = h1.Reason(status)
	}
	w.out = h1.AppendStatusLine(w.out[:0], w.minor, status, reason)
	return layout.Arrange(w.header)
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
